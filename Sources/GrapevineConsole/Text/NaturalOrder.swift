// The order of names that hold numbers.

/// Compares names as people count: node-2 sorts before node-10.
package enum NaturalOrder {
  /// Whether `left` sorts before `right`. Digits in a row are compared as a number, the rest byte by byte.
  package static func isBefore(_ left: String, _ right: String) -> Bool {
    var (one, other) = (Array(left.utf8)[...], Array(right.utf8)[...])
    while let first = one.first, let second = other.first {
      if isDigit(first), isDigit(second) {
        let (number, another) = (takeNumber(&one), takeNumber(&other))
        if number.count != another.count { return number.count < another.count }
        if number != another { return number.lexicographicallyPrecedes(another) }
      } else if first != second {
        return first < second
      } else {
        (one, other) = (one.dropFirst(), other.dropFirst())
      }
    }
    // node-02 and node-2 have the same number, but are different names.
    return one.isEmpty && other.isEmpty ? left < right : one.isEmpty
  }

  private static func isDigit(_ byte: UInt8) -> Bool {
    (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
  }

  /// Removes the digits at the start; returns them without leading zeros.
  private static func takeNumber(_ text: inout ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    let digits = text.prefix(while: isDigit)
    text = text.dropFirst(digits.count)
    return digits.drop { $0 == UInt8(ascii: "0") }
  }
}
