// Most messages have the topic of the message before them, so it is hashed and looked up once.

/// The topic that was hashed last, and whether it has a subscription.
struct RecentTopic: ~Copyable {
  private struct Facts: BitwiseCopyable {
    var length: Int
    var hash: UInt64
    var hasVerdict: Bool
    var isWanted: Bool
  }

  private let bytes: FixedTable<UInt8> = FixedTable(count: OrderedMessage.topicLimit)
  private let facts: UnsafeMutablePointer<Facts> = .allocate(capacity: 1)

  init() { facts.initialize(to: Facts(length: 0, hash: 0, hasVerdict: false, isWanted: false)) }

  deinit { facts.deallocate() }

  @inline(__always)
  private func matches(_ topic: UnsafeRawBufferPointer) -> Bool {
    !topic.isEmpty
      && topic.hasBytes(of: UnsafeRawBufferPointer(start: bytes.pointer(at: 0), count: facts.pointee.length))
  }

  /// Returns nil for another topic.
  @inline(__always)
  func hash(of topic: UnsafeRawBufferPointer) -> UInt64? { matches(topic) ? facts.pointee.hash : nil }

  /// Returns nil for another topic, and when it is not known.
  @inline(__always)
  func isWanted(_ topic: UnsafeRawBufferPointer) -> Bool? {
    facts.pointee.hasVerdict && matches(topic) ? facts.pointee.isWanted : nil
  }

  func set(_ topic: UnsafeRawBufferPointer, hash: UInt64, isWanted: Bool? = nil) {
    guard topic.count <= bytes.count else { return }
    UnsafeMutableRawBufferPointer(start: bytes.pointer(at: 0), count: topic.count).copyMemory(from: topic)
    facts.pointee = Facts(
      length: topic.count, hash: hash, hasVerdict: isWanted != nil, isWanted: isWanted == true)
  }

  /// Call it when subscriptions change.
  func forgetVerdict() { facts.pointee.hasVerdict = false }
}
