// Lengths of time as people write them: 30s, 1.5h, and plain numbers of seconds.

/// Reading and writing lengths of time.
package enum TimeText {
  /// Examples of a length of time, for error messages.
  package static let allowed = "a time such as 500ms, 30s, 5m, 12h or 7d, at least 1ms"

  private static let units: [(name: String, seconds: Double)] = [
    ("ms", 0.001), ("s", 1), ("m", 60), ("min", 60), ("h", 3_600), ("d", 86_400),
  ]
  /// The longest time in seconds that is read: some 31,000 years.
  private static let limit = 1e12

  /// Parses a time in seconds; returns nil for other texts.
  package static func seconds(_ text: String) -> Double? {
    let digits = text.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
    let unit = text.dropFirst(digits.count)
    guard !unit.isEmpty, let factor = units.first(where: { $0.name == unit })?.seconds else {
      return Double(text).flatMap { (0...limit).contains($0) ? $0 : nil }
    }
    return Double(digits).flatMap { $0 * factor <= limit ? $0 * factor : nil }
  }

  /// Parses a time in whole milliseconds; returns nil for other texts, and for less than one.
  package static func milliseconds(_ text: String) -> UInt64? {
    guard let seconds = seconds(text) else { return nil }
    let milliseconds = (seconds * 1_000).rounded()
    return milliseconds >= 1 ? UInt64(milliseconds) : nil
  }

  /// Formats a time with the greatest unit that divides it.
  package static func text(_ seconds: Double) -> String {
    guard seconds > 0 else { return "0s" }
    for unit in units.reversed() where unit.name != "min" {
      let number = seconds / unit.seconds
      if number >= 1, number == number.rounded() { return Fixed.short(number) + unit.name }
    }
    return seconds < 1 ? Fixed.short(seconds * 1_000) + "ms" : Fixed.short(seconds) + "s"
  }
}

extension Duration {
  /// The milliseconds for a system call to wait, at least one.
  package var wholeMilliseconds: Int32 {
    Int32(clamping: max(1, components.seconds * 1_000 + components.attoseconds / 1_000_000_000_000_000))
  }
}
