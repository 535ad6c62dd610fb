// The queued changes for one reader of tuples: one entry for each key, with the newest state at the position
// of the oldest.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// The queued entries for one reader. The node's thread appends, and the reader removes.
final class TupleQueue: Sendable {
  fileprivate struct State: ~Copyable, WaitedFor {
    /// Entries in order; nil where a tuple vanished before the reader had learned of it.
    var entries = FrontQueue<TupleNews>()
    /// The number of the entry of each key that waits.
    var places: [[UInt8]: Int] = [:]
    var waiters = Waiters<TupleNews?>()
    var isFinished = false
    var awaitsSnapshot: Bool = false
  }

  let scope: TupleScope
  private let renewals: Bool
  private let state = Mutex(State())

  /// Creates a queue.
  ///
  /// - Parameters:
  ///   - scope: The keys to watch.
  ///   - renewals: Whether the reader wants renewals.
  ///   - isWatch: Whether the present tuples come first. The queue then ignores changes until `begin`.
  init(_ scope: TupleScope, renewals: Bool, isWatch: Bool) {
    self.scope = scope
    self.renewals = renewals
    state.withLock { $0.awaitsSnapshot = isWatch }
  }

  var awaitsSnapshot: Bool { state.withLock { $0.awaitsSnapshot } }

  /// Queues the present tuples and `upToDate`. Changes follow them.
  func begin(with present: [Tuple]) {
    let served: [(UnsafeContinuation<TupleNews?, Never>, TupleNews?)] = state.withLock { state in
      state.awaitsSnapshot = false
      state.entries.reserveCapacity(present.count + 1)
      state.places.reserveCapacity(present.count)
      for tuple in present { state.append(.present(tuple), of: tuple.key) }
      state.entries.append(.upToDate)
      return (0...present.count).compactMap { _ in state.waiters.takeFirst().map { ($0, state.popFirst()) } }
    }
    for (waiter, news) in served { waiter.resume(returning: news) }
  }

  /// The number of queued entries.
  var count: Int { state.withLock { $0.entries.waiting.count } }

  /// Adds a change: updates the queued entry of its key, or else appends one.
  ///
  /// - Returns: A function that resumes a waiting reader, to be called outside of all locks; nil when none waits.
  func put(_ change: TupleChange) -> (@Sendable () -> Void)? {
    let waiter = state.withLock { state -> UnsafeContinuation<TupleNews?, Never>? in
      guard !state.isFinished, !state.awaitsSnapshot else { return nil }
      if state.merge(change) { return nil }
      guard change.kind != .renewed || renewals else { return nil }
      // Readers wait only while the queue is empty, so nothing precedes this change.
      if let waiter = state.waiters.takeFirst() { return waiter }
      state.append(.changed(change), of: change.tuple.key)
      return nil
    }
    guard let waiter else { return nil }
    return { waiter.resume(returning: .changed(change)) }
  }

  /// Ends the queue. Readers still receive the queued entries, then nil.
  func finish() {
    let waiting = state.withLock { state in
      state.isFinished = true
      return state.waiters.takeAll()
    }
    for waiter in waiting { waiter.resume(returning: nil) }
  }

  /// Removes and returns the first entry without waiting.
  func take() -> TupleNews? { state.withLock { $0.popFirst() } }

  /// Removes and returns the first entry, waiting for one if necessary. Returns nil at the end. A cancelled
  /// task receives nil and removes nothing.
  nonisolated(nonsending) func next() async -> TupleNews? {
    let news = await state.wait(cancelled: nil) { state in
      if let news = state.popFirst() { return .some(news) }
      return state.isFinished ? .some(nil) : nil
    }
    // The task may have been cancelled after the entry was handed to it.
    guard let news, Task.isCancelled else { return news }
    putBack(news)
    return nil
  }

  /// Returns an unused entry to the front of the queue. Later changes of its key remain separate entries.
  private func putBack(_ news: TupleNews) {
    let waiter = state.withLock { state in
      let waiter = state.waiters.takeFirst()
      if waiter == nil { state.entries.putBack(news) }
      return waiter
    }
    waiter?.resume(returning: news)
  }
}

extension TupleQueue.State {
  fileprivate mutating func append(_ news: TupleNews, of key: [UInt8]) {
    places[key] = entries.append(news)
  }

  /// Updates the queued entry of a change's key.
  ///
  /// - Returns: False when no entry of that key waits.
  fileprivate mutating func merge(_ change: TupleChange) -> Bool {
    guard let place = places[change.tuple.key] else { return false }
    switch entries[place] {
    case .present where change.isPresent: entries[place] = .present(change.tuple)
    case .present:
      // The reader never knew of it, and need not learn that it is gone.
      entries[place] = nil
      places[change.tuple.key] = nil
    case .changed(let earlier):
      var latest = change
      // A new value that has not been read stays new when it is renewed.
      if change.kind == .renewed, earlier.kind != .renewed { latest.kind = .published }
      entries[place] = .changed(latest)
    case .upToDate, nil: return false
    }
    return true
  }

  fileprivate mutating func popFirst() -> TupleNews? {
    let news = entries.popFirst()
    switch news {
    case .present(let tuple): places[tuple.key] = nil
    case .changed(let change): places[change.tuple.key] = nil
    case .upToDate, nil: break
    }
    return news
  }
}
