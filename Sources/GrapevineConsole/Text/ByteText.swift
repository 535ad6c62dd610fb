// Numbers of bytes as people write them: 500KB, 4MiB, and plain numbers.

/// Reading and writing numbers of bytes.
package enum ByteText {
  /// KB is 1,000 bytes and KiB is 1,024 (IEC 80000-13).
  private static let units: [(name: String, bytes: Int)] = [
    ("B", 1), ("KB", 1_000), ("MB", 1_000_000), ("GB", 1_000_000_000), ("KiB", 1 << 10), ("MiB", 1 << 20),
    ("GiB", 1 << 30),
  ]

  /// Parses bytes a second, with or without `/s`; returns nil for other texts, including those with a small
  /// b, which means bits.
  package static func rate(_ text: String) -> Int? {
    let amount = text.hasSuffix("/s") ? String(text.dropLast(2)) : text
    return amount.hasSuffix("b") ? nil : bytes(amount)
  }

  /// Parses a size, whose unit may lack the B as in 128Mi, 128M and 128m; returns nil for other texts.
  ///
  /// M is a million bytes for Kubernetes ("Resource units"), and 2^20 for systemd (systemd.resource-control(5)) and Docker
  /// ("Resource constraints"). Here it is the lesser, which fits into the limits of all three.
  package static func size(_ text: String) -> Int? {
    guard let last = text.last, last.isLetter, last != "b" else { return nil }
    return bytes(last == "B" ? text : text + "B")
  }

  /// Parses a number of bytes; returns nil for other texts.
  package static func bytes(_ text: String) -> Int? {
    let digits = text.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
    let unit = text.dropFirst(digits.count).lowercased()
    guard let number = Double(digits), number.isFinite,
      let factor = unit.isEmpty ? 1 : units.first(where: { $0.name.lowercased() == unit })?.bytes
    else { return nil }
    let bytes = (number * Double(factor)).rounded()
    return bytes < 1e15 ? Int(bytes) : nil
  }

  /// Formats a number with the greatest unit that divides it, preferring decimal units.
  package static func text(_ bytes: Int) -> String {
    for unit in units[1...3].reversed() + units[4...].reversed() where bytes > 0 && bytes % unit.bytes == 0 {
      return "\(bytes / unit.bytes)\(unit.name)"
    }
    return "\(bytes)B"
  }
}
