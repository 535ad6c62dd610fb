// Changes of tuples, from the node's thread to their readers.
//
// A reader ends when its sequence and all iterators of it are released.

import GrapevineCore
import GrapevineTransport

/// The readers of changes. The node's thread sends; any thread subscribes.
final class TupleFeed: Sendable {
  private let readers = ReaderRegistry<TupleQueue>()
  private let walkers: ReaderRegistry<SharedWalk> = ReaderRegistry()

  /// Whether there is a reader.
  var isRead: Bool { !readers.isEmpty || !walkers.isEmpty }

  /// The queues of all present readers.
  var queues: [TupleQueue] { readers.all }

  /// The walks that follow changes.
  var walks: [SharedWalk] { walkers.all }

  /// Returns a new reader's subscription, which ends at once when the feed has ended.
  ///
  /// - Parameter isWatch: Whether the reader first receives the present tuples.
  func subscribe(to scope: TupleScope, renewals: Bool, isWatch: Bool) -> Subscription<TupleQueue> {
    let queue = TupleQueue(scope, renewals: renewals, isWatch: isWatch)
    let id = readers.add(queue)
    if id == nil { queue.finish() }
    return Subscription(queue) { [readers] in if let id { readers.remove(id) } }
  }

  /// Returns the subscription of a walk, which ends at once when the feed has ended.
  func subscribe(_ walk: SharedWalk) -> Subscription<SharedWalk> {
    let id: UInt64? = walkers.add(walk)
    if id == nil { walk.finish() }
    return Subscription(walk) { [walkers] in if let id { walkers.remove(id) } }
  }

  /// Ends all sequences; from any thread.
  func finish() {
    for queue in readers.finish() { queue.finish() }
    for walk in walkers.finish() { walk.finish() }
  }
}
