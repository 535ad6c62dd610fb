// A node's subscribed topics.

/// Why a topic cannot be used.
@nonexhaustive
public enum TopicError: Error, Equatable, Sendable {
  /// A topic has from 1 to 255 bytes.
  case invalidLength
  /// The node has reached its limit of subscriptions.
  case tooMany(limit: Int)
}

/// A bounded set of topics, queried for every message that has one.
struct TopicSet: ~Copyable {
  private var names: [[UInt8]] = []
  private let index: PlaceIndex
  private var scoped: ScopedTopics = ScopedTopics()
  private let key: SecretKey
  private let recent: RecentTopic = RecentTopic()
  let limit: Int

  init(limit: Int, key: SecretKey) {
    self.limit = limit
    self.key = key
    index = PlaceIndex(capacity: limit)
  }

  /// Returns the size in bytes of a set of `limit` topics of the maximum length.
  static func bytes(limit: Int) -> Int {
    PlaceIndex.bytes(capacity: limit) + limit * (OrderedMessage.topicLimit + 40)
  }

  var count: Int { names.count }

  /// Returns a keyed hash, which others cannot predict.
  func hash(_ topic: UnsafeRawBufferPointer) -> UInt64 { recent.hash(of: topic) ?? newHash(topic) }

  @inline(never)
  private func newHash(_ topic: UnsafeRawBufferPointer) -> UInt64 {
    var hash = SipHash(key: key)
    hash.add(topic)
    let value: UInt64 = hash.finish()
    recent.set(topic, hash: value)
    return value
  }

  private func place(_ topic: UnsafeRawBufferPointer) -> Int? {
    index.find(hash(topic)) { place in names[place].withUnsafeBytes { $0.hasBytes(of: topic) } }
  }

  @inline(__always)
  func contains(_ topic: UnsafeRawBufferPointer) -> Bool { recent.isWanted(topic) ?? lookUp(topic) }

  @inline(never)
  private func lookUp(_ topic: UnsafeRawBufferPointer) -> Bool {
    let isWanted: Bool =
      !names.isEmpty && place(topic) != nil || scoped.count > 0 && scoped.contains(topic) { hash($0) }
    recent.set(topic, hash: hash(topic), isWanted: isWanted)
    return isWanted
  }

  func forEachFill(_ body: (TableFill) -> Void) {
    body(TableFill("topics", used: names.count, of: limit, remedy: "unsubscribe, or raise order.topics"))
    body(
      TableFill(
        "subscriptions", used: scoped.count, of: ScopedTopics.limit, remedy: "end unused subscriptions"))
  }

  /// Adds a subscription that `release` ends.
  mutating func retain(_ topic: UnsafeRawBufferPointer, isPrefix: Bool) throws(TopicError) {
    defer { recent.forgetVerdict() }
    guard 1...OrderedMessage.topicLimit ~= topic.count else { throw .invalidLength }
    guard scoped.count < ScopedTopics.limit else { throw .tooMany(limit: ScopedTopics.limit) }
    scoped.count(hash(topic), prefixLength: isPrefix ? topic.count : nil, change: 1)
  }

  mutating func release(_ topic: UnsafeRawBufferPointer, isPrefix: Bool) {
    defer { recent.forgetVerdict() }
    scoped.count(hash(topic), prefixLength: isPrefix ? topic.count : nil, change: -1)
  }

  /// Adds a topic, which may be there already.
  mutating func insert(_ topic: UnsafeRawBufferPointer) throws(TopicError) {
    defer { recent.forgetVerdict() }
    guard 1...OrderedMessage.topicLimit ~= topic.count else { throw .invalidLength }
    guard place(topic) == nil else { return }
    guard names.count < limit else { throw .tooMany(limit: limit) }
    names.append(Array(topic))
    index.enter(names.count - 1, hash(topic))
  }

  /// Removes a topic, if it is there.
  mutating func remove(_ topic: UnsafeRawBufferPointer) {
    defer { recent.forgetVerdict() }
    guard let place = place(topic) else { return }
    leave(place)
    let last = names.count - 1
    if place < last {
      leave(last)
      names.swapAt(place, last)
      index.enter(place, names[place].withUnsafeBytes { hash($0) })
    }
    names.removeLast()
  }

  private func leave(_ place: Int) {
    index.leave(place) { place in names[place].withUnsafeBytes { hash($0) } }
  }
}
