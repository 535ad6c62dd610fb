// A message as listeners and handlers receive it.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// A message that was delivered to the agent, or broadcast through it.
struct HeardMessage: Sendable {
  /// Its bytes: a copy, or for long payloads a reference to the batch they arrived in.
  enum Content: Sendable {
    case copied([UInt8])
    case held(Payload)

    /// The most bytes that are copied on the node's thread. Chosen here: a few microseconds of work.
    private static let copyLimit = 64 << 10

    init(_ payload: Payload) {
      self = payload.count > Self.copyLimit ? .held(payload) : .copied(Array(payload))
    }

    var count: Int {
      switch self {
      case .copied(let bytes): bytes.count
      case .held(let payload): payload.count
      }
    }

    func withUnsafeBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
      switch self {
      case .copied(let bytes): bytes.withUnsafeBytes(body)
      case .held(let payload): payload.withUnsafeBytes(body)
      }
    }
  }

  let sender: MemberID
  var content: Content
  /// Whether it was sent to this agent alone.
  var isDirect = false
  /// Whether it was sent through this agent.
  var isOwn = false
  var sequence: UInt64?
  var topic: String?
  var level = DeliveryLevel.reliable
  /// In milliseconds since 1970.
  var sentAt = WallClock.milliseconds()
  /// Whether it was sent before this member first joined the cluster.
  var isHistory = false
  /// Whether it was sent before this run of the agent joined. Such a message is printed, but by default not
  /// handled.
  var isOld = false
  var mayBeRepeated = false
  let at = MonotonicClock.now()

  /// Wraps a broadcast, with or without a topic.
  ///
  /// - Parameter joinedAt: When the agent joined, or when it started if it has not joined yet; nil for a message that was sent
  ///   through this agent.
  init(_ message: Message, joinedAt: Instant?) {
    (sender, content) = (message.sender, Content(message.payload))
    (topic, level, isOwn) = (message.topic, message.level, joinedAt == nil)
    guard let joinedAt else { return }
    sequence = message.sequence
    (sentAt, isHistory, mayBeRepeated) = (message.sentAt, message.isHistory, message.mayBeRepeated)
    isOld = isHistory || message.sentTime.age(at: at) > at.since(joinedAt) + Self.slack
  }

  /// Wraps a direct message.
  init(_ message: DirectMessage) {
    (sender, content, isDirect) = (message.run, .copied(message.payload), true)
  }

  /// The most by which a new message's age can be overestimated: two units of `CoarseTime`.
  private static let slack: Nanoseconds = 2 << 25

  /// Writes it as `grapevine agent --json` prints deliveries, with the name of its sender.
  ///
  /// - Parameter limit: The most bytes of payload. A truncated payload has its full length in `length`.
  func write(_ label: MemberLabel?, position: ListenPosition?, limit: Int = .max, to output: inout JSONWriter)
  {
    output.object { object in
      object.field("event", isDirect ? "direct" : "delivery")
      if let position { object.field("position", position.description) }
      object.field("sender", sender.description)
      if let name = label?.name { object.field("name", name) }
      if let address = label?.address { object.field("address", address) }
      if isOwn { object.field("self", true) }
      if let sequence { object.field("sequence", sequence) }
      if let topic { object.field("topic", topic) }
      if level == .bestEffort { object.field("level", "best-effort") }
      object.field("sentAt", sentAt)
      if isHistory { object.field("history", true) }
      if isOld { object.field("old", true) }
      if mayBeRepeated { object.field("repeated", true) }
      if content.count > limit { object.field("length", content.count) }
      content.withUnsafeBytes { object.field("payload", payload: Self.cut($0, limit)) }
      object.moment(at.nanoseconds)
    }
  }

  /// Truncates a text at a character boundary.
  private static func cut(_ bytes: UnsafeRawBufferPointer, _ limit: Int) -> UnsafeRawBufferPointer {
    guard bytes.count > limit else { return bytes }
    var end = limit
    while end > 0, bytes[end] & 0xc0 == 0x80 { end -= 1 }
    return UnsafeRawBufferPointer(rebasing: bytes[..<end])
  }
}
