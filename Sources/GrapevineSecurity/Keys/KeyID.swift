// The names of keys.

import GrapevineCore

/// The name of a cluster key: 32 bits derived from the key, so that one name cannot mean two keys by mistake.
///
/// The first four bytes of a keyed BLAKE2b hash. They reveal nothing about the key.
public struct KeyID: Hashable, Sendable, BitwiseCopyable, CustomStringConvertible {
  /// The 32 bits.
  public let value: UInt32

  /// Creates a name.
  public init(_ value: UInt32) { self.value = value }

  /// Parses eight hexadecimal digits; returns nil for anything else.
  public init?(_ text: String) {
    guard let bytes = Hexadecimal.bytes(text), bytes.count == 4 else { return nil }
    value = bytes.reduce(0) { $0 << 8 | UInt32($1) }
  }

  /// Eight hexadecimal digits.
  public var description: String {
    let digits = String(value, radix: 16)
    return String(repeating: "0", count: 8 - digits.count) + digits
  }

  /// The part of the name that frames carry: its first byte.
  var hint: UInt8 { UInt8(truncatingIfNeeded: value >> 24) }
}
