// Messages for readers that ask for a tag or a topic.

import GrapevineCore

/// A message, copied for a reader that asked for its tag or topic.
struct ClaimedMessage: Sendable {
  var sender: MemberID
  var sequence: UInt64
  var level: DeliveryLevel
  var isTagged: Bool
  var topic: [UInt8]
  var bytes: [UInt8]
  var arrival: Arrival

  var id: MessageID { MessageID(origin: sender, sequence: sequence) }

  /// Copies the message at an index of a batch, unless `isWanted` returns false.
  ///
  /// Claims look at the tag, of up to 255 bytes, so the rest of a long message is copied only when it is wanted.
  init?(_ index: Int, of batch: DeliveryBatch, if isWanted: (ClaimedMessage) -> Bool) {
    let record = batch.buffer.record(index)
    let payload = batch.buffer.payload(index)
    (sender, sequence, level) = (record.origin, record.sequence, record.level)
    (isTagged, arrival) = (record.isTagged, record.arrival)
    topic = record.topicLength > 0 ? Array(batch.buffer.topic(index)) : []
    bytes = Array(payload.prefix(512))
    guard isWanted(self) else { return nil }
    if payload.count > bytes.count { bytes = Array(payload) }
  }
}

/// Which messages a reader asks for.
struct Claim: Sendable, Equatable {
  /// Those with this tag; nil for all.
  var tag: String?
  /// Those in this topic; nil for all.
  var topic: [UInt8]?

  /// Whether it asks for copies of all messages, and leaves them to other readers too.
  var isForAll: Bool { tag == nil && topic == nil }

  /// Whether it asks for a message.
  func covers(_ message: ClaimedMessage) -> Bool {
    if let topic, topic != message.topic { return false }
    guard let tag else { return true }
    return message.isTagged && MessageEnvelope.body(of: message.bytes, tagged: tag) != nil
  }
}
