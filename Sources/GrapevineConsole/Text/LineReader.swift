// Lines of any length from a descriptor, in bounded memory.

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
  private var buffer: [UInt8]
  private var position = 0
  private var filled = 0
  private var hasEnded = false
  private var isFirst: Bool = true

  /// Creates a reader.
  ///
  /// - Parameters:
  ///   - limit: The longest line in bytes.
  ///   - isText: Whether a carriage return at the end of a line is removed. A byte order mark is removed from the first
  ///     line in any case.
  ///   - bufferBytes: The size of one read. Chosen here: 16 KiB, a few hundred short lines.
  package init(descriptor: Int32, limit: Int, isText: Bool = false, bufferBytes: Int = 16 << 10) {
    self.descriptor = descriptor
    self.limit = limit
    self.isText = isText
    buffer = [UInt8](repeating: 0, count: bufferBytes)
  }

  /// Returns the next line; a last one without a line break counts too.
  package mutating func next() -> Line {
    var line: [UInt8] = []
    var length = 0
    var last: UInt8?
    while true {
      if position == filled, !fill() { return length > 0 ? finished(line, length, last) : .end }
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

  private mutating func finished(_ line: [UInt8], _ length: Int, _ last: UInt8?) -> Line {
    defer { isFirst = false }
    let hasReturn = isText && last == UInt8(ascii: "\r")
    let length = hasReturn ? length - 1 : length
    guard length <= limit else { return .tooLong(length) }
    // Concatenated text files have byte order marks inside.
    let mark: String.UTF8View = "\u{feff}".utf8
    let start: Int = (isFirst || isText) && line.starts(with: mark) ? mark.count : 0
    return .text(Array(line[start..<length]))
  }

  /// Refills the buffer; returns false at the end.
  private mutating func fill() -> Bool {
    while !hasEnded {
      let count = buffer.withUnsafeMutableBytes { read(descriptor, $0.baseAddress, $0.count) }
      if count > 0 {
        (position, filled) = (0, count)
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
