// Commands as people type them into telnet or nc.

/// Splits a line as `sdssplitargs` of Redis does: at white space, except within quotes.
enum InlineCommand {
  private static let (double, single, backslash): (UInt8, UInt8, UInt8) = (0x22, 0x27, 0x5c)

  /// Removes the quotes and escapes of a line in place, and returns the ranges of its words; nil for unbalanced quotes.
  static func split(_ line: inout ArraySlice<UInt8>) -> [Range<Int>]? {
    var (words, index): ([Range<Int>], Int) = ([], line.startIndex)
    while index < line.endIndex {
      guard !isSpace(line[index]) else {
        index += 1
        continue
      }
      guard let word = word(in: &line, at: &index) else { return nil }
      words.append(word)
    }
    return words
  }

  private static func word(in line: inout ArraySlice<UInt8>, at index: inout Int) -> Range<Int>? {
    var (word, quote): (Range<Int>, UInt8?) = (index..<index, nil)
    while index < line.endIndex, quote != nil || !isSpace(line[index]) {
      var byte: UInt8 = line[index]
      index += 1
      if byte == quote { return index == line.endIndex || isSpace(line[index]) ? word : nil }
      if quote == nil, byte == double || byte == single {
        quote = byte
        continue
      }
      if let quote, byte == backslash { byte = escaped(in: line, at: &index, quote: quote) }
      line[word.upperBound] = byte
      word = word.lowerBound..<word.upperBound + 1
    }
    return quote == nil ? word : nil
  }

  /// Reads what follows a backslash.
  private static func escaped(in line: ArraySlice<UInt8>, at index: inout Int, quote: UInt8) -> UInt8 {
    guard index < line.endIndex, quote == double || line[index] == single else { return backslash }
    let letter: UInt8 = line[index]
    index += 1
    let digits: [Int] = line[index...].prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
    if letter == UInt8(ascii: "x"), digits.count == 2 {
      index += 2
      return UInt8(digits[0] * 16 + digits[1])
    }
    return switch Unicode.Scalar(letter) {
    case "n": 10
    case "r": 13
    case "t": 9
    case "b": 8
    case "a": 7
    default: letter
    }
  }

  private static func isSpace(_ byte: UInt8) -> Bool { byte == 32 || (9...13).contains(byte) }
}
