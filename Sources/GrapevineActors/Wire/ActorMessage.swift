// The bytes of the messages between actor systems.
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
//
//   chain   fffffffd  count(1)  count*[kind(text)  mark(4)]
//   context fffffffe  count(4)  count*[key(text)  value(text)]
//   text    length(4)  UTF-8
//   value   length(4)  CBOR; the length ffffffff stands for the attachment
//
// An attachment is one long argument or result of bytes. It travels as the body of a long message, so that it is not
// copied. A message that does not fit beside its offer has an empty head and the body `message attachment length(4)`.

import Grapevine

/// The kinds of messages, by their first byte.
enum ActorMessageKind: UInt8 {
  case call = 1
  case watch, cancel, returned, thrown, failed, callByKey, join, lost
}

/// A message as the node sends it.
struct Packet {
  var head: [UInt8]
  var body: [UInt8]?

  var byteCount: Int { head.count + (body?.count ?? 0) }
}

/// The longest head of a packet, without and with a body.
struct HeadLimits {
  let alone: Int
  let withBody: Int
}

/// A message, or some of its values, while it is written.
struct MessageWriter {
  var bytes: [UInt8] = []
  var attachment: [UInt8]?

  static let attachmentMark = UInt32.max
  static let contextMark: UInt32 = .max - 1
  static let chainMark: UInt32 = .max - 2
  /// The most bytes of a context. Chosen here: as W3C Baggage allows (§3.3.2).
  static let contextLimit: Int = 8_192

  /// Creates a writer without a header. Chosen here: 128 bytes hold the values of most calls.
  init(capacity: Int = 128) { bytes.reserveCapacity(capacity) }

  /// Begins a message. The number of a CALL or a WATCH is set later.
  init(_ kind: ActorMessageKind, call: UInt64 = 0, capacity: Int = 128) {
    self.init(capacity: capacity)
    write(kind.rawValue)
    write(call)
  }

  /// Creates FAILED.
  init(_ error: RemoteCallError, call: UInt64) {
    self.init(.failed, call: call)
    write(error.reason.rawValue)
    write(error.detail)
  }

  mutating func write(_ value: some FixedWidthInteger) {
    withUnsafeBytes(of: value.bigEndian) { bytes.append(contentsOf: $0.assumingMemoryBound(to: UInt8.self)) }
  }

  mutating func write(_ text: String) {
    var text = text
    write(UInt32(truncatingIfNeeded: text.utf8.count))
    text.withUTF8 { bytes.append(contentsOf: $0) }
  }

  /// Appends the context of a call, after its values.
  mutating func write(context: [String: String]) throws(RemoteCallError) {
    guard !context.isEmpty else { return }
    guard context.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count }) <= Self.contextLimit else {
      throw RemoteCallError(.badArguments, RemoteCallError.longContext)
    }
    write(Self.contextMark)
    write(UInt32(context.count))
    for (key, value) in context {
      write(key)
      write(value)
    }
  }

  mutating func overwrite<Value: FixedWidthInteger & BitwiseCopyable>(at offset: Int, with value: Value) {
    bytes.withUnsafeMutableBytes { $0.storeBytes(of: value.bigEndian, toByteOffset: offset, as: Value.self) }
  }

  var isJoin: Bool { bytes.first == ActorMessageKind.join.rawValue }

  /// Returns the JOIN for a BY-KEY.
  consuming func asJoin() -> MessageWriter {
    overwrite(at: 0, with: ActorMessageKind.join.rawValue)
    return self
  }

  mutating func setCall(_ call: UInt64) { overwrite(at: 1, with: call) }

  /// Returns the packet for the message.
  consuming func packet(_ limits: HeadLimits) -> Packet {
    if bytes.count <= (attachment == nil ? limits.alone : limits.withBody) {
      return Packet(head: bytes, body: attachment)
    }
    bytes += attachment ?? []
    write(UInt32(truncatingIfNeeded: attachment?.count ?? 0))
    return Packet(head: [], body: bytes)
  }
}

/// The bytes of a message end too early, or a field has no valid value.
struct MalformedMessage: Error, CustomStringConvertible {
  var description: String { "the message is malformed or lacks a value" }
}

/// A received message, and the position in it.
struct MessageReader {
  private(set) var kind = ActorMessageKind.cancel
  private(set) var call: UInt64 = 0
  private(set) var attachment: [UInt8]?
  private var rest: ArraySlice<UInt8>

  /// Reads the header of a message.
  init(_ packet: Packet) throws(MalformedMessage) {
    (rest, attachment) = (packet.head[...], packet.body)
    if packet.head.isEmpty, let body = packet.body { try split(body) }
    guard let kind = ActorMessageKind(rawValue: try read(UInt8.self)) else { throw MalformedMessage() }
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

  mutating func read<Value: FixedWidthInteger & BitwiseCopyable>(_: Value.Type) throws(MalformedMessage)
    -> Value
  {
    try read(count: MemoryLayout<Value>.size).withUnsafeBytes {
      Value(bigEndian: $0.loadUnaligned(as: Value.self))
    }
  }

  mutating func read(count: Int) throws(MalformedMessage) -> ArraySlice<UInt8> {
    guard count <= rest.count else { throw MalformedMessage() }
    defer { rest = rest[(rest.startIndex + count)...] }
    return rest[..<(rest.startIndex + count)]
  }

  /// The reason of FAILED; nil for other messages.
  var failure: RemoteCallError.Reason? {
    kind == .failed ? rest.first.flatMap(RemoteCallError.Reason.init) : nil
  }

  /// Skips the values of a call, and reads what follows them.
  consuming func trailer() throws(MalformedMessage) -> (chain: CallChain, context: [String: String]) {
    var chain: CallChain = CallChain()
    while !rest.isEmpty {
      switch try read(UInt32.self) {
      case MessageWriter.contextMark: return (chain, try readContext())
      case MessageWriter.chainMark: chain = try CallChain(from: &self)
      case MessageWriter.attachmentMark: break
      case let length: _ = try read(count: Int(length))
      }
    }
    return (chain, [:])
  }

  private mutating func readContext() throws(MalformedMessage) -> [String: String] {
    // Each pair has 8 bytes for its lengths, and one key may be empty.
    guard rest.count <= 12 + 9 * MessageWriter.contextLimit else { throw MalformedMessage() }
    var context: [String: String] = [:]
    for _ in 0..<(try read(UInt32.self)) {
      let key: String = try readText()
      context[key] = try readText()
    }
    return context
  }

  mutating func readText() throws(MalformedMessage) -> String {
    String(decoding: try read(count: Int(try read(UInt32.self))), as: UTF8.self)
  }
}
