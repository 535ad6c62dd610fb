// Real cores that offer a role, on a network in virtual time.

import Grapevine
import Synchronization
import Testing

/// Members that start every key that they may, and a record of all instances.
final class OwnerWorld {
  final class Instance: Sendable {
    let isAskedToEnd = Atomic(false)
  }

  final class Member {
    var node: Node
    var effects = Effects(for: Configuration())
    var ownership = Ownership(role: "rooms")
    let number: UInt32
    let endpoint: Endpoint
    /// The error of its time of day, and a further one of the clock from which its terms begin, in milliseconds.
    var clockError: Int64
    let skew: UInt64
    /// Whether it offers the role, or only calls.
    var isHost = true
    var readsRecords = true
    var store: UInt64?
    var notices: [Notice.Kind] = []
    var instances: [String: (instance: Instance, term: OwnerTerm, endsAt: Instant)] = [:]
    var written: RoleRecord?
    var isDue = true
    var readAt = Instant.never
    var hasOffered = false
    var pausedUntil = Instant()
    var side = 0
    /// What its datagrams take longer than those of the others.
    var delay: Nanoseconds = 0

    init(_ number: UInt32, name: String, seed: UInt64) throws {
      self.number = number
      var configuration = Configuration()
      configuration.membership?.name = name
      (endpoint, skew) = (Endpoint(ipv4: 0x0a00_0000 + number, port: 7946), seed % 3_600_000)
      // Any two are within `clockSkew` of each other.
      clockError = Int64(seed >> 32) % 50_000 - 25_000
      node = try Node(
        configuration: configuration, identity: MemberID(seed), seed: seed, receiveWindow: 512,
        advertised: endpoint)
      effects.wantChanges(true)
    }
  }

  static let keys = (0..<12).map { "room/\($0)" }
  static let millisecond: UInt64 = 1_000_000
  /// The longest time that an instance needs to end.
  static let endTime = 200 * millisecond

  private(set) var now = Instant(nanoseconds: 1_000 * millisecond)
  private(set) var members: [Member] = []
  var generator: Generator
  var introductionTime = 200 * millisecond
  /// The time for which changed records wait, so that a few hosts behave as those of a large role do.
  var batchTime: Nanoseconds = 0
  /// The share of datagrams that are lost, and the pairs of members that cannot reach each other.
  var loss = 0.0
  var isBlocked: (Member, Member) -> Bool = { _, _ in false }
  /// Whether members learn that they were declared failed. A refutation may overtake that news.
  var reportsVerdicts = true
  /// Whether every tick checks that no step was due before its deadline.
  var checksDeadlines = true
  /// The questions of `grapevine owner`; nil for none.
  var cron: OwnerCron?
  /// The database and the updates of the instances; nil for none.
  var store: OwnerStore?
  private let rules: RoleRules
  private let latency: Nanoseconds
  private var packets: [(at: Instant, from: Member, to: Endpoint, bytes: [UInt8])] = []
  private var started: UInt32 = 0
  /// For each key, its greatest term, and when it last had an instance that took calls.
  private(set) var greatest: [String: OwnerTerm] = [:]
  private var servedAt: [String: Instant] = [:]
  var findings = Findings()

  /// What has happened since it was reset.
  struct Findings {
    /// When two instances of a key last existed, and when two last took calls.
    var overlapAt: Instant?
    var servedTwiceAt: Instant?
    var longestGap: Nanoseconds = 0
    var lesserTerms = 0
    var starts = 0
    var writes = 0
  }

  init(seed: UInt64, latency: Nanoseconds, rules: RoleRules = RoleRules(leastMembers: 1)) {
    (generator, self.latency, self.rules) = (Generator(seed: seed), latency, rules)
  }

  @discardableResult
  func start(clockError: Int64? = nil, isHost: Bool = true, side: Int = 0, as former: Member? = nil) throws
    -> Member
  {
    started += 1
    let number = former?.number ?? started
    let member = try Member(number, name: "m\(number)", seed: generator.next())
    member.side = side
    (member.clockError, member.isHost) = (clockError ?? member.clockError, isHost)
    member.node.setTimeOfDay(milliseconds: timeOfDay(member), now: now)
    member.node.join(
      members.filter { $0.side == side }.prefix(1).map(\.endpoint), now: now, into: &member.effects)
    members.append(member)
    return member
  }

  private func timeOfDay(_ member: Member) -> UInt64 {
    UInt64(86_400_000 + member.clockError) + now.nanoseconds / Self.millisecond
  }

  func kill(_ member: Member) { members.removeAll { $0 === member } }

  /// Ends a member as `GossipNode.leave` does.
  func leave(_ member: Member) {
    member.ownership.withdraw(now: now)
    member.isDue = true
    run(60_000) { member.written == nil }
    member.node.leave(now: now, into: &member.effects)
    run(60_000) { member.node.lifecycle == .disconnected }
    kill(member)
  }

  /// Whether each key has one instance, with its greatest term.
  var isSettled: Bool {
    Self.keys.allSatisfy { key in
      let all = members.compactMap { $0.instances[key] }
      return all.count == 1 && all[0].term == greatest[key] && all[0].endsAt == .never
    }
  }

  /// Whether each key has one instance. Its term may be lower than that of a host that it never heard of.
  var runsEachKey: Bool {
    Self.keys.allSatisfy { key in members.count { $0.instances[key]?.endsAt == .never } == 1 }
  }

  /// Whether all members know so many hosts.
  func isWhole(hosts: Int) -> Bool {
    members.allSatisfy { $0.ownership.placement.members.count == hosts && !$0.ownership.isCutOff }
  }

  func run(_ milliseconds: UInt64, until isDone: () -> Bool = { false }) {
    let end = now + milliseconds * Self.millisecond
    while now < end, !isDone() {
      now = now + 10 * Self.millisecond
      for member in members where now >= member.pausedUntil { step(member) }
      store?.step(now: now)
      packets.removeAll { $0.at + 20_000 * Self.millisecond < now }
      for key in Self.keys { judge(key) }
      cron?.step(
        members.filter { now >= $0.pausedUntil }, batchTime: batchTime, now: now + 5 * Self.millisecond)
    }
  }

  private func step(_ member: Member) {
    let wasPaused =
      now.since(member.node.nextDeadline) >= 3_000 * Self.millisecond && member.pausedUntil != Instant()
    member.pausedUntil = Instant()
    let arrived = packets.filter { $0.to == member.endpoint && $0.at <= now }
    packets.removeAll { $0.to == member.endpoint && $0.at <= now }
    member.node.setTimeOfDay(milliseconds: timeOfDay(member), now: now)
    for packet in arrived where packet.from.side == member.side && !isBlocked(packet.from, member) {
      if loss > 0, generator.chance(loss) { continue }
      packet.bytes.withUnsafeBytes {
        member.node.receive($0.bytes, from: packet.from.endpoint, now: now, into: &member.effects)
      }
    }
    member.node.advance(now: now, into: &member.effects)
    let isAccused = reportsVerdicts && member.effects.notices.contains { $0.kind == .declaredFailed }
    if wasPaused || isAccused && !rules.hasQuorum {
      member.ownership.lapse(now: now)
      member.isDue = true
    }
    if member.readsRecords { follow(member) } else { member.effects.removeChanges() }
    store?.serve(on: member, now: now)
    member.effects.removeNotices()
    member.effects.removeEvents()
    var hasMore = true
    while hasMore {
      hasMore = member.node.flush(now: now, into: &member.effects)
      for index in 0..<member.effects.datagrams.count {
        let destination = member.effects.datagrams.record(index).destination
        packets.append(
          (now + (latency + member.delay), member, destination, Array(member.effects.datagrams.bytes(index))))
      }
      member.effects.removeDatagrams()
    }
  }

  /// Does the work of `NodeRoles` and of a host of entities.
  private func follow(_ member: Member) {
    if member.isHost, !member.hasOffered, member.node.isReady, let own = member.node.ownMember {
      member.ownership.offer(
        as: KeyOwner(id: own.id, run: own.run), rules, store: member.store,
        introducedAt: now + (introductionTime + 8 * latency))
      (member.hasOffered, member.isDue) = (true, true)
    }
    for (key, entry) in member.instances where entry.endsAt <= now {
      member.ownership.release(key)
      (member.instances[key], member.isDue) = (nil, true)
    }
    if member.effects.changes.count > 0 {
      member.readAt = min(member.readAt, now + (member.ownership.batchTime > 0 ? batchTime : 0))
    }
    member.effects.removeChanges()
    guard member.isDue || now >= member.readAt || now >= member.ownership.deadline else {
      return member.readAt != .never ? () : checkDeadline(of: member)
    }
    member.ownership.step(member.node, now: now, milliseconds: member.skew + timeOfDay(member))
    member.readAt = .never
    member.node.callRoll(of: member.ownership.calledHosts, now: now)
    member.notices += member.ownership.takeNotices().map(\.kind)
    for end in member.ownership.takeEnds() { end() }
    for (key, entry) in member.instances.sorted(by: { $0.key < $1.key })
    where entry.endsAt == .never && entry.instance.isAskedToEnd.load(ordering: .relaxed) {
      member.instances[key]?.endsAt = now + generator.next() % Self.endTime
    }
    for key in Self.keys { start(key, on: member) }
    member.isDue = !write(member)
  }

  /// A step without news and before the deadline must change nothing, since a node would not make it.
  private func checkDeadline(of member: Member) {
    // A lost lease is looked at four times a second. The long runs with a store leave this check to the others.
    guard !member.ownership.isCutOff, checksDeadlines, store == nil else { return }
    var copy = member.ownership
    copy.step(member.node, now: now, milliseconds: member.skew + timeOfDay(member))
    let starts = Self.keys.contains { copy.acquire($0, end: {}) != nil }
    if starts || copy.record != member.ownership.record { Issue.record("a step was due at \(now)") }
  }

  private func start(_ key: String, on member: Member) {
    let instance = Instance()
    guard
      let term = member.ownership.acquire(key, end: { instance.isAskedToEnd.store(true, ordering: .relaxed) })
    else { return }
    member.instances[key] = (instance, term, .never)
    findings.starts += 1
    if term < greatest[key] ?? term { findings.lesserTerms += 1 } else { greatest[key] = term }
  }

  private func write(_ member: Member) -> Bool {
    guard case let record = member.ownership.record, record != member.written, let key = member.ownership.key
    else { return true }
    let version = try? key.bytes.withUnsafeBytes { key in
      guard let record else { return try member.node.removeTuple(at: key, now: now, into: &member.effects) }
      return try BinaryCoding.encode(record).withUnsafeBytes {
        try member.node.publish($0, at: key, lifetime: .ephemeral, now: now, into: &member.effects)
      }
    }
    if version != nil { (member.written, findings.writes) = (record, findings.writes + 1) }
    return version != nil
  }

  private func judge(_ key: String) {
    var (existing, serving) = (0, 0)
    for member in members {
      guard let entry = member.instances[key] else { continue }
      existing += 1
      if entry.endsAt == .never, member.pausedUntil == Instant() { serving += 1 }
    }
    if existing > 1 { findings.overlapAt = now }
    if serving > 1 { findings.servedTwiceAt = now }
    guard serving > 0 else { return }
    findings.longestGap = max(findings.longestGap, now.since(servedAt[key] ?? now))
    servedAt[key] = now
  }
}
