// The state of another peer.

import GrapevineCore

/// Another peer.
struct PythonPeer {
  /// Its kind, as far as it has shown.
  enum Kind {
    /// It has not introduced itself: it may be an original.
    case unknown
    /// Its uid has a fraction: the original, with all its faults.
    case original
    /// Its uid has four digits: one of ours, or another that keeps to the wire.
    case sound
  }

  let endpoint: Endpoint
  var kind = Kind.unknown
  var uid: PythonMember.Uid?
  /// Whether it has shown itself; otherwise only a list names it.
  var isMember = false
  /// Whether it has shown that it is a member and takes everything.
  var isConnected = false
  /// Whether it has shown that it receives at its address: it knows a number that went nowhere else.
  var isProven = false
  /// The number of the last Status that asks it to show that; 0 before the first.
  var probe = 0
  /// When it may be asked for that again.
  var probeAllowedAt = Instant()
  /// Numbers that it got wrong since it was last told one.
  var wrongNumbers = 0
  /// Its last Status, to be answered when its address is proven.
  var owed: PythonClock?
  /// Whether it got the messages that came from originals before it was met.
  var isUpToDate = false
  /// When it was first heard of, or last answered a Hello as a new run.
  var metAt: Instant
  /// Whether it came with a Hello, and it and the members are still to be told of each other.
  var isNewcomer = false
  var heardAt: Instant
  /// Datagrams that came from it.
  var arrivals = 0
  /// When its last Hello came.
  var greetedAt: Instant?
  /// When to greet it next.
  var helloAt = Instant.never
  /// The number of our last Hello.
  var helloSequence = 0
  /// Hellos that it left without an answer.
  var vainHellos = 0
  /// When its Status may be answered with a Status again.
  var statusAllowedAt = Instant()
  /// When its Status may be answered with messages again.
  var replayAllowedAt = Instant()
  /// Of an original: whether it is told this peer's address in digits that it passes on.
  var isMarked = false
  /// Of an original: how its datagrams are counted.
  var tally = PythonTally()
  /// Of an original: the messages that are sent to it.
  var relay: PythonRelay
  /// Of an original: when it last sent anything but an acknowledgement. Only its host receives that.
  var spokeAt: Instant
  /// Of an original that this peer took over: the last report of its former host.
  var inherited: PythonProgress?
  /// Whether it sent as originals do before it introduced itself.
  var isOrphan = false
  /// Of an original: the originators that are in its clock, as far as is known.
  var clock: Set<[UInt8]> = []

  /// - Parameter position: That of the first message in `PythonRecent` that an original is sent.
  init(_ endpoint: Endpoint, position: Int, now: Instant) {
    self.endpoint = endpoint
    (metAt, heardAt, spokeAt) = (now, now, now)
    relay = PythonRelay(cursor: position)
  }

  /// The name that an original has for itself (vector_clock.py, `create_member_id`); empty for other peers.
  var ownName: [UInt8] {
    guard case .fraction(let text) = uid, let address = PythonMultiaddress(endpoint) else { return [] }
    return address.text + "/uid/".utf8 + text
  }

  /// Whether it gets messages for members.
  var isReady: Bool { isMember && isConnected && isProven }

  /// Whether a number is the one that it was told, which it may get wrong a few times: so nobody finds it by trying.
  mutating func knows(_ number: Int, told: Int) -> Bool {
    guard told > 0, wrongNumbers < Self.wrongLimit else { return false }
    if number != told { wrongNumbers += 1 }
    return number == told
  }

  /// Chosen here: answers to earlier ones may still come.
  private static let wrongLimit = 8

  /// Notes the originators in its clock. If they become more than any original can hold, only the last ones named
  /// count.
  mutating func learn(_ ids: some Collection<[UInt8]>) {
    clock.formUnion(ids)
    if clock.count > Self.clockLimit { clock = Set(ids.prefix(Self.clockLimit)) }
  }

  /// The originators remembered of its clock. Chosen here: it holds 18 without names, and 9 with usual ones.
  private static var clockLimit: Int { 64 }

  /// Forgets the state of an earlier run at the same address.
  mutating func restart(position: Int) {
    (isConnected, isUpToDate, clock, vainHellos) = (false, false, [], 0)
    (isMarked, owed, inherited) = (false, nil, nil)
    relay = PythonRelay(cursor: position)
  }
}
