// Tasks that wait for an element, or for room, from another thread.
//
// The queue of waiting tasks is part of the state that a lock guards: a task that finds nothing joins the
// queue under the same lock. Another thread removes a task under the lock, and resumes it after releasing the
// lock.

import Synchronization

/// A queue of tasks, for the project's own modules.
package typealias Waiters = _Waiters

/// A queue of tasks, each waiting until it receives a value.
///
/// Public for the same reason as `_FixedTable`, and no part of the library either.
public struct _Waiters<Handed: Sendable>: ~Copyable {
  @usableFromInline
  var line: [(id: UInt64, mark: UInt64, continuation: UnsafeContinuation<Handed, Never>)] = []
  @usableFromInline
  var lastID: UInt64 = 0

  /// Creates an empty queue.
  package init() {}

  /// Whether no task waits.
  @inlinable
  public var isEmpty: Bool { line.isEmpty }

  /// Removes and returns the task that has waited longest.
  @inlinable
  public mutating func takeFirst() -> UnsafeContinuation<Handed, Never>? {
    line.isEmpty ? nil : line.removeFirst().continuation
  }

  /// Removes and returns all tasks with a mark of at most `mark`; all tasks by default.
  @inlinable
  public mutating func takeAll(upTo mark: UInt64 = .max) -> [UnsafeContinuation<Handed, Never>] {
    guard !line.isEmpty else { return [] }
    defer { line.removeAll { $0.mark <= mark } }
    return line.filter { $0.mark <= mark }.map { $0.continuation }
  }

  @inlinable
  mutating func newID() -> UInt64 {
    lastID += 1
    return lastID
  }

  @inlinable
  mutating func append(
    _ id: UInt64, _ mark: UInt64, _ continuation: UnsafeContinuation<Handed, Never>
  ) {
    line.append((id, mark, continuation))
  }

  @inlinable
  mutating func take(_ id: UInt64) -> UnsafeContinuation<Handed, Never>? {
    line.firstIndex { $0.id == id }.map { line.remove(at: $0).continuation }
  }
}

/// State under a lock, with tasks that wait for a part of it.
@usableFromInline
package protocol WaitedFor: ~Copyable, SendableMetatype {
  /// The element that waiting tasks receive.
  associatedtype Handed: Sendable
  /// The waiting tasks.
  var waiters: _Waiters<Handed> { get set }
}

extension Mutex where Value: WaitedFor & ~Copyable {
  /// Waits in the queue. A cancelled task does not, and `ready` is not called for it.
  ///
  /// - Parameters:
  ///   - cancelled: The result when the task is cancelled.
  ///   - mark: The mark for `takeAll(upTo:)`.
  ///   - ready: Called under the lock; returns the element when there is one already, or nil to wait.
  /// - Returns: The result of `ready`, or the element from the other thread.
  @inlinable
  package nonisolated(nonsending) borrowing func wait(
    cancelled: Value.Handed, mark: UInt64 = 0, unless ready: (inout sending Value) -> Value.Handed?
  ) async -> Value.Handed {
    let id = withLock { $0.waiters.newID() }
    return await withTaskCancellationHandler {
      await withUnsafeContinuation { continuation in
        let handed = withLock { state -> Value.Handed? in
          if Task.isCancelled { return cancelled }
          if let handed = ready(&state) { return handed }
          state.waiters.append(id, mark, continuation)
          return nil
        }
        if let handed { continuation.resume(returning: handed) }
      }
    } onCancel: {
      withLock { $0.waiters.take(id) }?.resume(returning: cancelled)
    }
  }
}

extension [UnsafeContinuation<Void, Never>] {
  /// Resumes all of them.
  package func resumeAll() { for one in self { one.resume() } }
}
