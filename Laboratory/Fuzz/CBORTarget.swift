// To be fuzzed: the decoder of typed messages. What it accepts must survive being encoded and decoded again.

import Grapevine

/// Any document whose maps have text keys.
private enum Document: Codable, Equatable {
  case null
  case flag(Bool)
  case integer(Int128)
  case number(UInt64)
  case text(String)
  case list([Document])
  case map([[UInt8]: Document])

  private struct Key: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
  }

  init(from decoder: any Decoder) throws {
    let single: any SingleValueDecodingContainer = try decoder.singleValueContainer()
    if let map = try? decoder.container(keyedBy: Key.self) {
      let pairs: [([UInt8], Document)] = try map.allKeys.map {
        (Array($0.stringValue.utf8), try map.decode(Document.self, forKey: $0))
      }
      self = .map(Dictionary(uniqueKeysWithValues: pairs))
    } else if (try? decoder.unkeyedContainer()) != nil {
      self = .list(try [Document](from: decoder))
    } else if single.decodeNil() {
      self = .null
    } else {
      self =
        try (try? .integer(single.decode(Int128.self))) ?? (try? .text(single.decode(String.self)))
        ?? (try? .flag(single.decode(Bool.self))) ?? (try? .number(single.decode(Double.self).bitPattern))
        ?? .text(String(decoding: single.decode([UInt8].self), as: UTF8.self))
    }
  }

  func encode(to encoder: any Encoder) throws {
    switch self {
    case .null: try Int?.none.encode(to: encoder)
    case .flag(let value): try value.encode(to: encoder)
    case .integer(let value): try value.encode(to: encoder)
    case .number(let bits): try Double(bitPattern: bits).encode(to: encoder)
    case .text(let value): try value.encode(to: encoder)
    case .list(let values): try values.encode(to: encoder)
    case .map(let pairs):
      var map: KeyedEncodingContainer<Key> = encoder.container(keyedBy: Key.self)
      for (key, value) in pairs {
        try map.encode(value, forKey: Key(stringValue: String(decoding: key, as: UTF8.self)))
      }
    }
  }
}

/// The decoder and the encoder, which have no state.
final class CBORTarget: FuzzTarget {
  init(number: Int) {}

  var isWorn: Bool { false }

  func take(_ input: UnsafeRawBufferPointer) {
    guard let document = try? BinaryCoding.decode(Document.self, from: input) else { return }
    precondition(
      (try? BinaryCoding.decode(Document.self, from: BinaryCoding.encode(document))) == document,
      "a value has changed")
  }
}
