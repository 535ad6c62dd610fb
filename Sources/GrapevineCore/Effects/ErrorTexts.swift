// The texts of the node's errors: the cause and, where there is one, the remedy.

extension BroadcastError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .wouldBlock: "neighbours have not received the earlier messages: try again later"
    case .tooLarge(let limit):
      "it has more than \(limit) bytes: send it in parts, or raise the limit of all members"
    case .empty: "there is nothing to send: only broadcasts may be empty"
    case .notConnected: "the node is not a member of a cluster: join first"
    case .unordered: "messages of the best-effort level have no order"
    case .topicTooLong: "a topic has at most 255 bytes"
    }
  }
}

extension DirectError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .wouldBlock: "too many messages are unacknowledged: try again later"
    case .tooLarge(let limit):
      "it has more than \(limit) bytes: raise transfers.limit of all members. Or it names more members: ask them by a tag"
    case .notConnected: "the node is not a member of a cluster: join first"
    case .disabled:
      "the node keeps no list of members, or has no direct messages: set both in its configuration"
    case .unknownMember: "no other living member is known by this id"
    case .notOpen: "the question is already answered, or has timed out: ask with a longer timeout"
    }
  }
}

extension DirectFailure: CustomStringConvertible {
  /// The outcome of the message, as far as it is known.
  public var description: String {
    switch self {
    case .timedOut:
      "the member did not confirm it in time, but may have it: send it again if that is harmless"
    case .gone:
      "the member has failed, left or restarted; if it was cut off, the message may still arrive"
    }
  }
}

extension ForgetError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .unknownMember: "no member is known by this id, or it is forgotten already"
    case .living: "the member is alive, or may be: it would be back at once"
    case .notConnected: "the node is not a member of a cluster: join first"
    case .wouldBlock: "there is no room for the announcement now: try again later"
    }
  }
}

extension TupleError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .keyTooLong(let limit): "the key is too long: it has at most \(limit) bytes"
    case .valueTooLong(let limit): "the value is too long: it has at most \(limit) bytes"
    case .lifetimeOutOfRange: "the lifetime must be from 1 ms to 10 years"
    case .full: "the map of tuples is full: remove some, or raise the limits of all members"
    case .wouldBlock: "neighbours do not keep up: try again"
    case .conditionFailed(let present?): "the condition does not hold: the present version is \(present)"
    case .conditionFailed(nil): "the condition does not hold: there is no such tuple"
    case .membershipNeeded: "an ephemeral tuple needs the list of members, which this node does not keep"
    case .disabled: "the node keeps no tuples: they are disabled in its configuration"
    case .ended: "the node has left. It also leaves when `run` cannot join: see the error of that call"
    }
  }
}
