// A node's news of large messages under way, for its application.

/// The id of a large message: its sender and its sequence number among that sender's reliable messages.
public struct TransferID: Hashable, Sendable {
  /// The process instance that broadcast the message.
  public var origin: MemberID
  /// The sequence number, which matches that of the delivered message.
  public var sequence: UInt64

  /// Creates an id.
  public init(origin: MemberID, sequence: UInt64) {
    self.origin = origin
    self.sequence = sequence
  }
}

/// Why a large message could not be received.
@nonexhaustive
public enum TransferFailure: UInt8, Sendable {
  /// No neighbour retains the message any more, or no fragment arrived within `TransferRules.patience`.
  case unavailable
  /// The message arrived corrupted, and was corrupted again when it was fetched a second time.
  case damaged
  /// No memory became available for the message within `TransferRules.patience`.
  case noMemory
}

/// A change in the state of a large message.
public enum TransferUpdate: Equatable, Sendable {
  /// This node has received `held` of `total` bytes. For an outgoing message, every neighbour has received
  /// `held` bytes. Progress is reported in steps of about 1 %.
  case progress(TransferID, held: Int, total: Int)
  /// This node has received the whole message, and delivers it as soon as your program has capacity. For an
  /// outgoing message, every current neighbour has received it, except for slow consumers that exceeded
  /// `Configuration.slowMemberLimit`.
  case completed(TransferID, bytes: Int)
  /// The message was cancelled, by its sender or by this node.
  case cancelled(TransferID)
  /// The transfer failed.
  case failed(TransferID, TransferFailure)

  /// The id of the message.
  public var id: TransferID {
    switch self {
    case .progress(let id, _, _), .completed(let id, _), .cancelled(let id), .failed(let id, _): id
    }
  }
}
