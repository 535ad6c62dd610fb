// The commands that an agent accepts, and the numbers of their words. Source: the reference of Redis 7.0's commands.

/// A command, or a command with its subcommand.
enum RedisCommand: String {
  case publish, spublish
  case subscribe, psubscribe, ssubscribe, unsubscribe, punsubscribe, sunsubscribe
  case ping, echo, hello, auth, select, info, role, quit, reset
  case multi, exec, discard, unwatch
  case channels = "pubsub|channels"
  case shardChannels = "pubsub|shardchannels"
  case subscriberCounts = "pubsub|numsub"
  case shardSubscriberCounts = "pubsub|shardnumsub"
  case patternCount = "pubsub|numpat"
  case setName = "client|setname"
  case getName = "client|getname"
  case clientID = "client|id"
  case setInfo = "client|setinfo"

  /// Returns the name of a request's command, as Redis writes it in errors.
  static func name(of request: Request) -> String {
    let name: String = request.keyword(0)
    guard name != "publish" else { return name }
    if name == "client" || name == "pubsub" {
      return request.count > 1 ? "\(name)|\(request.keyword(1))" : name
    }
    return name.contains("|") ? name + " " : name
  }

  /// The words that it may have, its name included.
  var words: ClosedRange<Int> {
    switch self {
    case .publish, .spublish, .setName: 3...3
    case .subscribe, .psubscribe, .ssubscribe, .auth, .subscriberCounts, .shardSubscriberCounts: 2...Int.max
    case .unsubscribe, .punsubscribe, .sunsubscribe, .ping, .hello, .info, .quit: 1...Int.max
    case .echo, .select, .patternCount, .getName, .clientID: 2...2
    case .role, .reset, .multi, .exec, .discard, .unwatch: 1...1
    case .channels, .shardChannels: 2...3
    case .setInfo: 4...4
    }
  }

  /// The subscriptions that it changes; nil for a command with exactly one reply.
  var subscriptions: SubscriptionKind? {
    switch self {
    case .subscribe, .unsubscribe: .channel
    case .psubscribe, .punsubscribe: .pattern
    case .ssubscribe, .sunsubscribe: .shard
    default: nil
    }
  }

  /// Whether it runs while an earlier count of its client waits for other agents. It changes neither the protocol nor subscriptions.
  var passesCounts: Bool {
    [.publish, .spublish, .subscriberCounts, .shardSubscriberCounts, .ping].contains(self)
  }

  /// Whether it needs no password.
  var isOpen: Bool { self == .auth || self == .hello || self == .quit || self == .reset }

  /// Whether a subscriber may send it in RESP2, where replies look like messages.
  var isForSubscribers: Bool { subscriptions != nil || self == .ping || self == .quit || self == .reset }

  /// Whether it runs at once inside a transaction.
  var endsQueueing: Bool {
    self == .multi || self == .exec || self == .discard || self == .quit || self == .reset
  }
}
