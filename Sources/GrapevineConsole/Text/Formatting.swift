// Numbers and tables for people.

import GrapevineCore

/// Numbers with a fixed count of decimals.
package enum Fixed {
  /// Formats a number with `decimals` decimals; a dash for infinity and NaN.
  package static func text(_ number: Double, decimals: Int) -> String {
    guard number.isFinite, abs(number) < 1e15 else { return "-" }
    let scale = (0..<decimals).reduce(1) { scale, _ in scale * 10 }
    let scaled = Int((abs(number) * Double(scale)).rounded())
    let sign = number < 0 && scaled > 0 ? "-" : ""
    guard decimals > 0 else { return "\(sign)\(scaled)" }
    let digits = String(scaled % scale)
    return "\(sign)\(scaled / scale)." + String(repeating: "0", count: decimals - digits.count) + digits
  }

  /// Formats a number as briefly as possible: whole numbers have no point.
  package static func short(_ number: Double) -> String {
    number == number.rounded() && abs(number) < 1e15 ? "\(Int(number))" : "\(number)"
  }
}

/// Pads a text with trailing spaces to `width` cells of a terminal.
package func padded(_ text: String, _ width: Int) -> String {
  text + String(repeating: " ", count: max(0, width - text.cells))
}

/// Returns at most 80 characters of a text in quotes. Control characters become question marks, and an
/// argument's bytes that are not UTF-8 become `\xNN`.
package func quoted(_ text: String) -> String {
  var shown = "\""
  for scalar in text.unicodeScalars.prefix(80) {
    if RawText.isRaw(scalar) {
      shown += "\\x" + String(scalar.value & 0xff, radix: 16)
    } else {
      shown.unicodeScalars.append(scalar.isControl ? "?" : scalar)
    }
  }
  return shown + (text.unicodeScalars.count > 80 ? "…\"" : "\"")
}

/// Text for terminals.
package enum Terminal {
  /// Escapes as `\xNN` everything that a terminal may interpret as a command.
  package static func printable(_ text: String) -> String { text.printable }
}

/// Formats rows of a name and a value, aligned.
package func table(_ rows: [(name: String, value: String)]) -> String {
  let width = (rows.map(\.name.cells).max() ?? 0) + 2
  return rows.map { "  " + padded($0.name, width) + $0.value + "\n" }.joined()
}

/// Returns the median: the middle number, or the mean of the two in the middle; nil for an empty list.
package func median(_ numbers: [Double]) -> Double? {
  let sorted = numbers.sorted()
  guard !sorted.isEmpty else { return nil }
  let middle = sorted.count / 2
  return sorted.count % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2
}
