// Tuples, as applications, stores and tools see them.

/// How long a tuple exists: permanently, until its TTL expires, or while its writer is a member.
public enum TupleLifetime: Hashable, Sendable, BitwiseCopyable {
  /// The tuple exists until it is removed or overwritten.
  case permanent
  /// The tuple expires after this TTL, from 1 ms to 10 years. Write it again to extend its life.
  case expires(after: Duration)
  /// Like `expires`, but the writer's node renews the tuple automatically for as long as that node runs.
  case renewed(every: Duration)
  /// The tuple disappears when its writer leaves, fails or restarts. Use it for service discovery and
  /// presence.
  case ephemeral
}

/// A key-value pair in the replicated map, with its version.
public struct Tuple: Sendable, Equatable {
  /// The key, up to 255 bytes.
  public var key: [UInt8]
  /// The value.
  public var value: [UInt8]
  /// The version of the write.
  public var version: TupleVersion
  /// When the tuple expires, in milliseconds since 1970 (UTC); nil if it has no TTL.
  public var expiresAt: UInt64?
  /// Whether the tuple disappears when its writer leaves, fails or restarts.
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

/// A store's record for one key: either a tuple, or a tombstone that marks the tuple's removal.
public struct StoredTuple: Sendable, Equatable {
  /// The tuple. Its value is empty in a tombstone.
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

/// A condition for a write, checked against this node's copy of the map.
///
/// It is not a cluster-wide compare-and-swap. If two members write the same key concurrently, each checks its
/// own copy and both writes succeed. The higher version eventually wins.
public enum TupleCondition: Hashable, Sendable {
  /// Write only if the key does not exist.
  case ifAbsent
  /// Write only if the key's current value has this version.
  case ifVersion(TupleVersion)
}

/// The kind of change to a tuple.
public enum TupleChangeKind: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// The tuple was created, or its value changed.
  case published = 1
  /// The same value was written again. The version changed, and the lifetime may have changed.
  case renewed
  /// The tuple was removed.
  case removed
  /// The tuple's TTL expired.
  case expired
  /// The writer of an ephemeral tuple is no longer a member. If the writer comes back, the tuple reappears as
  /// `published`.
  case departed
  /// The tuple's tombstone was discarded. Only stores see this change.
  case forgotten
}

/// Why a tuple was not written.
@nonexhaustive
public enum TupleError: Error, Equatable, Sendable {
  /// The key is longer than `limit` bytes.
  case keyTooLong(limit: Int)
  /// The value is longer than `limit` bytes.
  case valueTooLong(limit: Int)
  /// The TTL is not between 1 ms and 10 years.
  case lifetimeOutOfRange
  /// The map has reached its limit on tuples or bytes.
  case full
  /// The send queue is full because neighbours have not received earlier messages. Retry later.
  case wouldBlock
  /// The write's condition was not met. `present` is the key's current version, or nil if the key does not
  /// exist.
  case conditionFailed(present: TupleVersion?)
  /// Ephemeral tuples require the member list, which is disabled in the node's configuration.
  case membershipNeeded
  /// Tuples are disabled in the node's configuration.
  case disabled
  /// The node is leaving, or has left.
  case ended
  /// This node's clock differs from most neighbours' clocks by more than `TupleRules.clockSkew`, so the write
  /// could be lost or could replace later writes. `lead` is negative if the clock is behind.
  case clockWrong(lead: Duration)
  /// The node has not received the cluster's tuples, so it cannot check a condition or find a key to remove.
  case notReady
}
