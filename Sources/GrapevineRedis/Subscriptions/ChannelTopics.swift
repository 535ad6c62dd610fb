// The topics of channels.
//
// A channel is the topic of the same bytes, and a shard channel's topic has a prefix. Any other name is wrapped: its topic is a prefix
// and its hash, and the payload is  kind(1) length(4) name message.

import Grapevine

/// Converts between the messages of channels and those of topics.
enum ChannelTopics {
  /// A message as clients see it. The bytes are those of the broadcast.
  typealias Unwrapped = (
    name: UnsafeRawBufferPointer, kind: SubscriptionKind, message: UnsafeRawBufferPointer
  )

  private static let shardPrefix: [UInt8] = Array("grapevine.shard.".utf8)
  /// Begins like the topic of a shard channel, which no pattern matches.
  private static let wrappedPrefix: [UInt8] = Array("grapevine.shard.grapevine.hash.".utf8)
  private static let headLength: Int = 5
  /// The longest topic.
  private static let limit: Int = 255
  /// The longest pattern. Chosen here: a topic in which each byte is a set.
  private static let patternLimit: Int = 1_024

  /// Returns why a pattern cannot be used; nil when it can.
  static func fault(ofPattern pattern: UnsafeRawBufferPointer) -> String? {
    pattern.count <= patternLimit ? nil : "ERR a pattern has at most \(patternLimit) bytes"
  }

  /// Whether a name cannot be a topic.
  static func isWrapped(_ name: UnsafeRawBufferPointer, _ kind: SubscriptionKind) -> Bool {
    guard kind == .shard else { return !(1...limit).contains(name.count) || has(name, prefix: shardPrefix) }
    return !(1...limit - shardPrefix.count).contains(name.count)
      || name.starts(with: wrappedPrefix[shardPrefix.count...])
  }

  /// Whether a topic is that of a wrapped name.
  static func isWrapped(topic: UnsafeRawBufferPointer) -> Bool { has(topic, prefix: wrappedPrefix) }

  private static func has(_ bytes: UnsafeRawBufferPointer, prefix: [UInt8]) -> Bool {
    bytes.count >= prefix.count && bytes.starts(with: prefix)
  }

  /// Returns the bytes that a channel adds to each of its payloads.
  static func overhead(of name: UnsafeRawBufferPointer, _ kind: SubscriptionKind) -> Int {
    isWrapped(name, kind) ? headLength + name.count : 0
  }

  /// Returns the topic of a channel.
  static func topic(of name: UnsafeRawBufferPointer, _ kind: SubscriptionKind) -> [UInt8] {
    guard isWrapped(name, kind) else { return kind == .shard ? shardPrefix + name : Array(name) }
    return wrappedPrefix + Array((kind.letter + String(TopicFilter.hash(name), radix: 16)).utf8)
  }

  /// Calls `body` with the payload and the topic of a channel's message.
  static func withBroadcast(
    of message: UnsafeRawBufferPointer, in name: UnsafeRawBufferPointer, _ kind: SubscriptionKind,
    _ body: (_ payload: UnsafeRawBufferPointer, _ topic: UnsafeRawBufferPointer) -> Void
  ) {
    guard isWrapped(name, kind) else {
      return kind == .shard
        ? topic(of: name, kind).withUnsafeBytes { body(message, $0) } : body(message, name)
    }
    var payload: [UInt8] = [kind == .shard ? 1 : 0]
    payload.reserveCapacity(headLength + name.count + message.count)
    withUnsafeBytes(of: UInt32(name.count).bigEndian) { payload += $0 }
    payload += name
    payload += message
    payload.withUnsafeBytes { payload in topic(of: name, kind).withUnsafeBytes { body(payload, $0) } }
  }

  /// Returns the channel of a topic that is not wrapped.
  static func channel(of topic: UnsafeRawBufferPointer) -> (
    name: UnsafeRawBufferPointer, kind: SubscriptionKind
  ) {
    guard has(topic, prefix: shardPrefix) else { return (topic, .channel) }
    return (UnsafeRawBufferPointer(rebasing: topic[shardPrefix.count...]), .shard)
  }

  /// Returns the channel and the message of a broadcast; nil for an invalid wrapping.
  static func unwrap(_ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer) -> Unwrapped? {
    guard isWrapped(topic: topic) else {
      let (name, kind): (UnsafeRawBufferPointer, SubscriptionKind) = channel(of: topic)
      return (name, kind, payload)
    }
    guard payload.count >= headLength, payload[0] <= 1 else { return nil }
    let end: Int =
      headLength + Int(UInt32(bigEndian: payload.loadUnaligned(fromByteOffset: 1, as: UInt32.self)))
    guard end <= payload.count else { return nil }
    return (
      UnsafeRawBufferPointer(rebasing: payload[headLength..<end]), payload[0] == 1 ? .shard : .channel,
      UnsafeRawBufferPointer(rebasing: payload[end...])
    )
  }
}
