// Decoding of a terminal's input into keys.
//
// Source: xterm's ctlseqs, "PC-Style Function Keys": ESC [ or ESC O, then parameters, then a letter or ~.

/// A key press.
enum TopKey: Equatable {
  case character(Character)
  case up, down, pageUp, pageDown, home, end
  case enter, escape, backspace
}

/// Decodes bytes into keys.
struct TopKeys {
  private static let escape: UInt8 = 0x1b
  private var pending: [UInt8] = []

  /// Returns the keys in the bytes. An incomplete sequence is kept until more bytes arrive.
  mutating func take(_ bytes: some Sequence<UInt8>) -> [TopKey] {
    pending += bytes
    var keys: [TopKey] = []
    while let (key, length) = next() {
      pending.removeFirst(length)
      if let key { keys.append(key) }
    }
    return keys
  }

  /// Ends an incomplete sequence after a pause. Other keys begin with the byte of the escape key, so only a
  /// pause distinguishes them.
  mutating func settle() -> [TopKey] {
    defer { pending = [] }
    return pending == [Self.escape] ? [.escape] : []
  }

  /// Returns the first key and its length in bytes. The key is nil if it is unused here; the result is nil if bytes are
  /// missing.
  private func next() -> (key: TopKey?, length: Int)? {
    guard let first = pending.first else { return nil }
    switch first {
    case Self.escape: return sequence()
    case 0x0a, 0x0d: return (.enter, 1)
    case 0x08, 0x7f: return (.backspace, 1)
    case ..<0x20: return (nil, 1)
    case ..<0x80: return (.character(Character(Unicode.Scalar(first))), 1)
    default: return character(first)
    }
  }

  /// Decodes a character of several bytes. The first byte encodes the length (RFC 3629, section 3).
  private func character(_ first: UInt8) -> (key: TopKey?, length: Int)? {
    let length = (~first).leadingZeroBitCount
    guard (2...4).contains(length) else { return (nil, 1) }
    guard pending.count >= length else { return nil }
    let text = String(validating: pending.prefix(length), as: UTF8.self)
    return (text?.first.map { .character($0) }, text == nil ? 1 : length)
  }

  private func sequence() -> (key: TopKey?, length: Int)? {
    guard pending.count > 1 else { return nil }
    guard pending[1] == UInt8(ascii: "[") || pending[1] == UInt8(ascii: "O") else { return (.escape, 1) }
    // The final byte is from @ to ~ (ECMA-48, 5.4).
    guard let end = pending.indices.dropFirst(2).first(where: { (0x40...0x7e).contains(pending[$0]) }) else {
      return nil
    }
    let number = String(decoding: pending[2..<end], as: UTF8.self)
    return (Self.key(Character(Unicode.Scalar(pending[end])), number), end + 1)
  }

  private static func key(_ letter: Character, _ number: String) -> TopKey? {
    switch (letter, number) {
    case ("A", _): .up
    case ("B", _): .down
    case ("H", _), ("~", "1"), ("~", "7"): .home
    case ("F", _), ("~", "4"), ("~", "8"): .end
    case ("~", "5"): .pageUp
    case ("~", "6"): .pageDown
    default: nil
    }
  }
}
