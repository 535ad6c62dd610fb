// Messages from one member to another, with or without a link between them.
//
//   direct frame  'd'  checksum(4)  id(8)  run(8)  messages, until the datagram ends
//
// Like a member frame, a direct frame needs no link. Its checksum key is derived from the receiver's run,
// which strangers do not know. `id` and `run` are the sender's.
//
//   SAY        number(v)  behind(v)  flags(1)  [call(v)]  [lifetime(v)]  length(v)  payload
//              flags: 0x0f the kind, 0x10 the payload begins with a tag, 0x20 it is an offer (LongDirectMessages.swift),
//              0x40 it is a truncated answer, 0x80 it is the reason why there is no answer
//              kind: 0 a message; 1 a question, with call and lifetime; 2 an answer, with call; 3 a count, with call;
//              4 the confirmation of a long message, with call; 5 a message between actor systems
//   HEARD      floor(v)  mask(8)
//
// `behind` is the distance from `number` down to the sender's oldest unconfirmed number. HEARD confirms that
// everything up to `floor` was received or abandoned, and has one bit for each of the next 64 numbers.
//
// On links only:
//
//   COUNT      origin(8)  call(v)  version(v)  count(v)      so many members behind me have the message
//   COUNTED    origin(8)  call(v)  version(v)
//
// As broadcasts, after the empty tag:
//
//   QUESTION   call(v)  id(8)  lifetime(v)  spread(v)  length(1) key  length(1) value  flags(1)  payload
//   INQUIRY    as QUESTION
//   RECEIPT    call(v)  sequence(v)  lifetime(v)
//
// Lifetimes and the spread, the maximum random delay of answers, are in milliseconds.

extension Frame {
  /// The first byte of a direct frame.
  static let direct: UInt8 = 0x64

  /// Returns the checksum key of direct frames to a run of a member.
  static func directKey(_ openKey: UInt64, run: UInt64) -> UInt64 {
    memberKey(openKey, run: run) ^ 0x6469_7265_6374
  }
}

extension MessageKind {
  static let direct: ClosedRange<UInt8> = 0x70...0x7f
  static let say: UInt8 = 0x70
  static let heard: UInt8 = 0x71
  static let count: UInt8 = 0x72
  static let counted: UInt8 = 0x73
}

extension SystemMessage {
  /// Broadcasts about questions and receipts.
  static let calls: ClosedRange<UInt8> = 0x30...0x3f
  static let question: UInt8 = 0x30
  static let receipt: UInt8 = 0x31
  /// A message to one member that its sender cannot reach directly.
  static let letter: UInt8 = 0x32
  /// A question to the programs that run nodes, and not to applications. Other nodes only forward it.
  static let inquiry: UInt8 = 0x33
}

/// The kind of a direct message.
enum DirectPurpose: UInt8, BitwiseCopyable {
  case message = 0
  case question = 1
  case answer = 2
  case count = 3
  case fetched = 4
  case actor = 5

  /// Whether a number of a question, a receipt or an upload follows the flags.
  var hasCall: Bool { self != .message && self != .actor }
  /// Whether the payload is for a reader, and so may be long.
  var isDelivered: Bool { self != .count && self != .fetched }
}

/// SAY, up to its payload.
struct SayHeader {
  var number: UInt64
  var behind: UInt64
  var purpose: DirectPurpose
  var isTagged: Bool
  /// Whether the payload is an offer.
  var isLong = false
  /// Whether the payload is only the beginning of an answer.
  var isTruncated: Bool = false
  /// Whether the payload is the reason why a question has no answer.
  var isFailure: Bool = false
  /// Whether it came in a letter that its sender has given up. This is not on the wire.
  var isExpired: Bool = false
  /// Which question or receipt it is about; 0 for a message.
  var call: UInt64 = 0
  /// Questions: the timeout for an answer, in milliseconds.
  var lifetime: UInt64 = 0

  /// The maximum bytes of a frame besides the payload.
  static let overhead = Frame.memberHeader + 1 + 10 + 1 + 1 + 10 + 5 + 3
  /// The longest timeout for an answer: a day, in milliseconds.
  static let lifetimeLimit: UInt64 = 86_400_000
  /// The bit that every question's `call` has. Without it, 0.9.0 would not mark a truncated answer.
  static var detectsTruncation: UInt64 { 1 << 32 }
  /// The bit of a question's `call` that permits a failure instead of an answer. Release 0.9.0 never sets it, and
  /// would drop the rest of a frame at a failure.
  static var acceptsFailures: UInt64 { 1 << 33 }

  init(number: UInt64, behind: UInt64, purpose: DirectPurpose, isTagged: Bool, call: UInt64, lifetime: UInt64)
  {
    self.number = number
    self.behind = behind
    self.purpose = purpose
    self.isTagged = isTagged
    self.call = call
    self.lifetime = lifetime
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    number = try cursor.readVariable(in: 1...UInt64.max / 2)
    behind = try cursor.readVariable(in: 0...min(number - 1, UInt64(Conversation.width) - 1))
    let flags = try cursor.read(UInt8.self)
    guard let purpose = DirectPurpose(rawValue: flags & 0x0f) else { throw .unknownKind }
    self.purpose = purpose
    isTagged = flags & 0x10 != 0
    isLong = flags & 0x20 != 0
    isTruncated = flags & 0x40 != 0
    guard !isLong || purpose.isDelivered, !isTruncated || purpose == .answer else { throw .unknownKind }
    if purpose.hasCall { call = try cursor.readVariable(in: 1...UInt64.max) }
    isFailure = flags & 0x80 != 0
    guard !isFailure || flags == 0x82 && call & Self.acceptsFailures != 0 else { throw .unknownKind }
    if purpose == .question { lifetime = try cursor.readVariable(in: 1...Self.lifetimeLimit) }
  }

  func write(to writer: inout Writer) {
    writer.write(MessageKind.say)
    writer.writeVariable(number)
    writer.writeVariable(behind)
    let form: UInt8 = (isTagged ? 0x10 : 0) | (isLong ? 0x20 : 0) | (isTruncated ? 0x40 : 0)
    writer.write(purpose.rawValue | form | (isFailure ? 0x80 : 0))
    if purpose.hasCall { writer.writeVariable(call) }
    if purpose == .question { writer.writeVariable(lifetime) }
  }
}

/// COUNT and COUNTED.
struct CountReport {
  var origin: UInt64
  var call: UInt64
  var version: UInt64
  var count: UInt64 = 0

  static let lengthLimit = 1 + 8 + 30

  init(origin: UInt64, call: UInt64, version: UInt64, count: UInt64) {
    self.origin = origin
    self.call = call
    self.version = version
    self.count = count
  }

  init(_ kind: UInt8, from cursor: inout Cursor) throws(DecodeError) {
    origin = try cursor.read(UInt64.self)
    call = try cursor.readVariable(in: 1...UInt64.max)
    version = try cursor.readVariable(in: 1...UInt64.max)
    if kind == MessageKind.count { count = try cursor.readVariable(in: 0...UInt64(UInt32.max)) }
  }

  func write(_ kind: UInt8, to writer: inout Writer) {
    writer.write(kind)
    writer.write(origin)
    writer.writeVariable(call)
    writer.writeVariable(version)
    if kind == MessageKind.count { writer.writeVariable(count) }
  }
}
