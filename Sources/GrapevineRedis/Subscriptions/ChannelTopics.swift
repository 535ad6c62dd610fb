// The topics of channels.

/// A channel is the topic of the same bytes. A shard channel's topic has a prefix.
enum ChannelTopics {
  private static let shardPrefix: [UInt8] = Array("grapevine.shard.".utf8)
  /// The longest topic.
  private static let limit: Int = 255
  /// The longest pattern. Chosen here: a topic in which each byte is a set.
  private static let patternLimit: Int = 1_024

  /// Returns why a name cannot be used; nil when it can.
  static func fault(of name: UnsafeRawBufferPointer, _ kind: SubscriptionKind) -> String? {
    switch kind {
    case .pattern: name.count <= patternLimit ? nil : "ERR a pattern has at most \(patternLimit) bytes"
    case .shard where !(1...limit - shardPrefix.count).contains(name.count):
      "ERR a shard channel has 1 to \(limit - shardPrefix.count) bytes"
    case .channel where !(1...limit).contains(name.count): "ERR a channel has 1 to \(limit) bytes"
    case .channel where name.starts(with: shardPrefix):
      "ERR channels that begin with 'grapevine.shard.' are reserved for SPUBLISH and SSUBSCRIBE"
    default: nil
    }
  }

  /// Calls `body` with the topic of a channel.
  static func withTopic<Result>(
    of name: UnsafeRawBufferPointer, _ kind: SubscriptionKind, _ body: (UnsafeRawBufferPointer) -> Result
  ) -> Result {
    kind == .shard ? (shardPrefix + name).withUnsafeBytes(body) : body(name)
  }

  /// Returns the channel of a topic.
  static func channel(of topic: UnsafeRawBufferPointer) -> (
    name: UnsafeRawBufferPointer, kind: SubscriptionKind
  ) {
    guard topic.starts(with: shardPrefix) else { return (topic, .channel) }
    return (UnsafeRawBufferPointer(rebasing: topic[shardPrefix.count...]), .shard)
  }
}
