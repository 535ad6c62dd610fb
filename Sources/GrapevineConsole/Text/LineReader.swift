// Lines of any length from a descriptor, in bounded memory.

import GrapevineCore
import GrapevinePlatform

/// Splits the bytes of a descriptor into lines; blocks while there is none.
package struct LineReader {
  package enum Line: Equatable {
    /// A line without its line break.
    case text([UInt8])
    /// A line that was longer than the limit, and its length; it is skipped.
    case tooLong(Int)
    /// Nothing follows.
    case end
  }

  /// Told the length of a line whenever it has grown by another mebibyte.
  package var didGrow: (Int) -> Void = { _ in }
  private let descriptor: Int32
  private let limit: Int
  private let isText: Bool
  private let bufferBytes: Int
  private var buffer: [UInt8]
  private var position = 0
  private var filled = 0
  private var hasEnded = false
  /// How the text was saved; nil until its first line is there.
  private var format: TextFormat?
  /// The beginning of a character.
  private var partial: [UInt8] = []

  /// Creates a reader.
  ///
  /// - Parameters:
  ///   - limit: The longest line in bytes.
  ///   - isText: Whether lines are text of any editor, and are returned as UTF-8 without byte-order mark and
  ///     carriage return. If not, they are the bytes between line feeds.
  ///   - bufferBytes: The size of one read. Chosen here: 16 KiB, a few hundred short lines.
  package init(descriptor: Int32, limit: Int, isText: Bool = false, bufferBytes: Int = 16 << 10) {
    self.descriptor = descriptor
    self.limit = limit
    self.isText = isText
    self.bufferBytes = bufferBytes
    buffer = [UInt8](repeating: 0, count: bufferBytes)
  }

  /// Returns the next line; a last one without a line break counts too.
  package mutating func next() -> Line {
    var line: [UInt8] = []
    var length = 0
    var last: UInt8?
    while true {
      if position == filled, !fill() { return length > 0 ? lastLine(line, length, last) : .end }
      let rest = buffer[position..<filled]
      let stop = rest.firstIndex(of: UInt8(ascii: "\n"))
      let part = rest[..<(stop ?? filled)]
      length += part.count
      last = part.last ?? last
      // One byte more: it may be a carriage return, which does not count.
      if length <= limit + 1 {
        if length >> 20 != line.count >> 20 { didGrow(length) }
        line += part
      }
      position = stop.map { $0 + 1 } ?? filled
      if stop != nil { return finished(line, length, last) }
    }
  }

  /// Returns the last line of the input. Old editors append a Ctrl-Z, which is removed.
  private func lastLine(_ line: [UInt8], _ length: Int, _ last: UInt8?) -> Line {
    guard isText, last == 0x1a else { return finished(line, length, last) }
    return length == 1 ? .end : finished(line.dropLast(), length - 1, line.dropLast().last)
  }

  private static let byteOrderMark: [UInt8] = [0xef, 0xbb, 0xbf]

  private func finished(_ line: [UInt8], _ length: Int, _ last: UInt8?) -> Line {
    let hasReturn = isText && last == UInt8(ascii: "\r")
    let length = hasReturn ? length - 1 : length
    guard length <= limit else { return .tooLong(length) }
    // Concatenated files have byte-order marks inside.
    let mark = isText && line.starts(with: Self.byteOrderMark) ? Self.byteOrderMark.count : 0
    return .text(Array(line[mark..<length]))
  }

  /// Refills the buffer; returns false at the end.
  private mutating func fill() -> Bool {
    repeat {
      position = 0
      filled = 0
      guard read() else { return false }
      if isText { decode() }
    } while position == filled
    return true
  }

  /// Turns the bytes read into UTF-8 with line feeds.
  private mutating func decode() {
    if format == nil {
      while filled < buffer.count, !buffer[..<filled].contains(UInt8(ascii: "\n")), read() {}
      format = buffer[..<filled].withUnsafeBytes { TextFormat(of: $0) }
      position = format?.markBytes ?? 0
    }
    guard let format, format.encoding != .utf8 || format.endsLinesWithReturns else { return }
    let bytes = partial + buffer[position..<filled]
    let whole = format.wholeCharacters(bytes)
    partial = Array(bytes[whole...])
    var text: [UInt8] = []
    // Damaged characters become U+FFFD: a stream cannot be refused as a whole.
    _ = bytes[..<whole].withUnsafeBytes { format.decode($0) { text.append($0) } }
    (position, filled) = (0, text.count)
    buffer = text + [UInt8](repeating: 0, count: max(0, bufferBytes - text.count))
  }

  /// Reads once and appends to the buffer; returns false at the end.
  private mutating func read() -> Bool {
    let start = filled
    while !hasEnded {
      let count = buffer.withUnsafeMutableBytes { systemRead(descriptor, $0[start...]) }
      if count > 0 {
        filled += count
        return true
      }
      if count < 0, errno == EINTR { continue }
      if count < 0, errno == EAGAIN {
        var wait = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        poll(&wait, 1, -1)
        continue
      }
      // A terminal that another job uses (read(2)).
      if count < 0, errno == EIO, JobControl.waitForTurn(at: descriptor) { continue }
      hasEnded = true
    }
    return false
  }
}

private func systemRead(_ descriptor: Int32, _ room: Slice<UnsafeMutableRawBufferPointer>) -> Int {
  let room = UnsafeMutableRawBufferPointer(rebasing: room)
  return read(descriptor, room.baseAddress, room.count)
}
