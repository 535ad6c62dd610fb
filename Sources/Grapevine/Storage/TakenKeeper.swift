// Writing to disk which messages the application took, so that a restarted node does not deliver them again.

import GrapevineCore
import GrapevineTransport

/// Connects a `MessageRecorder` to the disk and the clocks, on the node's thread.
final class TakenKeeper {
  let writer: SnapshotWriter<StoredMessages>
  /// The name that a damaged file was given; nil when it was whole.
  let setAside: String?
  private var recorder: MessageRecorder

  /// Begins with the messages of an earlier run.
  ///
  /// - Parameter hadMembers: Whether there was an earlier run, which may have been of a version that noted no messages.
  init(_ directory: SnapshotDirectory, _ place: DirectoryPlace, hadMembers: Bool) throws {
    let (stored, setAside) = try directory.loadMessages()
    self.setAside = setAside
    writer = SnapshotWriter(place) { directory, stored throws(FileFault) in try directory.write(stored) }
    recorder = MessageRecorder(stored, hadRun: hadMembers || setAside != nil, at: .now)
    writer.writeNow(recorder.record)
  }

  /// Loads the earlier run's messages into a node, so that it delivers none of them again.
  func recall(into node: inout Node, now: Instant) { recorder.recall(into: &node, at: .now, now: now) }

  /// Notes that members came or went.
  func didChangeMembers() { recorder.didChangeMembers() }

  /// Notes that the node became a member.
  func didJoin() { recorder.didJoin(at: .now) }

  /// Writes which messages were taken when that has changed, and it is time.
  func advance(_ node: borrowing Node, now: Instant, unread: () -> [MessageID]) {
    if let stored = recorder.advance(node, now: now, time: { .now }, unread: unread) { writer.submit(stored) }
  }

  /// When `advance` must be called at the latest.
  var deadline: Instant { recorder.deadline }

  /// The messages to write when the node has left and its readers have ended.
  func last(_ node: borrowing Node, unread: [MessageID]) -> StoredMessages {
    recorder.last(node, unread: unread, at: .now, now: MonotonicClock.now())
  }
}
