// This node's long messages whose outcome its program is waiting for.

/// The unconfirmed long messages of this node, in order. It is empty unless the program follows transfers.
struct FollowedMessages {
  struct Message {
    var sequence: UInt64
    var length: Int
    var sentAt: Instant
  }

  private var messages: ArraySlice<Message> = []
  /// When the last one was confirmed.
  private var confirmedAt: Instant = Instant()
  private let timeout: Nanoseconds

  /// The length up to which a long message reports only its outcome. Chosen here: it leaves within a round trip, and updates of
  /// its progress would displace outcomes that a reader has not seen yet.
  static var quietLength: Int { 16 << 10 }

  init(timeout: Nanoseconds) { self.timeout = timeout }

  var first: Message? { messages.first }

  /// When the first message fails.
  var deadline: Instant { messages.first.map { max($0.sentAt, confirmedAt) + timeout } ?? .never }

  mutating func append(_ message: Message) { messages.append(message) }

  /// Removes the first message.
  ///
  /// - Parameter confirmedAt: Nil when it has failed.
  mutating func removeFirst(confirmedAt: Instant?) {
    messages.removeFirst()
    if let confirmedAt { self.confirmedAt = confirmedAt }
    if messages.isEmpty { messages = [] }
  }

  /// Removes a message that was cancelled.
  mutating func remove(_ sequence: UInt64) { messages.removeAll { $0.sequence == sequence } }
}
