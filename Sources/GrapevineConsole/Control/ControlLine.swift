// The line of a request at a control socket, for both ends.

import GrapevineCore

/// Words in a line that any client can write.
package enum ControlLine {
  /// The longest line, in bytes without its end. Chosen here: the longest tags, each byte as `%XX`, and room
  /// for the request's name. A tuple's key of 255 such bytes fits as well, with all options.
  package static let lineLimit = 1_024

  /// The error for a line that has no words.
  package static let malformed =
    "a request is UTF-8 without control characters, and % stands before two hexadecimal digits"

  /// Splits a line into words; returns nil if it is malformed. Spaces separate words, `%XX` stands for a
  /// byte, and `%` alone for an empty word.
  package static func words(of line: [UInt8]) -> [[UInt8]]? { words(of: line[...]) }

  package static func words(of line: ArraySlice<UInt8>) -> [[UInt8]]? {
    line.withUnsafeBufferPointer { line in
      var (words, start): ([[UInt8]], Int) = ([], 0)
      words.reserveCapacity(4)
      for end in 0...line.count where end == line.count || line[end] == UInt8(ascii: " ") {
        defer { start = end + 1 }
        guard start < end else { continue }
        guard let word = unescaped(UnsafeBufferPointer(rebasing: line[start..<end])) else { return nil }
        words.append(word)
      }
      return words
    }
  }

  private static func unescaped(_ word: UnsafeBufferPointer<UInt8>) -> [UInt8]? {
    if word.allSatisfy({ $0 > 0x20 && $0 != 0x7f && $0 != UInt8(ascii: "%") }) { return Array(word) }
    if word.elementsEqual([UInt8(ascii: "%")]) { return [] }
    var (bytes, rest): ([UInt8], Slice<UnsafeBufferPointer<UInt8>>) = ([], word[...])
    while let byte = rest.popFirst() {
      guard byte == UInt8(ascii: "%") else {
        guard byte >= 0x20, byte != 0x7f else { return nil }
        bytes.append(byte)
        continue
      }
      let digits: [UInt8] = rest.prefix(2).compactMap { Hexadecimal.value(of: $0) }
      guard digits.count == 2 else { return nil }
      bytes.append(digits[0] << 4 | digits[1])
      rest = rest.dropFirst(2)
    }
    return bytes
  }

  /// Returns the line of a request: its name and its arguments.
  package static func line(_ words: [String]) -> String { words.map { escaped($0) }.joined(separator: " ") }

  /// Escapes a word for a line.
  package static func escaped(_ word: String) -> String { escaped(Array(word.utf8)) }

  /// Escapes bytes for a line. Every line is UTF-8, so other bytes are escaped too.
  package static func escaped(_ word: [UInt8]) -> String {
    guard !word.isEmpty else { return "%" }
    let isText = String(validating: word, as: UTF8.self) != nil
    var line: [UInt8] = []
    for byte in word {
      if byte <= 0x20 || byte == 0x7f || byte == UInt8(ascii: "%") || (byte >= 0x80 && !isText) {
        line += [UInt8(ascii: "%"), Hexadecimal.digit(byte >> 4), Hexadecimal.digit(byte)]
      } else {
        line.append(byte)
      }
    }
    return String(decoding: line, as: UTF8.self)
  }
}
