// Lines from a descriptor.

import Foundation
import Testing

@testable import GrapevineConsole

@Suite("Standard input: lines of any length")
struct LineReaderTests {
  @Test(
    "lines across buffers, empty lines, too long ones and an unfinished last one", arguments: [1, 3, 4_096])
  func lines(bufferBytes: Int) {
    let pipe = Pipe()
    pipe.fileHandleForWriting.write(Data("one\n\n0123456789\n01234567890\nlast".utf8))
    pipe.fileHandleForWriting.closeFile()
    var reader = LineReader(
      descriptor: pipe.fileHandleForReading.fileDescriptor, limit: 10, bufferBytes: bufferBytes)
    #expect(reader.next() == .text(Array("one".utf8)))
    #expect(reader.next() == .text([]))
    #expect(reader.next() == .text(Array("0123456789".utf8)))
    #expect(reader.next() == .tooLong(11))
    #expect(reader.next() == .text(Array("last".utf8)))
    #expect(reader.next() == .end)
    #expect(reader.next() == .end)
  }

  /// The lines of a text that is written a few bytes at a time.
  private func lines(_ bytes: [UInt8], isText: Bool = true, limit: Int = 10, bufferBytes: Int) -> [LineReader
    .Line]
  {
    let pipe = Pipe()
    pipe.fileHandleForWriting.write(Data(bytes))
    pipe.fileHandleForWriting.closeFile()
    var reader = LineReader(
      descriptor: pipe.fileHandleForReading.fileDescriptor, limit: limit, isText: isText,
      bufferBytes: bufferBytes)
    var lines: [LineReader.Line] = []
    while let line = Optional(reader.next()), line != .end { lines.append(line) }
    return lines
  }

  @Test(
    "a byte order mark is no part of the first line, nor of any line of a text", arguments: [1, 2, 4_096])
  func marks(bufferBytes: Int) {
    let bytes: [UInt8] = Array("\u{feff}a=1\n\u{feff}b=2".utf8)
    let first: LineReader.Line = .text(Array("a=1".utf8))
    #expect(lines(bytes, bufferBytes: bufferBytes) == [first, .text(Array("b=2".utf8))])
    #expect(
      lines(bytes, isText: false, bufferBytes: bufferBytes) == [first, .text(Array("\u{feff}b=2".utf8))])
  }

  @Test("a carriage return before the line feed does not count, and belongs to lines that are bytes")
  func limit() {
    let line = Array("0123456789\r\n".utf8)
    #expect(lines(line, bufferBytes: 4) == [.text(Array("0123456789".utf8))])
    #expect(lines(line, limit: 9, bufferBytes: 4) == [.tooLong(10)])
    #expect(lines(line, isText: false, limit: 11, bufferBytes: 4) == [.text(Array("0123456789\r".utf8))])
  }
}
