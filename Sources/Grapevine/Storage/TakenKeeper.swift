// Writing to disk which messages the application took, so that a restarted node does not deliver them again.

import GrapevineCore
import GrapevineTransport

/// Connects a `MessageRecorder` to the disk and the clocks, on the node's thread.
final class TakenKeeper {
  let writer: SnapshotWriter<StoredMessages>
  /// The name that a damaged file was given; nil when it was whole.
  let setAside: String?
  private var recorder: MessageRecorder
  private let marks: MarksFile?
  private let place: DirectoryPlace
  /// The time of the last record.
  private var endedAt: Instant = Instant()
  /// Why the log was not saved; nil when it was.
  private(set) var logFailure: Notice?

  /// Begins with the messages of an earlier run.
  ///
  /// - Parameter hadMembers: Whether there was an earlier run, which may have been of a version that noted no messages.
  init(_ directory: SnapshotDirectory, _ place: DirectoryPlace, hadMembers: Bool) throws {
    let (stored, setAside) = try directory.loadMessages()
    (self.setAside, self.place) = (setAside, place)
    writer = SnapshotWriter(place) { directory, stored throws(FileFault) in try directory.write(stored) }
    recorder = MessageRecorder(
      stored, marks: try directory.loadMarks(), hadRun: hadMembers || setAside != nil,
      run: .random(in: 0..<1 << 63),
      boot: MarksFile.boot, at: .now)
    let first: (marks: [UInt8], record: StoredMessages) = recorder.takeFirstFiles()
    marks = directory.replaceMarks(with: first.marks)
    writer.writeNow(first.record)
  }

  /// Loads the earlier run's messages into a node, so that it delivers none of them again.
  func recall(into node: inout Node, now: Instant) {
    recorder.recall(into: &node, at: .now, now: now)
    writeMarks()
  }

  /// Loads the earlier run's log into a node, and returns a notice if that is lost.
  func restoreLog(into node: inout Node, now: Instant) -> Notice? {
    var notice: Notice = Notice(.logNotRestored)
    _ = try? place.use { directory in
      let recovery: LogRecovery? = directory.kept.read {
        recorder.restoreLog(into: &node, now: now, read: $0)
      }
      if recovery == .damaged { notice.subject = "it is damaged or incomplete" }
      if directory.hasRemovedKept { notice.subject = "the disk is full" }
    }
    return notice.subject == nil ? nil : notice
  }

  /// Writes the log after the last record, so that it takes no room that the other files need.
  ///
  /// When the disk is too full or too slow for all messages, the newest are written.
  func saveLog(of node: borrowing Node) {
    logFailure = nil
    guard node.configuration.savesLog, node.keptUse.messages > 0,
      let failure = writeLog(of: node, newest: nil)
    else { return }
    // Chosen here: a quarter of what the disk took, so that a slow one needs about another second.
    let limit: Int = failure.written / 4
    let isPartlySaved: Bool = limit > 0 && writeLog(of: node, newest: limit) == nil
    logFailure = Notice(.logNotSaved)
    logFailure?.subject = failure.cause + (isPartlySaved ? "; only the newest \(limit) bytes were saved" : "")
  }

  /// Writes the log, or its newest bytes.
  ///
  /// - Returns: After a failure, its cause and the bytes that were written before it.
  private func writeLog(of node: borrowing Node, newest limit: Int?) -> (cause: String, written: Int)? {
    var written: Int = 0
    do {
      _ = try place.use { directory in
        try directory.kept.write { write in
          recorder.saveLog(of: node, newest: limit, now: endedAt) { bytes in
            guard write(bytes) else { return false }
            written += bytes.count
            return true
          }
        }
      }
      return nil
    } catch {
      return ("\(error)", written)
    }
  }

  /// Notes that members came or went.
  func didChangeMembers() { recorder.didChangeMembers() }

  /// Notes that the node became a member.
  func didJoin() {
    recorder.didJoin(at: .now)
    writeMarks()
  }

  /// Writes the numbers of messages before the application gets them.
  func willHandOver(_ deliveries: borrowing DeliveryBuffer) {
    recorder.willHandOver(deliveries)
    writeMarks()
  }

  private func writeMarks() {
    if !recorder.writeMarks({ marks?.write($0, at: $1) ?? false }) { marks?.clear() }
  }

  /// Writes which messages were taken when that has changed, and it is time.
  func advance(_ node: inout Node, now: Instant, unhandled: () -> Unhandled) {
    let stored: StoredMessages? = recorder.advance(
      &node, now: now, time: { .now }, isStored: { writer.isSettled == true }, unhandled: unhandled)
    writeMarks()
    if let stored { writer.submit(stored) }
  }

  /// When `advance` must be called at the latest.
  var deadline: Instant { recorder.deadline }

  /// The messages to write when the node has left and its readers have ended. It waits until the marks are on the disk.
  ///
  /// - Parameter seen: The unhandled messages that a reader may have had. The next run marks them.
  func last(_ node: inout Node, unhandled: Unhandled, seen: [MessageID]) -> StoredMessages {
    recorder.markRepeated(seen)
    endedAt = MonotonicClock.now()
    let last: StoredMessages = recorder.last(&node, unhandled: unhandled, at: .now, now: endedAt)
    writeMarks()
    marks?.synchronize()
    return last
  }
}
