// The losses between the messages of a reader's queue.

import GrapevineCore
import GrapevineTransport

/// Losses, each with the number of messages that precede it.
struct QueuedLosses {
  private var queue: FrontQueue<(position: Int, loss: GossipNode.MessageLoss)> = FrontQueue()
  /// The newest loss, which later ones may join.
  private var last: (position: Int, loss: GossipNode.MessageLoss)?
  /// The messages that the reader has received.
  private var read: Int = 0
  /// The loss that the reader got last, until it asks for the next element.
  private var atWork: GossipNode.MessageLoss?

  /// The most losses that stay apart; further ones join the newest. Chosen here: as many as a reader of events buffers.
  private static var limit: Int { 1_024 }

  var isEmpty: Bool { last == nil }

  /// The gap events that the reader has not handled.
  var unhandledGaps: [Event] {
    (queue.waiting.map(\.loss) + [last?.loss, atWork].compactMap { $0 }).compactMap(\.gap)
  }

  /// Appends a loss behind some unread messages.
  mutating func append(_ loss: GossipNode.MessageLoss, behind unread: Int) {
    guard let before = last else {
      last = (read + unread, loss)
      return
    }
    let isSameOverflow: Bool =
      before.position == read + unread && before.loss.reason == .unread && loss.reason == .unread
    guard isSameOverflow || queue.count >= Self.limit else {
      queue.append(before)
      last = (read + unread, loss)
      return
    }
    last = (before.position, before.loss.merged(with: loss))
  }

  /// Removes the first loss, if no unread message precedes it. Otherwise the caller removes a message, if it has one.
  mutating func popFirst(hasMessages: Bool) -> GossipNode.MessageLoss? {
    atWork = nil
    if let first = queue.popFirst() {
      if first.position <= read || !hasMessages { atWork = first.loss } else { queue.putBack(first) }
    } else if let first = last, first.position <= read || !hasMessages {
      (atWork, last) = (first.loss, nil)
    }
    if atWork == nil, hasMessages { read += 1 }
    return atWork
  }
}
