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
    "text from any editor yields the same lines", arguments: [8, 9, 4_096],
    [String.Encoding.utf8, .utf16LittleEndian, .utf16BigEndian])
  func text(bufferBytes: Int, encoding: String.Encoding) throws {
    let expected = ["a=1", "", "b=世界 🍇"].map { LineReader.Line.text(Array($0.utf8)) }
    for mark in ["\u{feff}", ""] {
      for lineEnd in ["\n", "\r\n"] {
        let text = mark + "a=1\n\nb=世界 🍇\n".replacing("\n", with: lineEnd)
        let bytes = try #require(text.data(using: encoding))
        #expect(
          lines(Array(bytes), limit: 16, bufferBytes: bufferBytes) == expected, "\(text.debugDescription)")
      }
    }
  }

  @Test("byte-order marks between files and the Ctrl-Z of old editors are no text")
  func marks() {
    let expected = ["a=1", "b=2", "c=3"].map { LineReader.Line.text(Array($0.utf8)) }
    for end in ["\u{1a}", "\n\u{1a}", "\r\n\u{1a}"] {
      let text = "\u{feff}a=1\n\u{feff}b=2\nc=3" + end
      #expect(lines(Array(text.utf8), bufferBytes: 64) == expected, "\(text.debugDescription)")
    }
  }

  @Test("lines that end with carriage returns alone are lines too, but not where line feeds end them")
  func returns() {
    #expect(
      lines(Array("a=1\rb=2\r".utf8), bufferBytes: 64) == [
        .text(Array("a=1".utf8)), .text(Array("b=2".utf8)),
      ])
    #expect(lines(Array("a\rb\n".utf8), bufferBytes: 64) == [.text(Array("a\rb".utf8))])
  }

  @Test("a carriage return before the line feed does not count, and belongs to lines that are bytes")
  func limit() {
    let line = Array("0123456789\r\n".utf8)
    #expect(lines(line, bufferBytes: 4) == [.text(Array("0123456789".utf8))])
    #expect(lines(line, limit: 9, bufferBytes: 4) == [.tooLong(10)])
    #expect(lines(line, isText: false, limit: 11, bufferBytes: 4) == [.text(Array("0123456789\r".utf8))])
  }
}
