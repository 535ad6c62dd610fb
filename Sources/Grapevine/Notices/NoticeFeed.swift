// From the node's thread to the readers of notices.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// The readers of notices. The node's thread sends; any thread subscribes.
final class NoticeFeed: Sendable {
  /// The most notices that are buffered for one reader. Chosen here: they are rare.
  private static var limit: Int { 64 }

  private let readers = ReaderRegistry<AsyncStream<Notice>.Continuation>()
  /// Notices from before the first reader. They are kept, since they are not repeated.
  private let unread = Mutex<[Notice]>([])
  private let log: NodeLog?

  init(log: NodeLog? = nil) { self.log = log }

  /// Logs a notice and sends it to every reader; without one, keeps it for the first.
  func tell(_ notice: Notice) {
    log?.add(notice.logEntry)
    unread.withLock { unread in
      guard readers.isEmpty else { return readers.all.forEach { $0.yield(notice) } }
      if unread.count < Self.limit { unread.append(notice) }
    }
  }

  /// Returns a stream of the unread notices and all later ones; it ends when the feed has ended.
  func subscribe() -> AsyncStream<Notice> {
    let (stream, continuation) = AsyncStream.makeStream(
      of: Notice.self, bufferingPolicy: .bufferingNewest(Self.limit))
    let id = unread.withLock { unread in
      for notice in unread { continuation.yield(notice) }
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

  /// Ends all sequences; from any thread.
  func finish() { for reader in readers.finish() { reader.finish() } }
}
