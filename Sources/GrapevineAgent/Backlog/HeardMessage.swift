// A message as listeners and handlers receive it.

import GrapevineControl
import Grapevine
import GrapevineBacklog
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// A message that was delivered to the agent, or broadcast through it.
struct HeardMessage: Sendable {
  /// Its bytes.
  enum Content: Sendable {
    case copied([UInt8])
    /// A part of a batch of the node, which the backlog copies.
    case batched(Payload)
    case large(LargeContent)
    /// The end of a record.
    case stored(SharedRecords, from: Int)

    var count: Int { withUnsafeBytes { $0.count } }

    /// Whether the backlog copies it. Chosen here: a direct message of 64 KiB takes the node's thread a few microseconds.
    var isCopied: Bool {
      switch self {
      case .batched: true
      case .copied, .large, .stored: count <= 64 << 10
      }
    }

    func withUnsafeBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
      switch self {
      case .copied(let bytes): bytes.withUnsafeBytes(body)
      case .batched(let payload): payload.withUnsafeBytes(body)
      case .large(let content): withExtendedLifetime(content) { body(content.bytes) }
      case .stored(let record, let start):
        record.withFirst { body(UnsafeRawBufferPointer(rebasing: $0[start...])) }
      }
    }
  }

  /// Its fields of a fixed size.
  struct Head: BitwiseCopyable, Sendable {
    let sender: MemberID
    /// Its number at its sender; 0 for a direct or own message.
    var sequence: UInt64 = 0
    /// In milliseconds since 1970.
    let sentAt: UInt64
    let at: Instant = MonotonicClock.now()
    /// Its number in the agent's run.
    var position: Int = 0
    var topicLength: UInt16 = 0
    var isBestEffort: Bool = false
    /// Whether it was sent to this agent alone.
    var isDirect: Bool = false
    /// Whether it was sent through this agent.
    var isOwn: Bool = false
    /// Whether it was sent before this member first joined the cluster.
    var isHistory: Bool = false
    /// Whether it was sent before this run of the agent joined. Such a message is printed, but by default not handled.
    var isOld: Bool = false
    var mayBeRepeated: Bool = false
    /// See `CatchUp`.
    var isLate: Bool = false
    /// Whether brief listeners receive it, and whether several other listeners do.
    var isSample: Bool = false
    var isShared: Bool = false
  }

  var head: Head
  var topic: String?
  var content: Content
}

extension HeardMessage {
  /// The most by which a new message's age can be overestimated: two units of `CoarseTime`.
  private static let slack: Nanoseconds = 2 << 25

  /// Wraps a broadcast, with or without a topic.
  ///
  /// - Parameter joinedAt: When the agent joined, or when it started if it has not joined yet; nil for a message that was sent
  ///   through this agent.
  init(_ message: Message, topic: String?, large: LargeContent?, joinedAt: Instant?) {
    head = Head(sender: message.sender, sentAt: joinedAt == nil ? WallClock.milliseconds() : message.sentAt)
    (self.topic, content) = (topic, large.map(Content.large) ?? .batched(message.payload))
    (head.isBestEffort, head.isOwn) = (message.level == .bestEffort, joinedAt == nil)
    guard let joinedAt else { return }
    (head.sequence, head.isHistory, head.mayBeRepeated) = (
      message.sequence, message.isHistory, message.mayBeRepeated
    )
    head.isOld = head.isHistory || message.sentTime.age(at: head.at) > head.at.since(joinedAt) + Self.slack
    head.isLate = CatchUp.isLate(sentBy: message.sentTime.latest(at: head.at), now: head.at)
  }

  /// Wraps a direct message.
  init(_ message: DirectMessage) {
    head = Head(sender: message.run, sentAt: WallClock.milliseconds(), isDirect: true)
    content = .copied(message.payload)
  }

  /// Writes the fields before its payload as `grapevine agent --json` prints them, with the name of its sender.
  func writeHead(_ label: MemberLabel?, position: ListenPosition?, to object: inout JSONWriter) {
    object.field("event", head.isDirect ? "direct" : "delivery")
    if let position { object.field("position", position.description) }
    object.field("sender", head.sender.description)
    if let name = label?.name { object.field("name", name) }
    if let address = label?.address { object.field("address", address) }
    if head.isOwn { object.field("self", true) }
    if !head.isOwn, !head.isDirect { object.field("sequence", head.sequence) }
    if let topic { object.field("topic", topic) }
    if head.isBestEffort { object.field("level", "best-effort") }
    object.field("sentAt", head.sentAt)
    if head.isHistory { object.field("history", true) }
    if head.isOld { object.field("old", true) }
    if head.mayBeRepeated { object.field("repeated", true) }
  }
}
