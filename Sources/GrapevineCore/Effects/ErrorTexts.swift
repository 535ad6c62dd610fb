// The texts of the node's errors: the cause and, where there is one, the remedy.

/// The text of `notConnected`. That case does not tell whether the node has not joined yet or has left.
package let notConnectedText: String = """
  the node is not a member of a cluster: before it has joined, await join() or waitUntilReady(); after it has \
  left, create a new node
  """

extension BroadcastError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .wouldBlock:
      "the send queue is full because neighbours have not received earlier messages: try again later"
    case .tooLarge(let limit):
      "the message is larger than \(limit) bytes: split it, or raise the limit on all members"
    case .empty: "there is nothing to send: a transfer needs at least one byte"
    case .notConnected: notConnectedText
    case .unordered: "best-effort messages cannot be ordered: use the reliable level, or omit the order"
    case .topicTooLong: "the topic is too long: it may be at most 255 bytes"
    }
  }
}

extension DirectError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .wouldBlock: "too many messages are unacknowledged: try again later"
    case .tooLarge(let limit):
      "the message exceeds the limit of \(limit) bytes or recipients: raise transfers.limit on all members, or select the recipients by a tag"
    case .notConnected: notConnectedText
    case .disabled:
      "direct messages or the member list are disabled: enable both in the node's configuration"
    case .unknownMember: "no living member has this id"
    case .notOpen: "the request was already answered, or has timed out: ask with a longer timeout"
    }
  }
}

extension DirectFailure: CustomStringConvertible {
  /// The outcome of the message, as far as it is known.
  public var description: String {
    switch self {
    case .timedOut:
      "the member did not confirm the message in time, but may have received it: retry if a duplicate is harmless"
    case .gone:
      "the member has failed, left or restarted; if it is only partitioned, the message may still arrive"
    }
  }
}

extension ForgetError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .unknownMember: "no member has this id, or the member was already forgotten"
    case .living: "the member is alive or only suspected, so it would reappear immediately: stop it first"
    case .notConnected: notConnectedText
    case .wouldBlock: "the send queue is full: try again later"
    }
  }
}

extension TupleError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .keyTooLong(let limit): "the key is too long: it may be at most \(limit) bytes"
    case .valueTooLong(let limit): "the value is too long: it may be at most \(limit) bytes"
    case .lifetimeOutOfRange: "the lifetime must be from 1 ms to 10 years"
    case .full: "the map of tuples is full: remove some tuples, or raise the limits on all members"
    case .wouldBlock: "neighbours cannot keep up with the writes: try again later"
    case .conditionFailed(let present?): "the condition does not hold: the current version is \(present)"
    case .conditionFailed(nil): "the condition does not hold: there is no such tuple"
    case .membershipNeeded:
      "ephemeral tuples require the member list, which is disabled in the node's configuration"
    case .disabled: "tuples are disabled in the node's configuration"
    case .clockWrong(let lead):
      "this member's clock is \(Notice(.clockAhead, amount: lead).amountText) "
        + "\(lead > .zero ? "ahead of" : "behind") the cluster's: correct it, for example with NTP"
    case .notReady:
      "the node has not received the cluster's tuples, so it cannot tell whether the key exists: join first, and wait until it is ready"
    case .ended:
      "the node has left or is leaving: create a new node. If `run` could not join, see the error that it threw"
    }
  }
}
