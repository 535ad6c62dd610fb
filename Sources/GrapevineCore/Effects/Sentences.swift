// Parts of the sentences that nodes and agents write for people.

/// Returns a count with its noun, such as "1 tuple" and "2 tuples".
package func counted(_ count: some BinaryInteger, _ thing: String) -> String {
  "\(count) \(thing)\(count == 1 ? "" : "s")"
}

extension String {
  /// The text with `\xNN` in place of everything that a terminal may interpret as a command.
  package var printable: String {
    guard unicodeScalars.contains(where: { $0.isControl && $0 != "\t" }) else { return self }
    var shown = ""
    for scalar in unicodeScalars {
      if scalar.isControl && scalar != "\t" {
        let digits = String(scalar.value, radix: 16)
        shown += "\\x" + (digits.count < 2 ? "0" : "") + digits
      } else {
        shown.unicodeScalars.append(scalar)
      }
    }
    return shown
  }
}

extension Unicode.Scalar {
  /// Whether a terminal may interpret it as a command, or reverse the text after it (UAX #9: U+202A to
  /// U+202E, U+2066 to U+2069).
  package var isControl: Bool {
    value < 0x20 || (0x7f...0x9f).contains(value) || (0x202a...0x202e).contains(value)
      || (0x2066...0x2069).contains(value)
  }
}
