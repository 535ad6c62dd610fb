// Broadcasts on their way to the node's thread.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Checks messages, and stages them for the node's thread.
final class Outbox: Sendable {
  /// How a message is to be sent.
  struct Handling {
    var level = DeliveryLevel.reliable
    var isTagged = false
    var order = MessageOrder.unordered
    /// Empty for none; valid during the call.
    var topic = UnsafeRawBufferPointer(start: nil, count: 0)
    /// Whether the sender is a server that delivers it to its own clients.
    var isServed: Bool = false
    /// Whether the sender has already waited for room.
    var hasWaited: Bool = false
  }

  /// The most bytes that are staged. Chosen here: a few thousand small messages, as many as are sent in one
  /// turn of the loop.
  private static var stageBytes: Int { 256 << 10 }

  let stage: Stage
  /// Set after each ordered message that is not served; see `GossipNode.fillTap`.
  let hasOrdered = Atomic<Bool>(false)
  /// The most bytes of topic and payload that fit into a datagram in any order.
  private let orderedLimit: Int
  private let core: GrapevineCore.Configuration
  /// The longest payload that exceeds a datagram and is staged, since the log keeps it; 0 when there is none.
  private let longLimit: Int

  init(_ core: GrapevineCore.Configuration) {
    (self.core, orderedLimit) = (core, core.orderedPayloadLimit(topicLength: 0))
    longLimit = core.loggedLimit > core.payloadLimit ? core.loggedLimit : 0
    // With room for its head and its topic.
    stage = Stage(capacity: max(Self.stageBytes, longLimit + 512), isOpen: false)
  }

  /// Returns the longest payload of a message that travels in one datagram.
  func shortLimit(topicLength: Int, order: MessageOrder) -> Int {
    core.shortLimit(topicLength: topicLength, order: order)
  }

  /// Whether a payload that exceeds a datagram is staged too.
  func stagesLong(_ length: Int) -> Bool { length <= longLimit }

  /// Stages a message.
  ///
  /// - Throws: `tooLarge`, `notConnected`, `topicTooLong`, `unordered`.
  func push(_ payload: UnsafeRawBufferPointer, _ handling: Handling) throws(BroadcastError) -> Stage.Outcome {
    if payload.count + handling.topic.count > orderedLimit || handling.topic.count > 255
      || handling.level != .reliable
    {
      try check(payload, handling)
    }
    let outcome = stage.push(
      StagedHead(handling, length: payload.count).word, handling.topic, payload, hasWaited: handling.hasWaited
    )
    if case .closed = outcome { throw .notConnected }
    if !handling.topic.isEmpty, !handling.isServed, handling.order != .unordered {
      hasOrdered.store(true, ordering: .relaxed)
    }
    return outcome
  }

  /// Throws for a message that the core would refuse.
  private func check(_ payload: UnsafeRawBufferPointer, _ handling: Handling) throws(BroadcastError) {
    guard handling.topic.count <= 255 else { throw .topicTooLong }
    guard handling.level == .reliable || handling.order == .unordered else { throw .unordered }
    let limit = max(longLimit, shortLimit(topicLength: handling.topic.count, order: handling.order))
    guard payload.count <= limit else { throw .tooLarge(limit: limit) }
  }
}

// A staged message: its head, which is one word, its topic and its payload.
extension StageBuffer {
  @inline(__always)
  mutating func readMessage() -> (payload: UnsafeRawBufferPointer, handling: Outbox.Handling) {
    let head = StagedHead(word: readWord())
    var handling = head.handling
    if head.topicLength > 0 { handling.topic = read(count: head.topicLength) }
    return (read(count: head.length), handling)
  }
}

/// The handling of a staged message, and the lengths of its topic and payload.
///
/// From the lowest byte: the level, the order, bits for tagged and served, the topic's length, and four bytes for the payload's.
private struct StagedHead {
  let word: UInt64

  init(word: UInt64) { self.word = word }

  @inline(__always)
  init(_ handling: Outbox.Handling, length: Int) {
    word =
      UInt64(handling.level.rawValue) | UInt64(handling.order.rawValue) << 8
      | Self.flags(of: handling) << 16 | UInt64(UInt8(truncatingIfNeeded: handling.topic.count)) << 24
      | UInt64(length) << 32
  }

  @inline(__always)
  private static func flags(of handling: Outbox.Handling) -> UInt64 {
    (handling.isTagged ? 1 : 0) | (handling.isServed ? 2 : 0)
  }

  var topicLength: Int { Int(UInt8(truncatingIfNeeded: word >> 24)) }
  var length: Int { Int(word >> 32) }

  /// The handling without the topic.
  var handling: Outbox.Handling {
    var handling = Outbox.Handling(order: .fifo)
    // Most messages have the default handling.
    guard UInt32(truncatingIfNeeded: word) != UInt32(MessageOrder.fifo.rawValue) << 8 else { return handling }
    handling.level = DeliveryLevel(rawValue: UInt8(truncatingIfNeeded: word)) ?? .reliable
    handling.order = MessageOrder(rawValue: UInt8(truncatingIfNeeded: word >> 8)) ?? .unordered
    handling.isTagged = word >> 16 & 1 != 0
    handling.isServed = word >> 17 & 1 != 0
    return handling
  }
}
