// Changes of tuples, from the node's thread to their readers.
//
// A reader ends when its sequence and all iterators of it are released.

import GrapevineCore
import GrapevineTransport

/// The readers of changes: the node's thread tells, any thread subscribes.
final class TupleFeed: Sendable {
  private let readers = ReaderRegistry<TupleQueue>()

  /// Whether there is a reader.
  var isRead: Bool { !readers.isEmpty }

  /// The queues of all present readers.
  var queues: [TupleQueue] { readers.all }

  /// A new reader's subscription; one that ends at once when the feed has ended.
  ///
  /// - Parameter present: The tuples that are there, to be told first; nil when only changes are.
  func subscribe(to scope: TupleScope, renewals: Bool, present: [Tuple]?) -> Subscription<TupleQueue> {
    let queue = TupleQueue(scope, renewals: renewals, present: present)
    let id = readers.add(queue)
    if id == nil { queue.finish() }
    return Subscription(queue) { [readers] in if let id { readers.remove(id) } }
  }

  /// Ends all sequences; from any thread.
  func finish() { for queue in readers.finish() { queue.finish() } }
}
