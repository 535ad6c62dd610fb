// Who has subscribed to what.

import Grapevine
import GrapevineCore

/// The three name spaces of subscriptions.
enum SubscriptionKind: Int, CaseIterable {
  case channel, pattern, shard

  /// The letter before "subscribe" and "unsubscribe".
  var letter: String { self == .channel ? "" : self == .pattern ? "p" : "s" }
}

/// The subscribers of one channel or pattern.
final class Subscribers: Hashable {
  struct Member {
    let client: RedisClient
    let since: Instant
  }

  let kind: SubscriptionKind
  let name: [UInt8]
  @exclusivity(unchecked) fileprivate(set) var members: [Member] = []
  /// Where `PatternIndex` has it, and the last search of that which has tried it.
  var groupIndex: Int = 0
  var search: Int = 0

  fileprivate init(_ kind: SubscriptionKind, _ name: [UInt8]) { (self.kind, self.name) = (kind, name) }

  static func == (one: Subscribers, other: Subscribers) -> Bool { one === other }

  func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

/// The subscriptions of one client.
struct ClientSubscriptions {
  /// For each kind, the client's index among the members of each audience.
  fileprivate var indices: [[Subscribers: Int]] = [[:], [:], [:]]
  private(set) var count: Int = 0
  /// Since when it has had one at least.
  private(set) var since: Instant = .never

  func audiences(_ kind: SubscriptionKind) -> [Subscribers] { Array(indices[kind.rawValue].keys) }

  /// The number that confirmations state. Shard channels are counted by themselves.
  func count(beside kind: SubscriptionKind) -> Int {
    let shards: Int = indices[SubscriptionKind.shard.rawValue].count
    return kind == .shard ? shards : count - shards
  }

  fileprivate mutating func add(_ audience: Subscribers, at index: Int, now: Instant) {
    indices[audience.kind.rawValue][audience] = index
    (count, since) = (count + 1, min(since, now))
  }

  fileprivate mutating func remove(_ audience: Subscribers) -> Int? {
    guard let index = indices[audience.kind.rawValue].removeValue(forKey: audience) else { return nil }
    indices[audience.kind.rawValue].shrink()
    count -= 1
    if count == 0 { since = .never }
    return index
  }
}

/// All subscriptions. Each change and each look-up of a channel takes constant time.
struct SubscriptionTable {
  private var audiences: [[ByteKey: Subscribers]] = [[:], [:], [:]]
  private var patterns: PatternIndex = PatternIndex()
  /// The channels with wrapped names, by their topics.
  private var wrapped: [[UInt8]: Set<Subscribers>] = [:]
  /// Has the topic of each channel, from before its subscription is confirmed.
  private let filter: TopicFilter
  private var key: ByteKey = ByteKey()
  /// The result of the last look-up.
  private var recent: Subscribers?
  private(set) var count: Int = 0
  /// The memory that they use.
  private(set) var bytes: Int = 0

  /// The memory of a subscription, and below that of an audience. Measured, with tables that are half full.
  private static let memberBytes: Int = 96

  private static func audienceBytes(_ kind: SubscriptionKind, length: Int) -> Int {
    (192 + length) * (kind == .pattern ? 2 : 1)
  }

  init(_ filter: TopicFilter) { self.filter = filter }

  /// Returns the memory that a subscription would add.
  mutating func cost(of name: UnsafeRawBufferPointer, _ kind: SubscriptionKind, for client: RedisClient)
    -> Int
  {
    guard let audience = audience(name, kind) else {
      return Self.memberBytes + Self.audienceBytes(kind, length: name.count)
    }
    return client.subscriptions.indices[kind.rawValue][audience] == nil ? Self.memberBytes : 0
  }

  var hasPatterns: Bool { !patterns.isEmpty }

  func all(_ kind: SubscriptionKind) -> Dictionary<ByteKey, Subscribers>.Values {
    audiences[kind.rawValue].values
  }

  mutating func audience(_ name: UnsafeRawBufferPointer, _ kind: SubscriptionKind) -> Subscribers? {
    // A flood has one channel, or none that has a subscriber here.
    if let recent, recent.kind == kind, recent.name.withUnsafeBytes({ $0.hasBytes(of: name) }) {
      return recent
    }
    guard !audiences[kind.rawValue].isEmpty else { return nil }
    key.set(name)
    recent = audiences[kind.rawValue][key]
    return recent
  }

  /// Appends the audiences of a channel's messages, and returns the work that it took. Beyond `limit`, some are missing.
  mutating func find(
    _ channel: UnsafeRawBufferPointer, _ kind: SubscriptionKind, into found: inout [Subscribers],
    within limit: Int = .max
  )
    -> Int
  {
    if let exact = audience(channel, kind) { found.append(exact) }
    return kind == .channel && !patterns.isEmpty ? patterns.find(channel, into: &found, within: limit) : 0
  }

  /// Returns the subscribers of a topic's channel, without those of patterns.
  mutating func audiences(ofTopic topic: UnsafeRawBufferPointer) -> [Subscribers] {
    guard !ChannelTopics.isWrapped(topic: topic) else { return Array(wrapped[Array(topic)] ?? []) }
    let (name, kind): (UnsafeRawBufferPointer, SubscriptionKind) = ChannelTopics.channel(of: topic)
    return audience(name, kind).map { [$0] } ?? []
  }

  /// Returns all audiences that may want a message of a topic. A wrapped name may match any pattern.
  mutating func possibleAudiences(ofTopic topic: UnsafeRawBufferPointer) -> [Subscribers] {
    guard !ChannelTopics.isWrapped(topic: topic) else { return audiences(ofTopic: topic) + all(.pattern) }
    let (name, kind): (UnsafeRawBufferPointer, SubscriptionKind) = ChannelTopics.channel(of: topic)
    var found: [Subscribers] = []
    _ = find(name, kind, into: &found)
    return found
  }

  /// Adds a new audience to the indexes, or removes an empty one.
  private mutating func index(_ audience: Subscribers, isAdded: Bool) {
    guard audience.kind != .pattern else {
      if isAdded { patterns.insert(audience) } else { patterns.remove(audience) }
      return filter.count(nil, isAdded ? 1 : -1)
    }
    let topic: [UInt8] = audience.name.withUnsafeBytes { ChannelTopics.topic(of: $0, audience.kind) }
    topic.withUnsafeBytes { filter.count($0, isAdded ? 1 : -1) }
    guard topic.withUnsafeBytes({ ChannelTopics.isWrapped(topic: $0) }) else { return }
    if isAdded { wrapped[topic, default: []].insert(audience) } else { wrapped[topic]?.remove(audience) }
    if wrapped[topic]?.isEmpty == true { wrapped[topic] = nil }
    wrapped.shrink()
  }

  mutating func add(
    _ client: RedisClient, to name: UnsafeRawBufferPointer, _ kind: SubscriptionKind, now: Instant
  ) {
    let audience: Subscribers = audience(name, kind) ?? addAudience(name, kind)
    guard client.subscriptions.indices[kind.rawValue][audience] == nil else { return }
    client.subscriptions.add(audience, at: audience.members.count, now: now)
    audience.members.append(Subscribers.Member(client: client, since: now))
    (count, bytes) = (count + 1, bytes + Self.memberBytes)
  }

  private mutating func addAudience(_ channel: UnsafeRawBufferPointer, _ kind: SubscriptionKind)
    -> Subscribers
  {
    let name: ByteKey = ByteKey(bytes: Array(channel))
    let audience: Subscribers = Subscribers(kind, name.bytes)
    audiences[kind.rawValue][name] = audience
    index(audience, isAdded: true)
    bytes += Self.audienceBytes(kind, length: name.bytes.count)
    return audience
  }

  mutating func remove(_ client: RedisClient, from audience: Subscribers) {
    guard let index = client.subscriptions.remove(audience) else { return }
    let kind: SubscriptionKind = audience.kind
    audience.members.removeUnordered(at: index)?.client.subscriptions.indices[kind.rawValue][audience] = index
    (count, bytes) = (count - 1, bytes - Self.memberBytes)
    guard audience.members.isEmpty else { return }
    recent = nil
    audiences[kind.rawValue][ByteKey(bytes: audience.name)] = nil
    audiences[kind.rawValue].shrink()
    self.index(audience, isAdded: false)
    bytes -= Self.audienceBytes(kind, length: audience.name.count)
  }

  mutating func removeAll(of client: RedisClient) {
    for kind in SubscriptionKind.allCases {
      for audience in client.subscriptions.audiences(kind) { remove(client, from: audience) }
    }
  }
}
