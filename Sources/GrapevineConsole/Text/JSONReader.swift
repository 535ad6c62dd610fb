// Reading JSON.

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// A JSON value.
package enum JSONValue: Equatable, Sendable {
  case null
  case bool(Bool)
  /// A whole number that fits, also if it is written as `1.0` or `1e2`.
  case integer(Int64)
  case real(Double)
  case string(String)
  case array([JSONValue])
  case object([String: JSONValue])

  /// The field of an object; nil when there is none, or this is no object.
  package subscript(_ name: String) -> JSONValue? {
    guard case .object(let fields) = self else { return nil }
    return fields[name]
  }

  /// The truth value; nil for other values.
  package var truth: Bool? {
    guard case .bool(let truth) = self else { return nil }
    return truth
  }

  /// The text of a string.
  package var text: String? {
    guard case .string(let text) = self else { return nil }
    return text
  }

  /// The value of a number that is whole and not negative.
  package var count: UInt64? {
    guard case .integer(let number) = self else { return nil }
    return UInt64(exactly: number)
  }

  /// The value of any number.
  package var number: Double? {
    switch self {
    case .integer(let number): Double(number)
    case .real(let number): number
    default: nil
    }
  }
}

extension JSONValue: Decodable {
  /// The deepest nesting. It protects the stacks of threads from what a peer sends.
  private static let depthLimit: Int = 32

  package init(from decoder: any Decoder) throws {
    let value: any SingleValueDecodingContainer = try decoder.singleValueContainer()
    // Each failed attempt costs time, so the common types come first.
    if value.decodeNil() {
      self = .null
    } else if let text = try? value.decode(String.self) {
      self = .string(text)
    } else if let number = try? value.decode(Int64.self) {
      self = .integer(number)
    } else if let truth = try? value.decode(Bool.self) {
      self = .bool(truth)
    } else if let number = try? value.decode(Double.self) {
      self = .real(number)
    } else if decoder.codingPath.count >= Self.depthLimit {
      throw JSONError()
    } else if let fields = try? value.decode([String: JSONValue].self) {
      self = .object(fields)
    } else {
      self = .array(try value.decode([JSONValue].self))
    }
  }
}

/// Bytes are not the JSON that was expected.
package struct JSONError: Error, CustomStringConvertible {
  package var description: String { "not JSON" }
}

/// Reads JSON from bytes.
package enum JSONReader {
  /// Reads one value. A type that names its fields is about three times as fast as `JSONValue`.
  package static func read<Value: Decodable>(_ bytes: ArraySlice<UInt8>, as type: Value.Type)
    throws(JSONError) -> Value
  {
    do { return try JSONDecoder().decode(type, from: Data(bytes)) } catch { throw JSONError() }
  }

  /// Reads one value of any shape.
  package static func read(_ bytes: ArraySlice<UInt8>) throws(JSONError) -> JSONValue {
    try read(bytes, as: JSONValue.self)
  }
}
