// Mangled names from other members, split into identifiers and the characters between them.
//
// Source: "Identifiers" and "Substitutions" in docs/ABI/Mangling.rst of the Swift project.

/// A mangled name of a type or a function.
struct MangledName {
  enum Token: Equatable {
    /// An identifier with its words written out. One in Punycode keeps its prefix.
    case identifier([UInt8])
    /// References to earlier parts, by their numbers.
    case references([Int], text: [UInt8])
    /// Types of the standard library, such as `Si`, and how many times.
    case standard(count: Int, text: [UInt8])
    case other(UInt8)
  }

  private(set) var tokens: [Token] = []
  private var rest: ArraySlice<UInt8>
  private var words: [ArraySlice<UInt8>] = []

  /// The longest identifier, and the greatest number. Chosen here: far above those of programs.
  private static var limit: Int { 256 }

  /// Splits a name; nil when it is malformed.
  init?(_ name: String) {
    rest = Array(name.utf8)[...]
    guard rest.allSatisfy({ $0.isLetter || $0.isDigit || $0 == "_" || $0 == "$" }) else { return nil }
    while let first = rest.first {
      guard
        let token = first == "A"
          ? references() : first == "S" ? standard() : first.isDigit ? identifier() : other()
      else { return nil }
      tokens.append(token)
    }
  }

  /// The name that the same declaration has on the other system: `Data` and its kin are in the module `Foundation` on Darwin, and
  /// in `FoundationEssentials` on Linux. Nil when it has neither.
  var forOtherFoundation: String? {
    let modules: [Token] = ["Foundation", "FoundationEssentials"].map { .identifier(Array($0.utf8)) }
    guard tokens.contains(where: modules.contains) else { return nil }
    var (text, words): ([UInt8], [ArraySlice<UInt8>]) = ([], [])
    for token in tokens {
      switch modules.firstIndex(of: token).map({ modules[1 - $0] }) ?? token {
      case .identifier(let name): text += name.first == "0" ? name : Self.abbreviate(name, &words)
      case .references(_, let bytes), .standard(_, let bytes): text += bytes
      case .other(let byte): text.append(byte)
      }
    }
    return String(decoding: text, as: UTF8.self)
  }
}

// Reading.
extension MangledName {
  private mutating func other() -> Token? {
    guard let byte = rest.popFirst() else { return nil }
    // These take an index, which ends with an underscore.
    let digits: ArraySlice<UInt8> = rest.prefix(while: \.isDigit)
    if "qrLd".utf8.contains(byte), digits.count == 1, rest.dropFirst().first == "_" {
      tokens.append(.other(byte))
      return rest.popFirst().map(Token.other)
    }
    return .other(byte)
  }

  private mutating func number() -> Int? {
    let digits: ArraySlice<UInt8> = rest.prefix(while: \.isDigit)
    rest = rest.dropFirst(digits.count)
    return Int(String(decoding: digits, as: UTF8.self)).flatMap { $0 <= Self.limit ? $0 : nil }
  }

  private mutating func literal() -> ArraySlice<UInt8>? {
    guard rest.first != "0", let length = number(), length <= rest.count else { return nil }
    defer { rest = rest.dropFirst(length) }
    return rest.prefix(length)
  }

  private mutating func references() -> Token? {
    var (indices, start): ([Int], ArraySlice<UInt8>) = ([], rest)
    rest = rest.dropFirst()
    while indices.count <= Self.limit {
      let hasNumber: Bool = rest.first?.isDigit == true
      guard let count = hasNumber ? number() : 1, let letter = rest.popFirst(),
        letter.isLetter || letter == "_"
      else { break }
      indices +=
        letter == "_"
        ? [hasNumber ? count + 27 : 26] : Array(repeating: letter.position, count: max(1, count))
      guard !letter.isLowercase else { continue }
      start = start[..<rest.startIndex]
      return .references(indices, text: Array(start))
    }
    return nil
  }

  private mutating func standard() -> Token? {
    let start: ArraySlice<UInt8> = rest
    rest = rest.dropFirst()
    guard let count = rest.first?.isDigit == true ? number() : 1 else { return nil }
    if rest.first == "c" { rest = rest.dropFirst() }
    guard rest.popFirst()?.isLetter == true else { return nil }
    return .standard(count: max(1, count), text: Array(start[..<rest.startIndex]))
  }

  private mutating func identifier() -> Token? {
    if rest.starts(with: "00".utf8) {
      let start: ArraySlice<UInt8> = rest
      rest = rest.dropFirst(2)
      guard rest.first != "0", let length = number() else { return nil }
      if rest.first == "_" { rest = rest.dropFirst() }
      guard length <= rest.count else { return nil }
      rest = rest.dropFirst(length)
      return .identifier(Array(start[..<rest.startIndex]))
    }
    var (name, hasWords): ([UInt8], Bool) = ([], rest.first == "0")
    if hasWords { rest = rest.dropFirst() }
    repeat {
      while hasWords, let letter = rest.first, letter.isLetter {
        guard letter.position < words.count, name.count <= Self.limit else { return nil }
        (name, hasWords, rest) = (name + words[letter.position], letter.isLowercase, rest.dropFirst())
      }
      if rest.first == "0" {
        rest = rest.dropFirst()
        break
      }
      guard let piece = literal() else { return nil }
      name += piece
      words = Array((words + Self.words(of: piece)).prefix(26))
    } while hasWords
    return name.isEmpty ? nil : .identifier(name)
  }

  /// Returns the words of two or more characters. A word begins with no digit, and ends before `_` or a new capital.
  private static func words(of name: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
    var (found, start): ([ArraySlice<UInt8>], Int?) = ([], nil)
    for index in name.startIndex...name.endIndex {
      let byte: UInt8 = index < name.endIndex ? name[index] : UInt8(ascii: "_")
      if let first = start, byte == "_" || byte.isUppercase && !name[index - 1].isUppercase {
        if index - first >= 2 { found.append(name[first..<index]) }
        start = nil
      }
      if start == nil, !byte.isDigit, byte != "_" { start = index }
    }
    return found
  }
}

// Writing.
extension MangledName {
  /// Writes an identifier as the compiler does: each word that has occurred before becomes a letter.
  private static func abbreviate(_ name: [UInt8], _ words: inout [ArraySlice<UInt8>]) -> [UInt8] {
    func literal(_ piece: ArraySlice<UInt8>) -> [UInt8] {
      piece.isEmpty ? [] : Array("\(piece.count)".utf8) + Array(piece)
    }
    var known: [(word: ArraySlice<UInt8>, position: UInt8)] = []
    for word in Self.words(of: name[...]) {
      if let position = words.firstIndex(of: word) {
        known.append((word, UInt8(position)))
      } else if words.count < 26 {
        words.append(word)
      }
    }
    guard !known.isEmpty else { return literal(name[...]) }
    var (text, done): ([UInt8], Int) = ([UInt8(ascii: "0")], 0)
    for (index, (word, position)) in known.enumerated() {
      text +=
        literal(name[done..<word.startIndex]) + [UInt8(ascii: index + 1 < known.count ? "a" : "A") + position]
      done = word.endIndex
    }
    return text + (done < name.count ? literal(name[done...]) : [UInt8(ascii: "0")])
  }
}

extension UInt8 {
  fileprivate var isDigit: Bool { 0x30...0x39 ~= self }
  fileprivate var isUppercase: Bool { 0x41...0x5a ~= self }
  fileprivate var isLowercase: Bool { 0x61...0x7a ~= self }
  fileprivate var isLetter: Bool { isUppercase || isLowercase }
  /// The position of a letter in the alphabet, from 0.
  fileprivate var position: Int { Int(self & 0x1f) - 1 }
}

private func == (byte: UInt8?, character: Unicode.Scalar) -> Bool { byte.map(UInt32.init) == character.value }
private func != (byte: UInt8?, character: Unicode.Scalar) -> Bool { !(byte == character) }
