// Transfer updates and notices, from the node's thread to their readers.

import GrapevineTransport
import Synchronization

/// Sends each element to every reader. Any thread may send or subscribe.
final class Feed<Element: Sendable>: Sendable {
  private let limit: Int
  private let keepsUnread: Bool
  private let onSend: (@Sendable (Element) -> Void)?
  private let readers = ReaderRegistry<AsyncStream<Element>.Continuation>()
  private let unread = Mutex<[Element]>([])
  private let lost = Atomic<UInt64>(0)

  /// Creates a feed.
  ///
  /// - Parameters:
  ///   - limit: Elements that are buffered for one reader; beyond, it loses the oldest. Chosen here: enough for the
  ///     updates of ten large messages.
  ///   - keepsUnread: Whether elements that are sent without a reader are buffered for the next one.
  ///   - onSend: Receives each element before the readers do.
  init(limit: Int = 1_024, keepsUnread: Bool = false, onSend: (@Sendable (Element) -> Void)? = nil) {
    (self.limit, self.keepsUnread, self.onSend) = (limit, keepsUnread, onSend)
  }

  /// Elements that readers lost by falling behind.
  var lostCount: UInt64 { lost.load(ordering: .relaxed) }

  func send(_ element: Element) {
    onSend?(element)
    unread.withLock { unread in
      let readers = readers.all
      if readers.isEmpty, keepsUnread { unread = unread.suffix(limit - 1) + [element] }
      for reader in readers {
        if case .dropped = reader.yield(element) { lost.wrappingAdd(1, ordering: .relaxed) }
      }
    }
  }

  /// Returns the unread elements and all later ones. The sequence ends with the feed.
  func subscribe() -> AsyncStream<Element> {
    let (stream, continuation) = AsyncStream.makeStream(
      of: Element.self, bufferingPolicy: .bufferingNewest(limit))
    let id = unread.withLock { unread in
      for element in unread { continuation.yield(element) }
      unread = []
      return readers.add(continuation)
    }
    guard let id else {
      continuation.finish()
      return stream
    }
    // Set outside of the lock: a stream that ended meanwhile calls back at once.
    continuation.onTermination = { [weak self] _ in self?.readers.remove(id) }
    return stream
  }

  /// Ends all sequences.
  func finish() { for reader in readers.finish() { reader.finish() } }
}
