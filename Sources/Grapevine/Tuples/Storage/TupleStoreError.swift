// Errors of a store of tuples, with texts that include a remedy.

/// An error from a tuple store.
public struct TupleStoreError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The category of the error.
  @nonexhaustive
  public enum Reason: Sendable, Hashable {
    /// Another node, possibly in another process, is using the store.
    case inUse
    /// A newer version of the program wrote the store.
    case newerVersion
    /// The file is not a tuple store.
    case foreign
    /// Permission to read or write the store was denied.
    case notPermitted
    /// The store has run out of space.
    case full
    /// The disk or the file is faulty.
    case faulty
    /// The node has left, so the store is closed.
    case closed
    /// Any other error.
    case other
  }

  /// The category of the error.
  public var reason: Reason
  /// One sentence with the cause and the remedy.
  public var description: String

  /// Creates an error.
  public init(_ reason: Reason, _ description: String) {
    self.reason = reason
    self.description = description
  }
}

/// Counters of a node's store of tuples.
public struct TupleStoreStatistics: Sendable, Equatable {
  /// Records written, and forgotten ones.
  public var written: UInt64 = 0
  /// Batches of changes committed to the store.
  public var batches: UInt64 = 0
  /// Failed attempts to write a batch; each is retried. A rise means that the disk is full or failing.
  public var failures: UInt64 = 0
  /// Why the last attempt failed; nil if it succeeded.
  public var lastFailure: String?
  /// Changes that are not on the disk yet: one for each key of each batch.
  public var pending = 0

  /// Creates counters, which are 0 by default.
  public init(written: UInt64 = 0, batches: UInt64 = 0, failures: UInt64 = 0) {
    self.written = written
    self.batches = batches
    self.failures = failures
  }
}
