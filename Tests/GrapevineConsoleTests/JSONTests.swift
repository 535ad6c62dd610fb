// Reading and writing JSON.

import GrapevineCore
import Synchronization
import Testing

@testable import GrapevineConsole

@Suite("JSON: exact to read, safe to write")
struct JSONTests {
  func read(_ text: String) throws -> JSONValue { try JSONReader.read(Array(text.utf8)[...]) }

  @Test(arguments: 0..<4, [Array("😀é\u{85}".utf8), [0x80], [0xf0, 0x9f, 0x98, 0x80, 0x80, 0xe2, 0x82]])
  func `a long payload in pieces gives the same lines as in one`(shift: Int, pattern: [UInt8]) {
    let payload =
      [UInt8](repeating: 0x61, count: shift) + repeatElement(pattern, count: 70_000 / pattern.count).joined()
    let drained = Mutex<[UInt8]>([])
    let writers = [JSONWriter(), JSONWriter { bytes in drained.withLock { $0 += bytes } }].map { writer in
      var writer = writer
      payload.withUnsafeBytes { bytes in
        writer.object { $0.field("payload", payload: bytes) }
        writer.line("start ", payload: bytes)
      }
      return writer.bytes
    }
    let isSame = drained.withLock { $0 } + writers[1] == writers[0]
    #expect(isSame && writers[1].count < writers[0].count / 10)
  }

  @Test(arguments: ["\"us-east\"", "a\\", "east\r", "\u{0}\u{1b}\u{85}", "\":1,\"x", ""])
  func `a key that is not a literal is escaped`(key: String) throws {
    var writer = JSONWriter()
    writer.object { $0.field(.escaping(key), 1) }
    #expect(try JSONReader.read(writer.bytes[...]) == .object([key: .integer(1)]))
  }

  @Test(arguments: [0, 9, 10, -1, Int64.min, Int64.max])
  func `integers are written with all their digits`(number: Int64) {
    var writer = JSONWriter()
    writer.object {
      $0.field("a", number)
      $0.field("b", UInt64.max)
    }
    #expect(String(decoding: writer.bytes, as: UTF8.self) == "{\"a\":\(number),\"b\":\(UInt64.max)}\n")
  }

  @Test func `bytes are written as text only if they are UTF-8`() throws {
    for byte in UInt8.min...UInt8.max {
      let bytes = [UInt8](repeating: 0x61, count: 40) + [byte] + [UInt8](repeating: 0x61, count: 40)
      var writer = JSONWriter()
      var isText = false
      writer.object { isText = $0.field("text", ifText: bytes) }
      #expect(isText == (byte < 0x80))
      let fields = byte < 0x80 ? ["text": JSONValue.string(String(decoding: bytes, as: UTF8.self))] : [:]
      #expect(try JSONReader.read(writer.bytes[...]) == .object(fields))
    }
  }

  @Test("values of every kind are read")
  func values() throws {
    let text =
      #" {"a":[1,-2,2.5e-1,true,false,null,[]],"b":{"c":"\u00e9\ud83d\ude00\n\/"},"d":9223372036854775807} "#
    #expect(
      try read(text)
        == .object([
          "a": .array([.integer(1), .integer(-2), .real(0.25), .bool(true), .bool(false), .null, .array([])]),
          "b": .object(["c": .string("é😀\n/")]),
          "d": .integer(.max),
        ]))
  }

  @Test(
    "input that is not JSON is refused",
    arguments: [
      "", "{", "}", "{}x", "[1 2]", "{\"a\"}", "{a:1}", "01", "1.",
      ".5",
      "-", "+1", "1e", "1e999", "tru", "nul", "\"", "\"\\x\"", "\"\\u12g4\"", "\"\\ud800\"",
      "\"\\ud800\\u0041\"",
      "\"\\udc00\"", "\"\u{1}\"", "'a'", "NaN",
    ])
  func refusals(text: String) {
    #expect(throws: JSONError.self) { try read(text) }
  }

  @Test("nesting has a limit and does not end the process")
  func depth() {
    #expect(throws: JSONError.self) { try read(String(repeating: "[", count: 1_000_000)) }
    let nested: String = String(repeating: "[", count: 500) + String(repeating: "]", count: 500)
    #expect(throws: JSONError.self) { try read(nested) }
  }

  @Test("bytes that are not UTF-8 are refused")
  func encoding() {
    #expect(throws: JSONError.self) { try JSONReader.read([0x22, 0xff, 0x22]) }
  }

  @Test("a damaged object never ends the process")
  func damaged() {
    var generator = Generator(seed: 1)
    let good = Array(#"{"event":"delivery","payload":"\u00e9\\","at":12,"x":[1.5e3,{"y":null}]}"#.utf8)
    var taken = 0
    for _ in 0..<20_000 {
      var bytes = good
      for _ in 0...generator.below(3) {
        bytes[generator.below(bytes.count)] = UInt8(truncatingIfNeeded: generator.next())
      }
      if generator.chance(0.2) { bytes.removeLast(generator.below(bytes.count)) }
      if (try? JSONReader.read(bytes[...])) != nil { taken += 1 }
    }
    #expect((100..<20_000).contains(taken))
  }

  @Test(
    "any payload makes one line that can be read back",
    arguments: [
      Array("plain".utf8), [], Array("quote \" slash \\ \n\t\r \u{1} \u{7f} é😀".utf8), [0xff, 0x00, 0x61],
      Array(0...255),
    ])
  func payloads(payload: [UInt8]) throws {
    var writer = JSONWriter()
    writer.object { object in
      object.field("event", "delivery")
      payload.withUnsafeBytes { object.field("payload", payload: $0) }
      object.field("inner") { $0.field("n", 1) }
      object.field("ratio", 0.1)
      object.field("none", nil as Double?)
    }
    #expect(writer.bytes.firstIndex(of: 0x0a) == writer.bytes.count - 1)
    let value = try JSONReader.read(writer.bytes[...])
    #expect(value["payload"] == .string(String(decoding: payload, as: UTF8.self)))
    #expect((value["bytes"] != nil) == (String(validating: payload, as: UTF8.self) == nil))
    #expect(value["inner"]?["n"] == .integer(1))
    #expect(value["ratio"] == .real(0.1))
    #expect(value["none"] == .null)
  }
}
