// Tuples, as applications, stores and tools see them.

/// How long a tuple lives.
public enum TupleLifetime: Hashable, Sendable, BitwiseCopyable {
  /// Until it is removed or overwritten.
  case permanent
  /// For this time after it was written, 1 ms to 10 years; its writer may write it again before.
  case expires(after: Duration)
  /// As `expires`, and its writer's node renews it in time, for as long as that node runs.
  case renewed(every: Duration)
  /// While its writer is a member: when that leaves, fails or restarts, the tuple vanishes.
  case ephemeral
}

/// A tuple: a key, its present value, and its version.
public struct Tuple: Sendable, Equatable {
  /// The key, up to 255 bytes.
  public var key: [UInt8]
  /// The value.
  public var value: [UInt8]
  /// The version of the write.
  public var version: TupleVersion
  /// When it expires, in milliseconds since 1970 (UTC); nil when it does not.
  public var expiresAt: UInt64?
  /// Whether it is bound to its writer's membership.
  public var isEphemeral: Bool

  /// Creates a tuple.
  public init(
    key: [UInt8], value: [UInt8], version: TupleVersion, expiresAt: UInt64? = nil, isEphemeral: Bool = false
  ) {
    self.key = key
    self.value = value
    self.version = version
    self.expiresAt = expiresAt
    self.isEphemeral = isEphemeral
  }
}

/// A store's record of one key: its tuple, or the tombstone of its removal.
public struct StoredTuple: Sendable, Equatable {
  /// The tuple; without a value when it was removed.
  public var tuple: Tuple
  /// Whether this is the tombstone of a removal.
  public var isTombstone: Bool

  /// Whether this stands for a removed key, and is no part of the map.
  package var isRemovedKey: Bool { RemovedKeys.entry(in: self) != nil }

  /// Creates a record.
  public init(_ tuple: Tuple, isTombstone: Bool = false) {
    self.tuple = tuple
    self.isTombstone = isTombstone
  }
}

/// The condition of a write, checked against the tuples that this node knows.
///
/// Another member may write the same key at the same time. Both writes succeed, each checked against its own
/// map, and the greater version wins in the end. It is not consensus.
public enum TupleCondition: Hashable, Sendable {
  /// The key has no value.
  case ifAbsent
  /// The key's present value is of this version.
  case ifVersion(TupleVersion)
}

/// A change of a tuple.
public enum TupleChangeKind: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// It was created, or its value changed.
  case published = 1
  /// The same value was written again: its version changed, and perhaps its lifetime.
  case renewed
  /// It was removed.
  case removed
  /// Its lifetime ended.
  case expired
  /// Its writer is no longer a member. The tuple returns with `published` when the writer does.
  case departed
  /// Its tombstone was dropped. Only stores are notified.
  case forgotten
}

/// Why a tuple was not written.
public enum TupleError: Error, Equatable, Sendable {
  /// The key is longer than `limit` bytes.
  case keyTooLong(limit: Int)
  /// The value is longer than `limit` bytes.
  case valueTooLong(limit: Int)
  /// The lifetime is not from 1 ms to 10 years.
  case lifetimeOutOfRange
  /// The map holds as many tuples or bytes as its limits allow.
  case full
  /// The outbox is full: neighbours have not received the earlier messages. Try again later.
  case wouldBlock
  /// The condition does not hold: the key's present version, nil when it has none.
  case conditionFailed(present: TupleVersion?)
  /// The node keeps no list of members, which ephemeral tuples need.
  case membershipNeeded
  /// Tuples are disabled in the node's configuration.
  case disabled
  /// The node has left.
  case ended
}
