// Whether datagrams to one peer are sent by UDP or by stream.
//
// UDP that is blocked shows as silence. Only one direction may be blocked, and only the peer knows whether
// this side's datagrams arrive. So both report over the stream whether they receive UDP, and return to UDP
// when both do.

import GrapevineCore

/// The state of the path to one peer.
struct PeerPath {
  /// The way to send a datagram.
  enum Decision {
    case udp
    case stream
  }

  /// Whether datagrams are sent by stream, as far as there is one.
  private(set) var usesStream = false
  /// When the last datagram was sent to the peer, by either path.
  private(set) var lastSent: Instant
  /// When the last one was received from it by UDP.
  private(set) var lastHeard: Instant?
  /// When UDP was last tried and reported.
  private var lastProbe: Instant?
  /// Whether the peer reported that it receives this side's UDP.
  private var peerHears = false
  /// Since when datagrams were sent and nothing was received, and how many.
  private var silentSince: Instant
  private var silentCount = 0

  /// How long a peer may be silent. Chosen here: several round trips of the slowest usual path.
  static let silence: Nanoseconds = 1_000_000_000
  /// Datagrams without an answer that make silence. Chosen here: some are never answered.
  static let silentDatagrams = 3
  /// As above, for a peer from which no UDP was ever received; a wrong guess costs at most an attempt to
  /// connect. Chosen here: a node's second attempt to join is sent both ways.
  static let firstSilence: Nanoseconds = 200_000_000
  static let firstSilentDatagrams = 2
  /// A pause after which silence is counted anew. Chosen here: no answer is expected in a pause.
  static let pause: Nanoseconds = 5_000_000_000
  /// How often UDP is tried while a stream is used. Chosen here: a datagram a second costs next to nothing.
  static let probeInterval: Nanoseconds = 1_000_000_000
  /// How long a received datagram proves that UDP works. Chosen here: two probes may be lost.
  static let memory: Nanoseconds = 3_500_000_000

  init(now: Instant) {
    lastSent = now
    silentSince = now
  }

  /// Records a datagram that is about to be sent, and returns its path.
  ///
  /// - Parameter hasStream: Whether a stream with the peer is open.
  mutating func decide(hasStream: Bool, now: Instant) -> Decision {
    let sinceLast = now.since(lastSent)
    lastSent = now
    if usesStream { return .stream }
    if hasStream, lastHeard == nil {
      // The peer has connected by stream, and no UDP was ever received from it.
      fall()
      return .stream
    }
    if silentCount == 0 || sinceLast >= Self.pause {
      silentCount = 0
      silentSince = now
    }
    silentCount += 1
    let isKnown = lastHeard != nil
    if silentCount >= (isKnown ? Self.silentDatagrams : Self.firstSilentDatagrams),
      now.since(silentSince) >= (isKnown ? Self.silence : Self.firstSilence)
    {
      fall()
    }
    return usesStream ? .stream : .udp
  }

  private mutating func fall() {
    usesStream = true
    peerHears = false
    lastProbe = nil
  }

  private mutating func goBack() {
    usesStream = false
    silentCount = 0
  }

  /// Whether UDP was received from the peer lately.
  func hears(now: Instant) -> Bool { lastHeard.map { now.since($0) <= Self.memory } ?? false }

  /// Returns whether a UDP probe and a report about the peer's UDP are due, and if so restarts their
  /// interval.
  mutating func takeProbe(now: Instant) -> Bool {
    if let lastProbe, now.since(lastProbe) < Self.probeInterval { return false }
    lastProbe = now
    return true
  }

  /// Records a datagram that was received by UDP. Returns true when the peer should be notified now.
  mutating func hear(hasStream: Bool, now: Instant) -> Bool {
    let isNews = !hears(now: now)
    lastHeard = now
    silentCount = 0
    guard usesStream else { return false }
    if peerHears || !hasStream { goBack() }
    return hasStream && (isNews || !usesStream)
  }

  /// Handles the peer's report about this side's UDP. Returns true when it should receive a report about its
  /// own.
  mutating func learn(peerHears heard: Bool, now: Instant) -> Bool {
    guard heard else {
      if !usesStream { fall() }
      peerHears = false
      return false
    }
    peerHears = true
    guard usesStream, hears(now: now) else { return false }
    goBack()
    return true
  }
}
