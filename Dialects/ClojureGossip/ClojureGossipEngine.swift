// A peer of the Clojure gossip: its parts, and the functions for its user.
//
// The wire has no keep notice, no acknowledgement and no numbers. So a peer infers its holders: heartbeats, messages
// and subscriptions go to the members of the sender's view, so their sender holds this peer. A heartbeat is the keep
// notice, too: a peer sends one at once to a subscriber that it takes into its view.

import GrapevineCore
import GrapevineDialect

/// A peer of the Clojure gossip, by the rules of SCAMP.
///
/// A `DialectNode` of `GrapevineBridge` runs it. Programs with their own loop use it alone. Docs/systems/clojure-gossip.md
/// has the counterpart of each function of the original.
public struct ClojureGossipEngine: ~Copyable, DialectEngine {
  /// How it is set up.
  public let configuration: ClojureGossipConfiguration
  /// Where others reach it: the address that they see its datagrams come from.
  public let address: Endpoint
  /// Where the peer is in its life. The wire has no answer to a subscription, so that joining takes no time.
  public internal(set) var lifecycle = Lifecycle.initialized
  /// The counters since the start.
  public internal(set) var counters = DialectCounters()

  /// A member of the view.
  struct Arc {
    let endpoint: Endpoint
    /// When its lease ends.
    var until: Instant
    /// The peer that introduced it.
    let introducer: Endpoint
    /// Whether anything ever came from it.
    var hasShown: Bool
  }

  /// A datagram that waits to be sent.
  struct Outgoing {
    let destination: Endpoint
    let bytes: [UInt8]
    let isCopy: Bool
  }

  var generator: Generator
  var view: [Arc] = []
  var peers: ClojurePeers
  /// The allowance for handling subscriptions.
  var subscriptions: ClojureBudget
  var texts: RecentTexts
  var queue: [Outgoing] = []
  var contacts: [Endpoint] = []
  /// Subscriptions sent since joining, while nobody has shown that it holds this peer.
  var contactAttempts = 0
  /// Checks that are left until this peer takes itself for isolated.
  var beatsLeft = Self.firstBeats
  var contactAt = Instant.never
  /// When to ask the contact to hold this peer, while nobody has shown that he does.
  var holdAt = Instant.never
  /// Messages of this peer that nobody is known to have.
  var unconfirmedTexts: Set<[UInt8]> = []
  /// Peers that got messages and were asked for a heartbeat, which will confirm them.
  var asked: Set<Endpoint> = []
  var heartbeatAt = Instant.never
  var checkAt = Instant.never
  var renewAt = Instant.never
  var livenessAt = Instant.never
  /// When a holder was last heard, or this peer last subscribed for want of one.
  var heldAt = Instant()
  /// When a renewal that nobody answered is tried again, and how often it was.
  var confirmAt = Instant.never
  var renewals = 0

  /// Checks without a heartbeat until a newcomer takes itself for isolated; the original's constant.
  static var firstBeats: Int { 5 }
  /// Checks until a peer does that got a heartbeat; the original's constant.
  static var beats: Int { 10 }

  /// Creates a peer.
  ///
  /// - Parameters:
  ///   - configuration: Its limits and times.
  ///   - address: Where others reach it: IPv4, and the very address that its datagrams come from.
  ///   - seed: The seed of its choices.
  /// - Throws: `DialectError.addressUnusable` when the wire cannot name `address`.
  public init(
    configuration: ClojureGossipConfiguration = .init(), address: Endpoint, seed: UInt64
  ) throws(DialectError) {
    guard address.isUsable, address.ipv4 != nil else { throw .addressUnusable(address) }
    (self.configuration, self.address) = (configuration, address)
    generator = Generator(seed: seed)
    peers = ClojurePeers(limit: configuration.peerLimit, rate: configuration.peerRate)
    subscriptions = ClojureBudget(rate: configuration.subscriptionRate, now: Instant())
    texts = RecentTexts(
      lifetime: configuration.textLifetime.asNanoseconds, limit: configuration.textLimit)
  }

  /// The longest payload that `broadcast` takes, in bytes: 504, which is the room in the original's buffer.
  public var payloadLimit: Int { ClojureDatagram.payloadLimit }

  /// The members of its view, to which it sends.
  public var partialView: [Endpoint] { view.map(\.endpoint) }

  /// The peers that hold it in their views, as far as they have shown lately.
  public func inView(now: Instant) -> [Endpoint] { peers.holders(since: holdersSince(now)) }

  /// The known peers: its view, and its holders.
  public var members: [Endpoint] {
    let holders = peers.holders(since: Instant()).filter { !holds($0) }
    return partialView + holders
  }

  /// When `advance` must be called next.
  public var nextDeadline: Instant {
    if !queue.isEmpty || lifecycle == .leaving { return Instant() }
    guard lifecycle == .connected else { return .never }
    let ends = view.reduce(livenessAt) { min($0, $1.until) }
    return min(min(min(contactAt, holdAt), heartbeatAt), min(min(checkAt, ends), min(renewAt, confirmAt)))
  }

  /// Subscribes at the first of `contacts`, and at the next ones while nobody shows that it holds this peer; with
  /// none, founds a cluster. It is a member at once, for the wire has no answer.
  ///
  /// - Throws: `DialectError.alreadyJoined`; `addressUnusable` for a contact that is not IPv4 or that it is itself.
  public mutating func join(_ contacts: [Endpoint], now: Instant) throws(DialectError) {
    guard lifecycle == .initialized || lifecycle == .disconnected else { throw .alreadyJoined }
    for contact in contacts where contact.ipv4 == nil || !contact.isUsable || contact == address {
      throw .addressUnusable(contact)
    }
    (self.contacts, lifecycle, beatsLeft) = (contacts, .connected, Self.firstBeats)
    heartbeatAt = now + max(1_000_000, configuration.heartbeatInterval.asNanoseconds)
    checkAt = now + max(1_000_000, configuration.checkInterval.asNanoseconds)
    beginLiveness(now: now)
    guard !contacts.isEmpty else { return }
    contactAttempts = 0
    tryContact(now: now)
  }

  /// Takes a message to spread among all members. It is sent once to each member of the view, and losses are not
  /// repaired.
  ///
  /// - Returns: Its number among this peer's messages, from 1; the wire does not carry it.
  /// - Throws: `notConnected`, `payloadTooLong`, `wouldBlock`, `nobodyKnown`, and `payloadUnfit` for a payload that
  ///   is empty, not UTF-8, or has two hyphens in a row, and for one that was sent or heard lately: only the text
  ///   tells messages apart.
  @discardableResult
  public mutating func broadcast(
    _ payload: UnsafeRawBufferPointer, now: Instant
  ) throws(DialectError) -> UInt64 {
    guard lifecycle == .connected else { throw .notConnected }
    guard payload.count <= payloadLimit else {
      throw .payloadTooLong(length: payload.count, limit: payloadLimit)
    }
    let text = Array(payload)
    guard ClojureDatagram.carries(text) else {
      throw .payloadUnfit("it is empty, not UTF-8, or has two hyphens in a row")
    }
    guard !texts.contains(text, now: now) else {
      throw .payloadUnfit("the same text was sent or heard of late")
    }
    guard !view.isEmpty else { throw .nobodyKnown }
    guard configuration.outboundLimit - queue.count >= view.count else { throw .wouldBlock }
    texts.insert(text, now: now)
    asked = []
    if unconfirmedTexts.count < configuration.textLimit { unconfirmedTexts.insert(text) }
    for arc in view { send(.gossip(text), to: arc.endpoint) }
    counters.broadcasts += 1
    return counters.broadcasts
  }

  /// Messages that no peer is known to have. The wire has no acknowledgement, but an original sends each new message
  /// to all members of its view, and a peer of ours answers when it is asked.
  public var unconfirmed: Int { unconfirmedTexts.count }

  /// Sends them to some of the view again, and asks those to hold this peer.
  public mutating func insist(now _: Instant) {
    guard lifecycle == .connected else { return }
    for arc in view.prefix(3) {
      send(.forward(address), to: arc.endpoint)
      for text in unconfirmedTexts.prefix(64) { send(.gossip(text), to: arc.endpoint) }
      asked.insert(arc.endpoint)
    }
  }

  /// Parts from the cluster: all holders of this peer but c+1 get a member of its view instead. The others, and the
  /// view, are told to drop it.
  public mutating func leave(now: Instant) {
    guard lifecycle == .connected else { return }
    unsubscribe(now: now)
    lifecycle = .leaving
  }

  /// Does the work that is due, and writes the waiting datagrams.
  public mutating func advance(now: Instant, into effects: inout DialectEffects) {
    if lifecycle == .connected { keepUp(now: now) }
    var written = 0
    while written < queue.count, effects.datagrams.hasRoom {
      let outgoing = queue[written]
      written += 1
      let isTaken = outgoing.bytes.withUnsafeBytes { effects.datagrams.append($0, to: outgoing.destination) }
      // One that is too long for the sink can never leave.
      guard isTaken else { continue }
      counters.datagramsSent &+= 1
      if outgoing.isCopy { counters.copiesSent &+= 1 }
    }
    queue.removeFirst(written)
    guard lifecycle == .leaving, queue.isEmpty else { return }
    lifecycle = .disconnected
    (view, contacts) = ([], [])
    peers = ClojurePeers(limit: configuration.peerLimit, rate: configuration.peerRate)
    (contactAt, holdAt, heartbeatAt, checkAt) = (.never, .never, .never, .never)
    (unconfirmedTexts, asked) = ([], [])
    (renewAt, confirmAt, livenessAt) = (.never, .never, .never)
  }

  /// Queues a message; one that has no room is counted and lost.
  mutating func send(_ message: ClojureMessage, notes: [String] = [], to destination: Endpoint) {
    guard queue.count < configuration.outboundLimit else {
      counters.droppedExcess &+= 1
      return
    }
    let isCopy = if case .gossip = message { true } else { false }
    let notes = checksLiveness || isOurs(destination) ? notes.map { Array($0.utf8) } : []
    queue.append(
      Outgoing(
        destination: destination, bytes: ClojureDatagram(message, notes: notes).bytes, isCopy: isCopy))
  }

  func holds(_ endpoint: Endpoint) -> Bool { view.contains { $0.endpoint == endpoint } }

  /// Whether a peer has sent something that only holders send, as far as is remembered.
  func hasShown(_ endpoint: Endpoint) -> Bool { peers[endpoint]?.holdsAt != nil }

  func isOurs(_ endpoint: Endpoint) -> Bool {
    configuration.ours.contains(endpoint) || peers[endpoint]?.isOurs == true
  }

  /// Holders that were not heard for longer than this are not counted on: three heartbeats.
  func holdersSince(_ now: Instant) -> Instant {
    let span = configuration.heartbeatInterval.asNanoseconds.multipliedReportingOverflow(by: 3)
    guard !span.overflow, now.nanoseconds > span.partialValue else { return Instant() }
    return Instant(nanoseconds: now.nanoseconds - span.partialValue)
  }
}
