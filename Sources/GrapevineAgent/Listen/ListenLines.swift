// The entries of the backlog as lines of the control socket.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import Synchronization

/// Makes the lines of one listener, a few at a time. Only that listener's task uses it.
final class ListenLines: @unchecked Sendable {
  private let words: ListenWords
  private let listeners: Listeners
  private let cursor: BacklogCursor
  private let run: String
  /// The progress within a long line. Its message stays in the backlog, so a listener that stands still holds no copy.
  @exclusivity(unchecked) private var progress: JSONWriter.PayloadProgress?

  /// Bytes of a payload that people are shown. Chosen here.
  private static let briefBytes: Int = 1_024
  /// The least time between two counts for a brief listener in a flood. Chosen here: people see no difference.
  private static let countInterval: Duration = .milliseconds(50)
  /// The bytes from which lines are sent, and those of a payload that become text at once. Chosen here: worth a system call.
  static let (batchBytes, pieceBytes): (Int, Int) = (32 << 10, 8 << 10)

  init(_ words: ListenWords, _ cursor: BacklogCursor, _ listeners: Listeners) {
    (self.words, self.cursor, self.listeners, run) = (
      words, cursor, listeners, listeners.node.identity.description
    )
  }

  /// Returns a position in the agent's present run.
  func position(_ number: Int?) -> ListenPosition? { number.map { ListenPosition(run: run, number: $0) } }

  /// Waits for the next bytes. Returns nil when the task is cancelled, or a line cannot be completed.
  nonisolated(nonsending) func next() async -> [UInt8]? {
    var writer = JSONWriter()
    while writer.bytes.count < Self.batchBytes {
      guard !Task.isCancelled else { return nil }
      if progress != nil {
        guard case .message(let message)? = listeners.backlog.again(for: cursor) else { return nil }
        continueLine(of: message, &writer)
        continue
      }
      let epoch: UInt64 = cursor.signal.epoch
      guard let step = listeners.backlog.next(for: cursor) else {
        guard writer.bytes.isEmpty else { return writer.bytes }
        cursor.isWaiting.store(true, ordering: .relaxed)
        await cursor.signal.wait(epoch)
        cursor.isWaiting.store(false, ordering: .relaxed)
        continue
      }
      await write(step, &writer)
      guard words.isBrief, case .missed = step, listeners.backlog.unreadCount(of: cursor) == 0 else {
        continue
      }
      try? await Task.sleep(for: Self.countInterval)
      break
    }
    // Other clients get their turn while this one catches up.
    await Task.yield()
    return writer.bytes
  }

  private nonisolated(nonsending) func write(_ step: BacklogCursor.Step, _ writer: inout JSONWriter) async {
    switch step {
    case .missed(let count):
      writer.event("missed") { object in
        object.field("count", count)
      }
    case .entry(.message(let message), _):
      let (number, start): (Int, Int) = (message.head.position, writer.bytes.count)
      let isShared: Bool = message.head.isShared && !words.isBrief
      if isShared, let line = listeners.lines[number] { return writer.append(lines: line) }
      let label: MemberLabel? = await listeners.names.label(of: message.head.sender)
      writer.beginObject()
      message.writeHead(label, position: position(number), to: &writer)
      if message.content.count > limit { writer.field("length", message.content.count) }
      progress = writer.beginPayload("payload")
      continueLine(of: message, &writer)
      if isShared, progress == nil { listeners.lines.add(Array(writer.bytes[start...]), at: number) }
    case .entry(.gap(let gap, let number), _):
      var label: MemberLabel?
      if let sender = gap.sender { label = await listeners.names.label(of: sender) }
      gap.write(label, position: position(number), knowsGaps: words.from != nil, to: &writer)
    case .entry(.event, _), .entry(.spooled, _): break
    }
  }

  /// The most bytes of a payload. A truncated payload has its full length in `length`.
  private var limit: Int { words.isBrief ? Self.briefBytes : .max }

  private func continueLine(of message: HeardMessage, _ writer: inout JSONWriter) {
    message.content.withUnsafeBytes { bytes in
      // At a character boundary.
      var end: Int = min(limit, bytes.count)
      while end > 0, end < bytes.count, bytes[end] & 0xc0 == 0x80 { end -= 1 }
      writer.continuePayload(UnsafeRawBufferPointer(rebasing: bytes[..<end]), &progress, by: Self.pieceBytes)
    }
    guard progress == nil else { return }
    writer.moment(message.head.at.nanoseconds)
    writer.endObject()
  }
}

/// The latest lines by their positions, so that many listeners of a topic format a message once.
final class LineCache: Sendable {
  private let state: Mutex<(lines: [Int: [UInt8]], bytes: Int)> = Mutex(([:], 0))

  /// The bytes at which it is cleared. Chosen here: several batches.
  private static let limit: Int = 256 << 10

  subscript(position: Int) -> [UInt8]? { state.withLock { $0.lines[position] } }

  func add(_ line: [UInt8], at position: Int) {
    state.withLock { state in
      if state.bytes > Self.limit { state = ([:], 0) }
      (state.lines[position], state.bytes) = (line, state.bytes + line.count)
    }
  }
}
