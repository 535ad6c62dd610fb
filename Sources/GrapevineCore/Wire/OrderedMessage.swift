// Messages with a topic or an order on the wire.
//
//   broadcast    0(1)  kind(1)  [topic length(1)  topic]  [predecessor(v)]  [count(v)  so many dependencies]  body
//   dependency   origin(8)  sequence(v)
//   kind         0001 oo t b   oo: order, 3 for a causal message of which nothing is delivered
//                              t: topic follows   b: the body begins with a tag
//
// It is sent as a tagged broadcast of the reliable level, or of the other one when it has no order. The first
// byte is the empty tag, which marks messages between nodes. A topic has at least one byte. Ordered messages
// have a predecessor:
//
//   0            none: no earlier message of this run must be delivered before
//   1            everything that the origin has sent before
//   n            the message with a number n - 1 below this one's, and its own dependencies
//
// Causal ones name the other messages that must be delivered before. v is a variable-length integer. In a barrier, b means that
// each dependency stands for all messages of its origin up to that number.
//
// A body that begins with an empty tag announces a large message, see TransferMessages.swift. That message
// has this one's position in the order.

/// A message with a topic or an order, as it is encoded in a payload.
struct OrderedMessage {
  /// The first kind of these.
  static let kind: UInt8 = 0x10
  private static let topicBit: UInt8 = 2
  static let tagBit: UInt8 = 1
  private static let barrierOrder: UInt8 = 3
  /// Bytes before the body at most, without topic and dependencies.
  static let headLimit = 2 + 1 + 10 + 1
  /// The longest topic, in bytes.
  static let topicLimit = 255

  /// Special values of the predecessor.
  enum Predecessor {
    static let none: UInt64 = 0
    static let everything: UInt64 = 1
  }

  var order = MessageOrder.unordered
  /// Whether it is a barrier, which is never delivered. It carries dependencies that did not fit into its
  /// origin's next message.
  var isBarrier = false
  /// Whether it is the barrier of `OwnRuns`.
  var followsRuns: Bool = false
  var isTagged = false
  var topic = UnsafeRawBufferPointer(start: nil, count: 0)
  var predecessor = Predecessor.none
  var dependencyCount: UInt64 = 0
  /// The encoded dependencies.
  var dependencies = UnsafeRawBufferPointer(start: nil, count: 0)
  var body = UnsafeRawBufferPointer(start: nil, count: 0)
  /// The bytes before the body.
  var headLength = 0

  init() {}

  /// Whether it stands for a large message: its body is the announcement, which begins with an empty tag.
  var isLarge: Bool {
    @inline(__always) get { isTagged && !body.isEmpty && body[0] == 0 }
  }

  /// Reads the payload of a broadcast of kind `SystemMessage.ordered`, without copying it.
  ///
  /// - Parameter sequence: Its number among the origin's messages.
  @inline(__always)
  init(_ payload: UnsafeRawBufferPointer, sequence: UInt64) throws(DecodeError) {
    var cursor = Cursor(RawSpan(_unsafeBytes: payload))
    _ = try cursor.read(UInt8.self)
    let kind = try cursor.read(UInt8.self)
    let bits = kind >> 2 & 3
    isBarrier = bits == Self.barrierOrder
    order = isBarrier ? .causal : MessageOrder(rawValue: bits) ?? .unordered
    isTagged = kind & Self.tagBit != 0
    followsRuns = isBarrier && isTagged
    if kind & Self.topicBit != 0 {
      let length = try cursor.read(UInt8.self)
      guard length > 0 else { throw .outOfRange }
      topic = try cursor.readBytes(UInt64(length))
    }
    // Without either it would be a plain message, which has a shorter form.
    guard order != .unordered || !topic.isEmpty else { throw .outOfRange }
    if order != .unordered {
      predecessor = try cursor.readVariable()
      guard predecessor <= sequence else { throw .outOfRange }
    }
    if order == .causal {
      dependencyCount = try cursor.readVariable(in: 0...UInt64(cursor.remaining))
      let start = cursor.offset
      for _ in 0..<dependencyCount { _ = try Self.readDependency(from: &cursor) }
      dependencies = UnsafeRawBufferPointer(rebasing: payload[start..<cursor.offset])
    }
    headLength = cursor.offset
    body = try cursor.readBytes(UInt64(cursor.remaining))
    guard !isBarrier || body.isEmpty else { throw .outOfRange }
  }

  /// Reads one dependency.
  @_lifetime(cursor: copy cursor)
  static func readDependency(from cursor: inout Cursor) throws(DecodeError) -> (
    origin: UInt64, sequence: UInt64
  ) {
    let origin = try cursor.read(UInt64.self)
    guard origin != 0 else { throw .outOfRange }
    return (origin, try cursor.readVariable(in: 1...UInt64.max / 2))
  }

  /// Calls `body` with each dependency until it returns false.
  @inline(__always)
  func forEachDependency(_ body: (_ origin: UInt64, _ sequence: UInt64) -> Bool) {
    guard dependencyCount > 0 else { return }
    var cursor = Cursor(RawSpan(_unsafeBytes: dependencies))
    for _ in 0..<dependencyCount {
      // They were validated when the message was received.
      guard let dependency = try? Self.readDependency(from: &cursor),
        body(dependency.origin, dependency.sequence)
      else { return }
    }
  }

  /// Writes the part before the dependencies' count.
  func writePrefix(to writer: inout Writer) {
    let bits = isBarrier ? Self.barrierOrder : order.rawValue
    writer.write(UInt8(0))
    writer.write(
      Self.kind | bits << 2 | (topic.isEmpty ? 0 : Self.topicBit) | (isTagged ? Self.tagBit : 0))
    if !topic.isEmpty {
      writer.write(UInt8(truncatingIfNeeded: topic.count))
      writer.write(topic)
    }
    if order != .unordered { writer.writeVariable(predecessor) }
  }
}

extension SystemMessage {
  /// All broadcasts that carry a message of the application with a topic or an order.
  static let ordered: ClosedRange<UInt8> = OrderedMessage.kind...OrderedMessage.kind | 0x0f
}
