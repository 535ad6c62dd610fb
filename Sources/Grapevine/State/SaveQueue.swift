// The order of updates and saves. It has no task and no clock, so tests run it in virtual time.

/// An error for an update to stored state that the store did not confirm.
///
/// The entity or job has been stopped, unless the only cause was that the calling task was cancelled.
public struct StateError: Error, Codable, Equatable, CustomStringConvertible {
  /// Whether the update may have been committed despite this error.
  ///
  /// If `false`, it is safe to retry. If `true`, read the state first.
  ///
  /// When a call to an entity throws this error, the value covers the whole call. It is then also `true` if
  /// the function made another update or a remote call.
  public let mayHaveCounted: Bool
  /// The cause.
  public let cause: String

  /// Creates an error, for tests of code that handles them.
  public init(mayHaveCounted: Bool, cause: String) {
    (self.mayHaveCounted, self.cause) = (mayHaveCounted, cause)
  }

  /// The outcome, the cause and the remedy.
  public var description: String {
    mayHaveCounted
      ? "the update may have been committed: read the state before retrying (\(cause))"
      : "the update was not committed: it is safe to retry (\(cause))"
  }

  /// The store has returned false.
  package static let refused: StateError = StateError(
    mayHaveCounted: false, cause: "another instance has claimed the key")
}

/// A value with its numbered updates. One save runs at a time, and takes all updates before it.
package struct SaveQueue<Value: Sendable>: Sendable {
  /// The value with all updates.
  package private(set) var value: Value
  /// The number of the last update; of the last that a save has taken; and of the last that the store has accepted.
  package private(set) var updated: UInt64 = 0
  private var taken: UInt64 = 0
  package private(set) var accepted: UInt64 = 0
  /// Why a save has failed. Nothing is saved after that: the store may have another value than this queue assumes.
  package private(set) var failure: StateError?

  package init(_ value: Value) { self.value = value }

  /// Applies an update, which gets the number `updated`. One that throws changes nothing, but needs a save too: only that shows
  /// that it has seen the current value.
  package mutating func update<Output, Failure: Error>(_ change: (inout Value) throws(Failure) -> Output)
    throws(Failure) -> Output
  {
    // A copy would make each change of a large collection linear.
    let before: Value? = Failure.self == Never.self ? nil : value
    updated += 1
    do { return try change(&value) } catch {
      if let before { value = before }
      throw error
    }
  }

  /// Returns the value to save; nil while a save runs, or none is needed.
  package mutating func beginSave(_ prepare: (inout Value) -> Void = { _ in }) -> Value? {
    guard failure == nil, taken == accepted, taken < updated else { return nil }
    taken = updated
    prepare(&value)
    return value
  }

  /// Records the outcome of the save that runs; nil when it was accepted.
  package mutating func endSave(_ failure: StateError?) {
    if let failure { self.failure = failure } else { accepted = taken }
  }

  /// Returns the outcome of an update; nil while that is open.
  package func outcome(of number: UInt64) -> Result<Void, StateError>? {
    guard number > accepted else { return .success(()) }
    return failure.map {
      .failure(StateError(mayHaveCounted: $0.mayHaveCounted && number <= taken, cause: $0.cause))
    }
  }
}
