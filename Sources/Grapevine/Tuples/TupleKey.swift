// The names of tuples: any bytes, though mostly text.

import GrapevineCore

/// The key of a tuple: up to 255 bytes, usually text such as `service/web`.
///
/// Keys are compared and sorted by their bytes. Text is encoded as UTF-8, without Unicode normalisation.
public struct TupleKey: Hashable, Comparable, Sendable, ExpressibleByStringInterpolation,
  CustomStringConvertible
{
  /// The bytes.
  public var bytes: [UInt8]

  /// Creates a key from bytes. The length is checked only when you use the key.
  public init(_ bytes: [UInt8]) { self.bytes = bytes }

  /// Creates a key of the UTF-8 bytes of `text`.
  public init(_ text: some StringProtocol) { bytes = Array(text.utf8) }

  /// Creates a key of the UTF-8 bytes of the literal.
  public init(stringLiteral text: String) { self.init(text) }

  /// The key as text; nil when it is not UTF-8 or has control characters.
  public var text: String? {
    // Control characters of two bytes (U+0080 to U+009F) are as unwelcome on a terminal as those of one.
    guard let text = String(validating: bytes, as: UTF8.self),
      !text.unicodeScalars.contains(where: { $0.properties.generalCategory == .control })
    else { return nil }
    return text
  }

  /// The text, or else `0x` and the bytes in hexadecimal.
  public var description: String { text ?? "0x" + Hexadecimal.text(bytes) }

  /// Whether the key begins with the bytes of `prefix`.
  public func hasPrefix(_ prefix: TupleKey) -> Bool { bytes.starts(with: prefix.bytes) }

  /// Compares by bytes; a key sorts before the keys that it is a prefix of.
  public static func < (left: TupleKey, right: TupleKey) -> Bool {
    left.bytes.lexicographicallyPrecedes(right.bytes)
  }
}
