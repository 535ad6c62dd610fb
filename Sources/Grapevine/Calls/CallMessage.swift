// The bytes of the calls to actors, of requests to roles, and of their replies.
//
//   01 CALL      call(8)  actor(8)  target(text)  count(1)  count*[type(text)]  values  [chain]  [context]
//   02 WATCH     call(8)  actor(8)
//   03 CANCEL    call(8)
//   04 RETURNED  call(8)  [value]
//   05 THROWN    call(8)  description(text)  type(text)  [value]
//   06 FAILED    call(8)  reason(1)  detail(text)
//   07 BY-KEY    call(8)  kind(text)  key(text)  the rest of a CALL from its target
//   08 JOIN      the same as BY-KEY, for the instance that is ending
//   09 LOST      call(8)
//   0a REQUEST   call(8)  role(text)  keys(1)  keys*[key(text)]  content      its reply is RETURNED with a content, or FAILED
//
//   chain   fffffffd  count(1)  count*[kind(text)  mark(4)]
//   context fffffffe  count(4)  count*[key(text)  value(text)]
//   content isTagged(1)  value, with any bytes
//   text    length(4)  UTF-8
//   value   length(4)  CBOR; the length ffffffff stands for the attachment
//
// An attachment is one long argument or result of bytes. It travels as the body of a long message, so that it is not
// copied. A message that does not fit beside its offer has an empty head and the body `message attachment length(4)`.

import GrapevineCore
import GrapevineTransport

/// The kinds of messages, by their first byte.
package enum CallMessageKind: UInt8, Sendable {
  case call = 1
  case watch, cancel, returned, thrown, failed, callByKey, join, lost, request
}

/// A message as the node sends it.
package struct Packet {
  package var head: [UInt8]
  package var body: [UInt8]?

  package init(head: [UInt8], body: [UInt8]? = nil) { (self.head, self.body) = (head, body) }

  package var byteCount: Int { head.count + (body?.count ?? 0) }
}

/// The longest head of a packet, without and with a body.
package struct HeadLimits: Sendable {
  package let alone: Int
  package let withBody: Int
}

/// A message, or some of its values, while it is written.
@usableFromInline
package struct MessageWriter: Sendable {
  @usableFromInline package var bytes: [UInt8] = []
  package var attachment: [UInt8]?

  package static let attachmentMark = UInt32.max

  /// Creates a writer without a header. Chosen here: 128 bytes hold the values of most calls.
  package init(capacity: Int = 128) { bytes.reserveCapacity(capacity) }

  /// Begins a message. The number of a CALL or a WATCH is set later.
  package init(_ kind: CallMessageKind, call: UInt64 = 0, capacity: Int = 128) {
    self.init(capacity: capacity)
    write(kind.rawValue)
    write(call)
  }

  /// Creates FAILED.
  init(refusal error: CallFailure, call: UInt64) {
    self.init(.failed, call: call)
    write(error.reason.rawValue)
    write(error.detail)
  }

  @inlinable
  package mutating func write(_ value: some FixedWidthInteger) {
    withUnsafeBytes(of: value.bigEndian) { bytes.append(contentsOf: $0.assumingMemoryBound(to: UInt8.self)) }
  }

  package mutating func write(_ text: String) {
    var text = text
    write(UInt32(truncatingIfNeeded: text.utf8.count))
    text.withUTF8 { bytes.append(contentsOf: $0) }
  }

  @inlinable
  package mutating func overwrite<Value: FixedWidthInteger & BitwiseCopyable>(
    at offset: Int, with value: Value
  ) {
    bytes.withUnsafeMutableBytes { $0.storeBytes(of: value.bigEndian, toByteOffset: offset, as: Value.self) }
  }

  package var isJoin: Bool { bytes.first == CallMessageKind.join.rawValue }

  /// Returns the JOIN for a BY-KEY.
  package consuming func asJoin() -> MessageWriter {
    overwrite(at: 0, with: CallMessageKind.join.rawValue)
    return self
  }

  package mutating func setCall(_ call: UInt64) { overwrite(at: 1, with: call) }

  /// Returns the packet for the message.
  package consuming func packet(_ limits: HeadLimits) -> Packet {
    if bytes.count <= (attachment == nil ? limits.alone : limits.withBody) {
      return Packet(head: bytes, body: attachment)
    }
    bytes += attachment ?? []
    write(UInt32(truncatingIfNeeded: attachment?.count ?? 0))
    return Packet(head: [], body: bytes)
  }
}

/// The bytes of a message end too early, or a field has no valid value.
@usableFromInline
package struct MalformedMessage: Error, CustomStringConvertible {
  package init() {}

  @usableFromInline package var description: String { "the message is malformed or lacks a value" }
}

/// A received message, and the position in it.
@usableFromInline
package struct MessageReader: Sendable {
  package private(set) var kind = CallMessageKind.cancel
  package private(set) var call: UInt64 = 0
  package private(set) var attachment: [UInt8]?
  private var rest: ArraySlice<UInt8>

  /// Reads the header of a message.
  package init(_ packet: Packet) throws(MalformedMessage) {
    (rest, attachment) = (packet.head[...], packet.body)
    if packet.head.isEmpty, let body = packet.body { try split(body) }
    guard let kind = CallMessageKind(rawValue: try read(UInt8.self)) else { throw MalformedMessage() }
    (self.kind, call) = (kind, try read(UInt64.self))
  }

  /// Separates a message that travelled as a body from its attachment.
  private mutating func split(_ body: [UInt8]) throws(MalformedMessage) {
    rest = body.suffix(4)
    let length = Int(try read(UInt32.self))
    guard length <= body.count - 4 else { throw MalformedMessage() }
    rest = body.dropLast(4 + length)
    attachment = length == 0 ? nil : Array(body.dropLast(4).suffix(length))
  }

  @inlinable
  package mutating func read<Value: FixedWidthInteger & BitwiseCopyable>(_: Value.Type)
    throws(MalformedMessage)
    -> Value
  {
    try read(count: MemoryLayout<Value>.size).withUnsafeBytes {
      Value(bigEndian: $0.loadUnaligned(as: Value.self))
    }
  }

  @usableFromInline
  package mutating func read(count: Int) throws(MalformedMessage) -> ArraySlice<UInt8> {
    guard count <= rest.count else { throw MalformedMessage() }
    defer { rest = rest[(rest.startIndex + count)...] }
    return rest[..<(rest.startIndex + count)]
  }

  /// The number of bytes that have not been read.
  package var remaining: Int { rest.count }

  /// The reason of FAILED; nil for other messages.
  package var failure: CallFailure.Reason? {
    kind == .failed ? rest.first.flatMap(CallFailure.Reason.init) : nil
  }

  package mutating func readText() throws(MalformedMessage) -> String {
    String(decoding: try read(count: Int(try read(UInt32.self))), as: UTF8.self)
  }
}
