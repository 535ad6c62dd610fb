// The tuples of presence, which the Python package reads and writes too; see Docs/presence.md.
//
// Names may be longer than a key, so the key holds only a hash of the room, and the value holds the names.
// Readers compare the room in the value, so rooms with the same hash stay separate.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Encodes and decodes the tuples of one room.
struct PresenceFormat: Sendable {
  /// The time in the latest key of this process, in microseconds since 1970.
  private static let latestTime: Mutex<UInt64> = Mutex(0)

  private let room: String
  /// The start of all keys of the room.
  let prefix: TupleKey

  init(room: String) {
    self.room = room
    // FNV-1a with 64 bits.
    let hash: UInt64 = room.utf8.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    prefix = TupleKey(Array("presence/".utf8) + Self.digits(hash) + [UInt8(ascii: "/")])
  }

  /// Returns the key for a new connection. It sorts after the keys of older connections.
  func makeKey() -> TupleKey {
    let time: UInt64 = Self.latestTime.withLock { latest in
      latest = max(latest + 1, WallClock.milliseconds() * 1_000)
      return latest
    }
    return TupleKey(prefix.bytes + Self.digits(time) + Self.digits(UInt64.random(in: .min ... .max)))
  }

  /// Returns the value of a connection: netstrings of the room, the user, and each key and value of the metadata.
  func encode(user: String, metadata: [String: String]) -> [UInt8] {
    var value: [UInt8] = []
    func append(_ text: String) {
      value += String(text.utf8.count).utf8
      value.append(UInt8(ascii: ":"))
      value += text.utf8
      value.append(UInt8(ascii: ","))
    }
    append(room)
    append(user)
    // Sorted, so that equal metadata has equal bytes and an update without a change is not reported.
    for entry in metadata.sorted(by: { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }) {
      append(entry.key)
      append(entry.value)
    }
    return value
  }

  /// Decodes a value. Returns nil if it is malformed or belongs to another room.
  func decode(_ value: [UInt8]) -> (user: String, metadata: [String: String])? {
    var fields: [String] = []
    var rest: ArraySlice<UInt8> = value[...]
    while !rest.isEmpty {
      guard let field = Self.takeNetstring(from: &rest) else { return nil }
      fields.append(field)
    }
    guard fields.count >= 2, fields.count.isMultiple(of: 2), fields[0].utf8.elementsEqual(room.utf8) else {
      return nil
    }
    var metadata: [String: String] = [:]
    for index in stride(from: 2, to: fields.count, by: 2) { metadata[fields[index]] = fields[index + 1] }
    return (fields[1], metadata)
  }

  private static func takeNetstring(from rest: inout ArraySlice<UInt8>) -> String? {
    let digits: ArraySlice<UInt8> = rest.prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
    guard (1...9).contains(digits.count) else { return nil }
    let length: Int = digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
    let start: Int = digits.endIndex + 1
    let end: Int = start + length
    guard end < rest.endIndex, rest[start - 1] == UInt8(ascii: ":"), rest[end] == UInt8(ascii: ",") else {
      return nil
    }
    defer { rest = rest[(end + 1)...] }
    return String(validating: rest[start..<end], as: UTF8.self)
  }

  /// Returns 16 hexadecimal digits in lower case.
  private static func digits(_ number: UInt64) -> [UInt8] {
    (0..<16).map { (place: UInt64) -> UInt8 in
      let digit: UInt8 = UInt8(truncatingIfNeeded: number >> (60 - 4 * place)) & 15
      return digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
    }
  }
}
