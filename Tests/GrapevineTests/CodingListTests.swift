// The loops for `Data` and arrays of numbers agree with `Codable`.

import Foundation
import Grapevine
import Testing

struct CodingListTests {
  /// Takes the way of the conformance.
  struct Plain<Value: Codable>: Codable {
    var value: Value
    init(_ value: Value) { self.value = value }
    init(from decoder: any Decoder) throws { value = try Value(from: decoder) }
    func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
  }

  /// Compares the bytes of a value, and the results for these bytes when they are cut or changed.
  private func compare<Value: Codable & Equatable>(_ value: Value) throws {
    let bytes = try BinaryCoding.encode(["a": value, "b": value])
    #expect(try bytes == BinaryCoding.encode(["a": Plain(value), "b": Plain(value)]))
    #expect(try BinaryCoding.decode([String: Value].self, from: bytes)["b"] == value)
    let single = try BinaryCoding.encode(value)
    for index in single.indices.dropFirst() {
      #expect((try? BinaryCoding.decode(Value.self, from: single[..<index])) == nil)
      for byte: UInt8 in [0, 24, 25, 0x20, 0x38, 0xc2, 0xf6, 0xf9] {
        var changed = single
        changed[index] = byte
        let quick = try? BinaryCoding.encode(BinaryCoding.decode(Value.self, from: changed))
        let plain = try? BinaryCoding.encode(BinaryCoding.decode(Plain<Value>.self, from: changed))
        #expect(quick == plain, "\(changed)")
      }
    }
  }

  @Test func `arrays of integers of each width keep their bytes and their errors`() throws {
    func check<Number: FixedWidthInteger & Codable>(_: Number.Type) throws {
      try compare([Number]())
      try compare([0, 23, 24, Number.max, Number.min, Number.max / 3])
    }
    let types: [any (FixedWidthInteger & Codable).Type] = [
      Int.self, Int8.self, Int16.self, Int32.self, Int64.self, UInt.self, UInt16.self, UInt32.self,
      UInt64.self,
    ]
    for type in types { try check(type) }
  }

  @Test func `floating-point numbers and Data keep their bytes and their errors`() throws {
    try compare([0, -1.5, 1e30] as [Float])
    try compare([0, -1.5, 1e200] as [Double])
    for data in [Data(), Data(0...30), Data([1, 255, 24]).dropFirst()] { try compare(data) }
    #expect(try BinaryCoding.decode([Float].self, from: BinaryCoding.encode([1, -2])) == [1, -2])
  }
}
