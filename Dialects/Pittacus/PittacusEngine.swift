// A peer of Pittacus: its state, and the functions for its user.
//
// It speaks the original's wire and keeps to its rules of answering. Its additions (windows of numbers, a log, limits
// for each address) only choose the messages to send, and never change their form.

import GrapevineCore
import GrapevineDialect

/// A peer that exchanges messages with nodes of Pittacus and with its like.
///
/// Messages of up to 486 bytes, by default, go to all members; each is delivered at most once. Lost ones are requested, and
/// supplied out of a bounded log; between peers of this kind also when newer ones have arrived. So these deliver
/// every message that stays in the log for long enough. Nodes of the original only deliver messages that reach them
/// in ascending order. `DialectDeliveries.Record.sequence` is the originator's number, and the eight bytes of
/// `PittacusID` are its name.
public struct PittacusEngine: ~Copyable, DialectEngine {
  let configuration: PittacusConfiguration
  /// This peer's record, as others know it.
  package let identity: PittacusMember
  /// The originator that its messages name.
  package internal(set) var messageID: PittacusID
  /// Whether it receives at all addresses of its host. Then each other peer is told the address that it can reach.
  let isEverywhere: Bool
  /// Where other hosts reach a peer that receives everywhere; nil until somebody says so.
  public var outside: Endpoint?
  var roster: MemberTable
  var originators: OriginatorTable
  var log: MessageLog
  var queue: OutputQueue
  /// The oldest message that was spread since the queue last had no unsent datagram. Its datagrams need it in
  /// the log.
  var oldestUnsent: UInt64?
  var limits: SourceLimits
  var announcements: AnnouncementLimit
  /// Whether a member is to be told of that the limit did not let through yet.
  var hasUnannounced = false
  var repairs = RepairMemory()
  var answers = AnswerPool()
  var generator: Generator
  /// The place of this peer among the originators, and its last number.
  var ownPlace = 0
  var ownNumber: UInt32
  /// Messages of this peer that a member has acknowledged that stays.
  var confirmed: UInt64 = 0
  /// The number below its first one. While `ownNumber` is that, it has sent no message.
  var ownStart: UInt32
  var contacts: [Endpoint] = []
  /// Counts comparisons and lists of records, so that originators can be marked without clearing marks.
  var stamp: UInt32 = 0
  /// Where the next STATUS goes on naming originators, and the next answer to a HELLO naming members.
  var statusCursor = 0
  var listCursor = 0
  var contactCursor = 0
  /// Where the next search for originators that a STATUS did not name begins.
  var offerCursor = 0
  /// The sequence numbers of the HELLOs so far: the first and the last; none while nil.
  var hellos: (first: UInt32, last: UInt32)?
  var helloPause: Nanoseconds
  var connectedAt = Instant.never
  /// Members that got a STATUS in the first round.
  var introductions = 0
  var nextHello = Instant.never
  var nextStatus = Instant.never
  var nextCheck = Instant.never
  let times: PittacusTimes
  /// Scratch for drawing members.
  let drawn = FixedTable<UInt16>(count: 64)

  /// Where the peer is in its life.
  public internal(set) var lifecycle = Lifecycle.initialized
  /// The counters since the start.
  public internal(set) var counters = DialectCounters()

  /// The highest number of a message.
  static let numberLimit = UInt32.max - (1 << 24)
  /// The highest number that a peer may be driven to by others: 2^28 messages of its own remain.
  static let adoptionLimit = numberLimit - (1 << 28)
  /// How far a stranger may raise a peer's number with one datagram: a predecessor that counted from 1 and was
  /// restarted soon may have sent as many.
  static let adoptionStep: UInt32 = 4_096
  /// Contacts that are kept.
  static let contactLimit = 64
  /// Members from which on a peer has the name that a node of the original has at its address. Nodes of the original
  /// tell 20 originators apart, and two names for each of so many may be more.
  static let crowd = 11

  /// Creates a peer.
  ///
  /// - Parameters:
  ///   - configuration: The limits and times.
  ///   - address: Where it receives, as others reach it. It talks to peers of this family only; on the loopback to
  ///     those there, elsewhere to none of them.
  ///   - uid: Seconds of the wall clock; a restarted peer must have a later one.
  ///   - seed: Of its random choices.
  /// - Throws: `DialectError.addressUnusable` when nothing can be sent to `address`.
  public init(
    configuration: PittacusConfiguration = .init(), address: Endpoint, uid: UInt32, seed: UInt64
  ) throws(DialectError) {
    try self.init(configuration: configuration, address: address, uid: uid, milliseconds: 0, seed: seed)
  }

  /// Creates a peer that may be restarted within a second, or that receives at all addresses of its host.
  ///
  /// - Parameters:
  ///   - configuration: The limits and times.
  ///   - address: As above; for a peer that receives everywhere, the family and the port.
  ///   - uid: Seconds of the wall clock.
  ///   - milliseconds: Thousandths of that second; 32 runs in a second are told apart.
  ///   - seed: Of its random choices.
  ///   - isEverywhere: Whether it receives at all addresses of its host: then say `outside` when it is known.
  /// - Throws: `DialectError.addressUnusable` when nothing can be sent to `address`.
  public init(
    configuration: PittacusConfiguration = .init(), address: Endpoint, uid: UInt32, milliseconds: UInt32,
    seed: UInt64, isEverywhere: Bool = false
  ) throws(DialectError) {
    guard isEverywhere ? address.port != 0 : PittacusReach.isOrdinary(address) else {
      throw .addressUnusable(address)
    }
    self.init(configuration.bounded, address, uid, milliseconds, seed, isEverywhere)
  }

  private init(
    _ bounded: PittacusConfiguration, _ address: Endpoint, _ uid: UInt32, _ milliseconds: UInt32,
    _ seed: UInt64, _ isEverywhere: Bool
  ) {
    configuration = bounded
    identity = PittacusMember(endpoint: address, uid: uid)
    messageID = bounded.numbersFromUID ? identity.id.apart : identity.id
    self.isEverywhere = isEverywhere
    generator = Generator(seed: seed)
    let key = SecretKey(using: &generator)
    roster = MemberTable(capacity: bounded.members, key: key)
    originators = OriginatorTable(capacity: bounded.originators, window: bounded.window, key: key)
    log = MessageLog(messages: bounded.logMessages, bytes: bounded.logBytes, key: key)
    queue = OutputQueue(slots: bounded.outputSlots)
    limits = SourceLimits(dataRate: bounded.repairRate, statusRate: bounded.statusRate, key: key)
    announcements = AnnouncementLimit(slots: bounded.outputSlots)
    times = PittacusTimes(bounded)
    helloPause = times.helloRetry
    ownStart = bounded.numbersFromUID ? Self.firstNumber(uid: uid, milliseconds: milliseconds) : 0
    ownNumber = ownStart
    _ = originators.add(messageID, number: ownNumber, now: Instant(), idle: 0, kept: nil)
  }

  /// The number below the first one of a peer with this uid. It grows by 2^15 each second. So a peer that restarts
  /// with the same id, which has the upper half of the uid, begins above its predecessor's numbers, if that sent up
  /// to 32,768 messages a second. Nearly 2^31 messages remain for the last of them. A second has 32 parts, for peers
  /// that live for less.
  static func firstNumber(uid: UInt32, milliseconds: UInt32 = 0) -> UInt32 {
    (uid & 0xffff) << 15 + min(milliseconds, 999) * 32 / 1_000 * firstNumberStep
  }

  /// First numbers are multiples of this.
  static let firstNumberStep: UInt32 = 1_024

  /// The longest payload that `broadcast` takes, in bytes.
  public var payloadLimit: Int { configuration.datagramLimit - PittacusWire.dataHeader }

  /// The longest datagram that it receives or sends, in bytes.
  public var datagramLimit: Int { configuration.receiveLimit }

  /// The members it knows, without itself, in the order in which it met them; a new array each time.
  public var members: [Endpoint] {
    (0..<roster.count).map { roster[roster.place($0)].member.endpoint }
  }

  /// The number of members it knows, without itself.
  public var memberCount: Int { roster.count }

  /// When `advance` must be called next: at once while something waits to be sent.
  public var nextDeadline: Instant { queue.hasUnsent ? Instant() : nextTimer }

  /// Whether the queued datagrams must be sent before the engine takes one more message of `length` bytes.
  ///
  /// Queued datagrams refer to payloads in the log, so either the queue or the log may be full.
  @inline(__always)  // With -Osize, a call copies the whole engine.
  package func mustFlush(before length: Int) -> Bool {
    if queue.room <= max(configuration.fanout, directCount) { return true }
    guard let oldestUnsent else { return false }
    return log.wouldEvict(oldestUnsent, length: length)
  }

  /// When the next timer ends, apart from output that waits to be sent.
  public var nextTimer: Instant { min(min(queue.nextRepeat, nextStatus), min(nextHello, nextCheck)) }

  /// Asks contacts to take it in, again and again until one does; with none, founds a cluster.
  ///
  /// - Throws: `alreadyJoined`; `addressUnusable` for a contact of the other address family, for this peer itself,
  ///   and for an address that it cannot send to.
  public mutating func join(_ contacts: [Endpoint], now: Instant) throws(DialectError) {
    guard lifecycle == .initialized else { throw .alreadyJoined }
    for contact in contacts {
      guard isReachable(contact), !isOwn(contact) else {
        throw .addressUnusable(contact)
      }
    }
    self.contacts = Array(contacts.prefix(Self.contactLimit))
    if contacts.isEmpty {
      connect(now: now)
    } else {
      lifecycle = .joining
      nextHello = now
      greetContacts(now: now)
    }
  }

  /// Takes a message to spread. Without other members it is kept, and offered to newcomers.
  ///
  /// - Returns: The number that others deliver it with: by default these do not begin at 1, see
  ///   `PittacusConfiguration.numbersFromUID`.
  /// - Throws: `notConnected`, `payloadTooLong`, `wouldBlock`; `payloadUnfit` after 2^31 - 2^24 messages or more,
  ///   or 2^28 when others have driven it as far as they can.
  @discardableResult
  public mutating func broadcast(
    _ payload: UnsafeRawBufferPointer, now: Instant
  ) throws(DialectError) -> UInt64 {
    guard lifecycle == .connected else { throw .notConnected }
    guard payload.count <= payloadLimit else {
      throw .payloadTooLong(length: payload.count, limit: payloadLimit)
    }
    guard ownNumber < Self.numberLimit else {
      throw .payloadUnfit("all numbers of this peer are used: restart it")
    }
    guard !mustFlush(before: payload.count) else { throw .wouldBlock }
    if counters.broadcasts == 0 { chooseName(now: now) }
    ownNumber += 1
    let version = PittacusVersion(number: ownNumber, id: messageID)
    _ = originators.note(ownNumber, at: ownPlace, now: now)
    let reference = log.append(version, payload, now: now)
    counters.broadcasts += 1
    spread(reference, version.id, except: identity.endpoint, isFirstHand: true)
    return UInt64(ownNumber)
  }

  /// Leaves. Queued datagrams are still sent. The wire has no message for leaving; peers forget this one when it does
  /// not answer.
  public mutating func leave(now: Instant) {
    switch lifecycle {
    case .joining, .connected: lifecycle = queue.hasUnsent ? .leaving : .disconnected
    case .initialized: lifecycle = .disconnected
    case .leaving, .disconnected, .destroyed: return
    }
    roster.removeAll()
    queue.stopRepeating()
    (nextStatus, nextHello, nextCheck) = (.never, .never, .never)
  }

  /// Takes the name of a node of the original where there are many members. Nobody may know another one of this peer.
  ///
  /// It goes on behind the numbers that the members know of that name. So a node of the original that takes its place
  /// is heard once it has sent as many messages.
  private mutating func chooseName(now: Instant) {
    var known = -1
    for place in 0..<originators.count where !originators[place].isFormer { known += 1 }
    known = max(known, roster.count)
    guard messageID != identity.id, ownNumber == ownStart, known >= Self.crowd else { return }
    messageID = identity.id
    guard let place = originators.find(messageID) else {
      originators.rename(ownPlace, messageID)
      // Before the members had time to tell a number, a high one is safe.
      if now.since(connectedAt) >= times.tick + times.repairDelay { goOn(behind: 0) }
      return
    }
    originators.settle(0, at: ownPlace)
    ownPlace = place
    goOn(behind: originators[place].highest)
  }

  private mutating func goOn(behind number: UInt32) {
    (ownNumber, ownStart) = (number, number)
    originators.settle(number, at: ownPlace)
    originators[ownPlace].isFormer = false
  }

  mutating func connect(now: Instant) {
    (lifecycle, connectedAt) = (.connected, now)
    nextStatus = now
    nextCheck = now + times.tick
    nextHello = now + times.helloInterval
  }

  /// Sends a message to up to `fanout` random members, but not to its sender or its originator. A message of this peer
  /// goes first to a member that has answered before: members that were only named may all be gone.
  ///
  /// - Parameter isFirstHand: Whether the message is this peer's, or came from an original that sent it.
  mutating func spread(
    _ reference: UInt64, _ originator: PittacusID, except source: Endpoint, isFirstHand: Bool
  ) {
    let count = roster.count
    guard count > 0 else { return }
    oldestUnsent = oldestUnsent ?? reference
    // With few members a draw would mostly hit those that were drawn already.
    let isSmall = count <= configuration.fanout * 2
    let start = generator.below(count)
    var chosen = 0
    var tries = 0
    if originator == messageID, let place = firstProven(from: start) {
      drawn[0] = UInt16(truncatingIfNeeded: place)
      chosen = 1
      enqueue(
        .data, to: roster[place].member.endpoint, subject: reference, limit: configuration.attempts)
    }
    while chosen < configuration.fanout, tries < (isSmall ? count : configuration.fanout * 16) {
      let place = roster.place(isSmall ? (start + tries) % count : generator.below(count))
      tries += 1
      let member = roster[place].member
      guard member.endpoint != source, !member.speaks(as: originator),
        !(0..<chosen).contains(where: { Int(drawn[$0]) == place })
      else { continue }
      drawn[chosen] = UInt16(truncatingIfNeeded: place)
      chosen += 1
      enqueue(.data, to: member.endpoint, subject: reference, limit: configuration.attempts)
    }
    if isFirstHand, chosen < count { sendDirectly(reference, originator, besides: chosen) }
  }

  private func firstProven(from start: Int) -> Int? {
    for number in 0..<roster.count {
      let place = roster.place((start + number) % roster.count)
      if roster[place].isProven { return place }
    }
    return nil
  }

  mutating func enqueue(_ kind: Output, to destination: Endpoint, subject: UInt64, limit: Int = 1) {
    guard queue.append(kind, to: destination, subject: subject, limit: UInt8(clamping: limit)) else {
      counters.droppedExcess += 1
      return
    }
  }
}

/// The durations of a configuration as the engine computes with them.
struct PittacusTimes {
  let retry: Nanoseconds
  let tick: Nanoseconds
  let repairDelay: Nanoseconds
  let originatorIdle: Nanoseconds
  let helloRetry: Nanoseconds
  let helloInterval: Nanoseconds
  /// Silence after which a member that owes an answer is forgotten.
  let patience: Nanoseconds

  /// Time in which nobody is asked for the same again.
  static let askPause: Nanoseconds = 100_000_000

  init(_ configuration: PittacusConfiguration) {
    retry = configuration.retryInterval.asNanoseconds
    tick = configuration.tickInterval.asNanoseconds
    repairDelay = configuration.repairDelay.asNanoseconds
    originatorIdle = configuration.originatorIdle.asNanoseconds
    helloRetry = configuration.helloRetry.asNanoseconds
    helloInterval = configuration.helloInterval.asNanoseconds
    patience = retry.multipliedReportingOverflow(by: UInt64(configuration.attempts)).partialValue
  }
}
