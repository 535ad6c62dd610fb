// The readers of events from a node's thread.
//
// Readers are registered under a lock and not on the node's thread, so that a subscription is in force when the call
// that makes it returns.

import Synchronization

/// Readers that any thread may add and remove.
package final class ReaderRegistry<Reader: Sendable>: Sendable {
  private struct State {
    var readers: [(id: UInt64, reader: Reader)] = []
    var nextID: UInt64 = 0
    var isFinished = false
  }

  private let state = Mutex(State())
  private let count = Atomic<Int>(0)

  package init() {}

  /// Whether there is no reader.
  package var isEmpty: Bool { count.load(ordering: .acquiring) == 0 }

  /// All present readers.
  ///
  /// Without a key path: one into a generic type is made anew at each call, which cost a seventh of a write
  /// of a tuple.
  package var all: [Reader] { isEmpty ? [] : state.withLock { $0.readers.map { $0.reader } } }

  /// Adds a reader.
  ///
  /// - Returns: The number to remove it by; nil when there is nothing to read any more.
  package func add(_ reader: Reader) -> UInt64? {
    state.withLock { state in
      guard !state.isFinished else { return nil }
      state.nextID += 1
      state.readers.append((state.nextID, reader))
      count.store(state.readers.count, ordering: .releasing)
      return state.nextID
    }
  }

  /// Removes a reader.
  package func remove(_ id: UInt64) {
    state.withLock { state in
      state.readers.removeAll { $0.id == id }
      count.store(state.readers.count, ordering: .releasing)
    }
  }

  /// Removes all readers, and refuses later ones.
  ///
  /// - Returns: The readers until now.
  package func finish() -> [Reader] {
    state.withLock { state in
      state.isFinished = true
      count.store(0, ordering: .releasing)
      defer { state.readers = [] }
      return state.readers.map(\.reader)
    }
  }
}

/// A reader's registration, held by its sequence and iterators. It ends with the last of them.
package final class Subscription<Queue: Sendable>: Sendable {
  /// The queue of the reader.
  package let queue: Queue
  private let onEnd: @Sendable () -> Void

  /// - Parameter onEnd: Called when the last reference to the subscription is gone.
  package init(_ queue: Queue, onEnd: @escaping @Sendable () -> Void) {
    (self.queue, self.onEnd) = (queue, onEnd)
  }

  deinit { onEnd() }
}
