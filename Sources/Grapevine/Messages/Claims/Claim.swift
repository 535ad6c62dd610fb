// Which messages a reader of a type or a topic asks for.

import GrapevineCore

/// The parts of a message that claims look at; valid while its batch is.
struct MessageLabel {
  /// Empty for a message to all members.
  var topic: UnsafeRawBufferPointer
  /// Empty for a message without a type.
  var tag: UnsafeRawBufferPointer
  var scope: TypeScope

  @inline(__always)
  init(topic: UnsafeRawBufferPointer, payload: UnsafeRawBufferPointer, isTagged: Bool) {
    let length: Int = isTagged ? Int(payload.first ?? 0) : 0
    self.topic = topic
    tag = UnsafeRawBufferPointer(
      start: payload.baseAddress?.advanced(by: 1), count: length < payload.count ? length : 0)
    scope = isTagged ? TypeScope(message: payload) : .unspecified
  }

  @inline(__always)
  init(_ index: Int, of buffer: borrowing DeliveryBuffer) {
    let (records, payloads) = buffer.contents
    let record: DeliveryBuffer.Record = records[index]
    guard !record.isLarge else {
      self.init(topic: buffer.topic(index), payload: buffer.payload(index), isTagged: record.isTagged)
      return
    }
    let (start, length): (UnsafePointer<UInt8>, Int) = (
      payloads + Int(record.offset), Int(record.topicLength)
    )
    self.init(
      topic: UnsafeRawBufferPointer(start: start - length, count: length),
      payload: UnsafeRawBufferPointer(start: start, count: Int(record.length)), isTagged: record.isTagged)
  }

  @inline(__always)
  func isSame(as other: MessageLabel) -> Bool {
    topic.hasBytes(of: other.topic) && tag.hasBytes(of: other.tag) && scope == other.scope
  }
}

/// Which messages a reader asks for.
struct Claim: Sendable, Hashable {
  /// Those with this tag; nil for all.
  var tag: [UInt8]?
  /// The enclosing types of the messages with that tag.
  var scope: TypeScope = .unspecified
  /// Those in this topic; nil for all.
  var topic: [UInt8]?
  /// Whether it also covers the topics that begin with `topic`.
  var isPrefix: Bool = false
  /// Whether it also covers this node's own messages.
  var includesOwn: Bool = false
  /// Whether its reader also receives losses.
  var includesLosses: Bool = false
  /// Whether its unread messages end with it.
  var isScoped: Bool = false

  /// Whether it asks for copies of all messages, and leaves them to other readers too.
  var isForAll: Bool { tag == nil && topic == nil }

  func covers(_ label: MessageLabel) -> Bool {
    if let topic {
      let start: Slice<UnsafeRawBufferPointer> = label.topic.prefix(isPrefix ? topic.count : .max)
      guard topic.withUnsafeBytes({ $0.hasBytes(of: UnsafeRawBufferPointer(rebasing: start)) }) else {
        return false
      }
    }
    guard let tag else { return true }
    return !tag.isEmpty && scope.matches(label.scope) && tag.withUnsafeBytes { $0.hasBytes(of: label.tag) }
  }
}
