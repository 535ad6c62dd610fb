// From the tuples of connections to users, and from their changes to joins and leaves.

import GrapevineCore

/// The connections of a room, grouped by user.
struct PresenceRoster {
  /// The bytes of a user's name. Strings with different bytes may be equal.
  typealias Name = [UInt8]

  private let format: PresenceFormat
  private var connections: [Name: [TupleKey: [String: String]]] = [:]
  /// The user of each connection, since the change of a removed tuple has no value.
  private var names: [TupleKey: Name] = [:]

  init(_ format: PresenceFormat) { self.format = format }

  /// All users, sorted by the bytes of their names.
  var users: [GossipNode.Presence.User] {
    connections.keys.sorted { $0.lexicographicallyPrecedes($1) }.compactMap(user)
  }

  func user(_ name: Name) -> GossipNode.Presence.User? {
    guard let own = connections[name] else { return nil }
    return GossipNode.Presence.User(
      name: String(decoding: name, as: UTF8.self), metadata: own.sorted { $0.key < $1.key }.map(\.value))
  }

  /// Sets the value of a tuple, or removes the tuple if the value is nil.
  ///
  /// - Parameter willChange: Called with the roster and the user's name before each change of a user.
  mutating func set(_ value: [UInt8]?, at key: TupleKey, willChange: (Self, Name) -> Void = { _, _ in }) {
    if let name = names.removeValue(forKey: key) {
      willChange(self, name)
      connections[name]?[key] = nil
      if connections[name]?.isEmpty == true { connections[name] = nil }
    }
    guard let connection = value.flatMap(format.decode) else { return }
    let name: Name = Array(connection.user.utf8)
    willChange(self, name)
    names[key] = name
    connections[name, default: [:]][key] = connection.metadata
  }

  /// Applies a batch of news, and returns one change for each user who differs afterwards.
  mutating func apply(_ batch: [TupleNews]) -> [GossipNode.Presence.Change] {
    var seen: Set<Name> = []
    var earlier: [(name: Name, user: GossipNode.Presence.User?)] = []
    func remember(_ roster: Self, _ name: Name) {
      if seen.insert(name).inserted { earlier.append((name, roster.user(name))) }
    }
    for news in batch {
      switch news {
      case .present(let tuple): set(tuple.value, at: tuple.name, willChange: remember)
      case .changed(let change):
        set(change.isPresent ? change.tuple.value : nil, at: change.key, willChange: remember)
      case .upToDate: break
      }
    }
    return earlier.compactMap { name, before -> GossipNode.Presence.Change? in
      guard let after = user(name) else { return before.map { .left($0) } }
      guard let before else { return .joined(after) }
      return before.metadata == after.metadata ? nil : .updated(after)
    }
  }
}

/// The state of one reader of `Presence.changes()`.
actor PresenceFollower {
  private let subscription: Subscription<TupleQueue>
  private var roster: PresenceRoster
  private var unread: ArraySlice<GossipNode.Presence.Change> = []

  init(_ watch: TupleWatch, _ format: PresenceFormat) {
    subscription = watch.subscription
    roster = PresenceRoster(format)
  }

  /// Returns the next change; nil when the node has left or the task is cancelled.
  func next() async -> GossipNode.Presence.Change? {
    let queue: TupleQueue = subscription.queue
    while unread.isEmpty {
      guard let first = await queue.next() else { return nil }
      // The queue may hold the end of a user's old connection before the start of a new one, even if they
      // overlapped. Applying all queued news together avoids a false leave.
      let batch: [TupleNews] = [first] + (0..<queue.count).compactMap { _ in queue.take() }
      unread += roster.apply(batch)
    }
    defer { if unread.isEmpty { unread = [] } }
    return unread.popFirst()
  }
}
