// Changes of tuples, from the node's thread to their readers.
//
// A reader ends when its sequence and all iterators of it are released.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// The readers of changes. The node's thread sends; any thread subscribes.
final class TupleFeed: Sendable {
  private let readers: ScopeIndex<TupleQueue> = ScopeIndex()
  private let walkers: ScopeIndex<SharedWalk> = ScopeIndex()
  let mirrors: ScopeIndex<MirroredTuples> = ScopeIndex()
  private let current: Atomic<Bool> = Atomic(false)
  private let finished: Atomic<Bool> = Atomic(false)

  /// Whether the node has stopped, so that it reports no more changes.
  var isFinished: Bool { finished.load(ordering: .acquiring) }

  /// Whether the mirrors receive the cluster's changes. The node updates it only while a mirror exists.
  var isCurrent: Bool {
    get { current.load(ordering: .acquiring) }
    set { current.store(newValue, ordering: .releasing) }
  }

  /// Whether there is a reader.
  var isRead: Bool { !readers.isEmpty || !walkers.isEmpty || !mirrors.isEmpty }

  /// The queues of all present readers.
  var queues: [TupleQueue] { readers.all }

  /// Returns the queues that watch a key.
  func queues(watching key: UnsafeRawBufferPointer) -> [TupleQueue] { readers.readers(of: key) }

  /// Returns each walk that follows at least one of the changed keys.
  func walks(following changes: borrowing ChangeBuffer) -> [SharedWalk] {
    guard !walkers.isEmpty else { return [] }
    var walks: [ObjectIdentifier: SharedWalk] = [:]
    for index in 0..<changes.count {
      for walk in walkers.readers(of: changes.key(index)) { walks[ObjectIdentifier(walk)] = walk }
    }
    return Array(walks.values)
  }

  /// Returns a new reader's subscription, which ends at once when the feed has ended.
  ///
  /// - Parameter isWatch: Whether the reader first receives the present tuples.
  func subscribe(to scope: TupleScope, renewals: Bool, isWatch: Bool) -> Subscription<TupleQueue> {
    let queue = TupleQueue(scope, renewals: renewals, isWatch: isWatch)
    return readers.subscribe(queue, to: scope) { queue.finish() }
  }

  /// Returns the subscription of a walk, which ends at once when the feed has ended.
  func subscribe(_ walk: SharedWalk, to scope: TupleScope) -> Subscription<SharedWalk> {
    walkers.subscribe(walk, to: scope) { walk.finish() }
  }

  /// Ends all sequences; from any thread.
  func finish() {
    isCurrent = false
    finished.store(true, ordering: .releasing)
    _ = mirrors.finish()
    for queue in readers.finish() { queue.finish() }
    for walk in walkers.finish() { walk.finish() }
  }
}
