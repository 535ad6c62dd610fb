import Testing

@testable import GrapevineCore

@Suite("Text files: what editors and spreadsheets save is read as the same text")
struct TextFormatTests {
  /// Each way to save a text in UTF-16: big or little end first, with a byte-order mark or without.
  static let utf16: [(isBigEndian: Bool, mark: String)] = [
    (false, "\u{feff}"), (true, "\u{feff}"), (false, ""), (true, ""),
  ]

  static func bytes(_ text: String, isBigEndian: Bool) -> [UInt8] {
    text.utf16.flatMap { unit in
      let bytes = [UInt8(unit >> 8), UInt8(unit & 0xff)]
      return isBigEndian ? bytes : bytes.reversed()
    }
  }

  @Test("UTF-16 is read with a byte-order mark and without", arguments: utf16)
  func wide(isBigEndian: Bool, mark: String) throws {
    let text = "nodes 8\r\n# Grüße, 世界 🍇\n"
    let bytes = Self.bytes(mark + text, isBigEndian: isBigEndian)
    #expect(try plainText(bytes) == Array(text.utf8))
  }

  @Test("a byte-order mark of UTF-8 is removed, and plain text is unchanged")
  func mark() throws {
    #expect(try plainText(Array("\u{feff}a\r\nb".utf8)) == Array("a\r\nb".utf8))
    for text in ["", "a", "a\nb\rc\n", "ü\r\n"] {
      #expect(try plainText(Array(text.utf8)) == Array(text.utf8))
    }
  }

  @Test("carriage returns end lines where there is no line feed")
  func returns() throws {
    #expect(try plainText(Array("a\rb\r".utf8)) == Array("a\nb\n".utf8))
    #expect(try plainText(Self.bytes("a\rb\r", isBigEndian: false)) == Array("a\nb\n".utf8))
  }

  @Test("UTF-32 and damaged UTF-16 are refused with what to do")
  func refused() {
    let wide: [[UInt8]] = [
      [0xff, 0xfe, 0, 0, 0x61, 0, 0, 0], [0, 0, 0xfe, 0xff], [0x61, 0, 0, 0, 0x62, 0, 0, 0], [0, 0, 0, 0x61],
    ]
    for bytes in wide {
      #expect(throws: TextFault(text: "the text is in UTF-32; save it as UTF-8")) { try plainText(bytes) }
    }
    // Half a character, and half a pair of surrogates.
    for bytes in [[0xff, 0xfe, 0x61], [0xff, 0xfe, 0x3c, 0xd8, 0x61, 0]] as [[UInt8]] {
      #expect(throws: TextFault.self) { try plainText(bytes) }
    }
  }

  @Test("the first byte that is not UTF-8 is named with its position in the line")
  func strangeBytes() {
    #expect(firstStrangeByte(Array("Grüße".utf8)[...]) == nil)
    let line: [UInt8] = [0x0a, 0x47, 0x72, 0xfc, 0xdf]
    #expect(firstStrangeByte(line[1...]) == "0xfc as byte 3")
    #expect(firstStrangeByte(line[2...], inLineFrom: 1) == "0xfc as byte 3")
  }

  @Test("any bytes are a text in UTF-8 or refused")
  func anything() throws {
    var generator = Generator(seed: 5)
    for mark in [[], [0xff, 0xfe], [0xfe, 0xff], [0x61, 0, 0x62, 0]] as [[UInt8]] {
      for _ in 0..<500 {
        let rest = (0..<generator.below(9)).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
        guard let text = try? plainText(mark + rest), !mark.isEmpty else { continue }
        #expect(firstStrangeByte(text[...]) == nil)
      }
    }
  }

  @Test("a part of a text ends with a whole character")
  func wholeCharacters() {
    for isBigEndian in [true, false] {
      let bytes = Self.bytes("\u{feff}a🍇", isBigEndian: isBigEndian)
      let format = bytes.withUnsafeBytes { TextFormat(of: $0) }
      #expect(
        (0...bytes.count).map { format.wholeCharacters(Array(bytes[..<$0])) } == [0, 0, 2, 2, 4, 4, 4, 4, 8])
    }
  }
}
