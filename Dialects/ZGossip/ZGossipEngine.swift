// A node of zgossip: its connections, and the map of tuples that all of them share.
//
// To nodes of CZMQ it speaks their protocol; to its own kind, over the same connections, that of `TupleReplica`. It
// has no sockets: its driver reports connections, passes messages in and takes messages out.

import GrapevineCore

/// The outcome of a message.
package enum ZGossipVerdict: Sendable {
  /// It was taken, or means nothing.
  case fine
  /// It is none, and was counted; the connection goes on.
  case malformed
  /// The other end has sent too many of those: close the connection where that can be done; nothing is read from it
  /// any more.
  case hostile
  /// The other end is this node: close the connection, and do not connect there again.
  case isSelf
}

/// A node of zgossip, without I/O.
///
/// Changes of tuples go to a `ChangeBuffer`: a `published` change is zgossip's DELIVER. When the buffer is more than
/// half full, the driver must carry changes out before it passes more messages in.
package struct ZGossipEngine: ~Copyable {
  private(set) var configuration: ZGossipConfiguration
  let identity: MemberID
  var replica: TupleReplica
  let links: FixedTable<ZGossipLink>
  /// No link from this number on is open.
  private(set) var linksUsed = 0
  /// The slots of the replica that links have, as bits.
  var usedSlots: UInt64 = 0
  var feed = TupleFeed()
  /// The keys to resend on links without a slot.
  var resends: [Int: [[UInt8]]] = [:]
  var ownValues = OwnValues()
  var formerValues: FormerValues
  var removedValues: RemovedValues
  let hashKey: SecretKey

  /// The counters since the start.
  package internal(set) var counters = ZGossipCounters()
  /// The bytes that a buffer for `write` must have.
  package let messageLimit: Int

  /// Where present values came from, beside links. Chosen here: beyond the numbers of links.
  static var own: UInt32 { .max }
  static var elsewhere: UInt32 { .max - 1 }

  /// Creates a node without connections.
  ///
  /// - Parameters:
  ///   - configuration: Its limits; call `validate` on it before.
  ///   - identity: Random, another one for each run.
  ///   - seed: Decides every random choice.
  package init(configuration: ZGossipConfiguration, identity: MemberID, seed: UInt64) {
    self.configuration = configuration
    self.identity = identity
    var generator = Generator(seed: seed)
    hashKey = SecretKey(using: &generator)
    let longest = configuration.tuples.valueLimit + ZGossipMessage.keyLimit + ZGossipMessage.publishOverhead
    messageLimit = max(Self.batchBytes, longest)
    replica = TupleReplica(
      identity: identity, rules: configuration.tuples, links: min(configuration.links, Self.slotLimit),
      messageLimit: messageLimit - ZGossipMessage.headSize, seed: generator.next())
    links = FixedTable(count: configuration.links)
    formerValues = FormerValues(configuration)
    removedValues = RemovedValues()
  }

  /// The longest message between ours. Chosen here: as much as a socket takes at once.
  private static var batchBytes: Int { 64 << 10 }

  /// Sets the time of day, in milliseconds since 1970 (UTC); to be called at about every step.
  package mutating func setTimeOfDay(milliseconds: UInt64, now: Instant) {
    replica.setTimeOfDay(milliseconds: milliseconds, now: now)
  }

  /// Makes a buffer fit for this node's changes; to be done once for each buffer.
  package func prepare(_ changes: inout ChangeBuffer) { changes.valueKey = hashKey }

  /// Changes after how long a silent client is forgotten by servers of other systems.
  ///
  /// - Throws: `ConfigurationError` for a time out of its limits, and nothing changed.
  package mutating func setTimeout(_ timeout: Duration, now: Instant) throws(ConfigurationError) {
    var changed = configuration
    changed.timeout = timeout
    try changed.validate()
    configuration = changed
    for slot in 0..<linksUsed where links[slot].isClient && links[slot].nextAt != .never {
      links[slot].nextAt = min(links[slot].nextAt, now + interval(links[slot]))
    }
  }

  // MARK: Connections

  /// Notes a new connection.
  ///
  /// - Parameters:
  ///   - role: Which end began it.
  ///   - isLocal: It is inside of this process, where only nodes of ours are.
  ///   - now: The present.
  /// - Returns: Its number; nil when there are as many as there may be, which is counted.
  package mutating func open(_ role: ZGossipRole, isLocal: Bool = false, now: Instant) -> Int? {
    for slot in 0..<links.count where links[slot].peer == .none {
      var link = ZGossipLink()
      link.peer = .unknown
      link.isClient = role == .client
      link.saysIdentity = isLocal && link.isClient
      link.owesHello = link.isClient
      link.owesPing = link.isClient
      link.nextAt = now + interval(link)
      links[slot] = link
      linksUsed = max(linksUsed, slot + 1)
      return slot
    }
    counters.linksRefused &+= 1
    return nil
  }

  /// Notes that a connection is no more.
  package mutating func close(_ slot: Int, now: Instant) {
    guard slot >= 0, slot < links.count else { return }
    release(slot, now: now)
    links[slot] = ZGossipLink()
    while linksUsed > 0, links[linksUsed - 1].peer == .none { linksUsed -= 1 }
  }

  /// Whether the other end of a connection is one of ours; nil while that is not known.
  package func isOurs(_ slot: Int) -> Bool? {
    switch links[slot].peer {
    case .replica: true
    case .original: false
    case .none, .unknown, .ignored: nil
    }
  }

  /// How long this node is silent towards a server, and lets a client be silent.
  func interval(_ link: ZGossipLink) -> Nanoseconds {
    link.isClient ? configuration.timeout.asNanoseconds / 10 * 3 : configuration.silence.asNanoseconds
  }

  // MARK: Time

  /// Does the work that is due.
  package mutating func advance(now: Instant, into changes: inout ChangeBuffer) {
    let before = changes.count
    replica.advance(now: now, into: &changes)
    note(changes, from: before, now: now)
    for slot in 0..<linksUsed where links[slot].peer != .none {
      if now >= links[slot].passAt { beginPass(slot, now: now) }
      guard now >= links[slot].nextAt else { continue }
      links[slot].nextAt = now + interval(links[slot])
      switch (links[slot].isClient, links[slot].peer) {
      case (true, .original), (true, .unknown): links[slot].owesPing = true
      // Clients of the original pay no heed to a PONG; sending it shows whether there is one.
      case (false, _): links[slot].pongsOwed = max(1, links[slot].pongsOwed)
      default: links[slot].nextAt = .never
      }
    }
  }

  /// When `advance` must be called; `write` is to be asked after every call, too.
  package var nextDeadline: Instant {
    var deadline = replica.nextDeadline
    for slot in 0..<linksUsed where links[slot].peer != .none {
      deadline = min(deadline, min(links[slot].nextAt, links[slot].passAt))
    }
    return deadline
  }
}
