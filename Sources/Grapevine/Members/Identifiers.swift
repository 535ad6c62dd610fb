// Identifiers in messages, sets and lists of an application.
//
// They are not in the core, whose files libpittacus compiles as Embedded Swift, which has no `Codable`.

import GrapevineCore
import GrapevineTransport

extension MemberID: Codable {
  /// Decodes the sixteen hexadecimal digits of `description`.
  public init(from decoder: any Decoder) throws { self.init(try decodeDigits(from: decoder)) }

  /// Encodes `description`, so that JSON readers with 53-bit numbers keep every bit.
  public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}

extension StableID: Codable {
  /// Decodes the sixteen hexadecimal digits of `description`.
  public init(from decoder: any Decoder) throws { self.init(try decodeDigits(from: decoder)) }

  /// Encodes `description`, so that JSON readers with 53-bit numbers keep every bit.
  public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}

extension Endpoint: Codable {
  /// Decodes a numeric address, such as `10.0.0.4:7946`.
  public init(from decoder: any Decoder) throws {
    let text = try String(from: decoder)
    do { try self.init(text) } catch { throw corrupted(error.description, in: decoder) }
  }

  /// Encodes `text`.
  public func encode(to encoder: any Encoder) throws { try text.encode(to: encoder) }
}

extension Member: Hashable, Identifiable {
  /// Hashes the ids of the member and of its process instance.
  public func hash(into hasher: inout Hasher) {
    hasher.combine(id)
    hasher.combine(run)
  }
}

private func decodeDigits(from decoder: any Decoder) throws -> UInt64 {
  let text = try String(from: decoder)
  guard text.utf8.count == 16, text.allSatisfy(\.isHexDigit), let value = UInt64(text, radix: 16), value != 0
  else {
    throw corrupted("an id has 16 hexadecimal digits, not all 0", in: decoder)
  }
  return value
}

private func corrupted(_ cause: String, in decoder: any Decoder) -> DecodingError {
  .dataCorrupted(.init(codingPath: decoder.codingPath, debugDescription: cause))
}
