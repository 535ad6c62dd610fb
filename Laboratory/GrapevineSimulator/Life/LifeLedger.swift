// The settings and messages that a cluster must know, as the outside world saw them.

import GrapevineCore

/// The settings that members wrote, by cause and effect.
///
/// A write replaces those that its member had seen. So the writes of a key that nobody has replaced are its possible ends:
/// one, unless members wrote without knowing of each other.
struct SettingsLedger {
  /// A value, or nil for a removal.
  private struct Write {
    var value: [UInt8]?
    var member: Int
    var second: UInt64
    /// The ends before it, which count again if it is lost with its only member.
    var replaced: [[UInt8]?]
  }

  private var ends: [[UInt8]: [[UInt8]?]] = [:]
  /// The writes since the last check.
  private var recent: [(key: [UInt8], write: Write)] = []
  /// By key, the runs whose removals are possible ends and may not have reached every member.
  private var removers: [[UInt8]: Set<MemberID>] = [:]
  private(set) var count = 0
  /// When something was removed last.
  private(set) var lastRemoval: UInt64 = 0

  /// Notes a write.
  ///
  /// - Parameters:
  ///   - seen: The value that its member saw before; nil for none.
  ///   - writers: The run that writes, and those whose removals of the key it has received.
  mutating func note(
    _ value: [UInt8]?, at key: [UInt8], seen: [UInt8]?, by member: Int,
    writers: (own: MemberID, seen: Set<MemberID>),
    second: UInt64
  ) {
    let before = ends[key] ?? [nil]
    // A member also sees no value when it refuses the tuple for its date. It has not replaced a removal then.
    if seen == nil { removers[key]?.subtract(writers.seen) }
    ends[key] = before.filter { $0 != seen || seen == nil && !removers[key, default: []].isEmpty } + [value]
    if value == nil { removers[key, default: []].insert(writers.own) }
    let write = Write(value: value, member: member, second: second, replaced: before)
    recent.append((key, write))
    count += 1
    if value == nil { lastRemoval = second }
  }

  /// The latest write of a key is dated before any removal: "Its own writes lose to earlier writes and removals of the same keys."
  mutating func noteBackdated(at key: [UInt8]) {
    if recent.last?.write.replaced.contains(nil) == true { ends[key]?.append(nil) }
  }

  /// A member lost what it wrote lately, if nobody else had it yet.
  mutating func lose(member: Int, since second: UInt64) {
    for (key, write) in recent.reversed() where write.member == member && write.second >= second {
      // A write that another member has replaced brings nothing back.
      guard ends[key]?.contains(write.value) == true else { continue }
      ends[key] = (ends[key] ?? []) + write.replaced
    }
  }

  /// The keys at which a map differs from every possible end. What a map shows is from then on the only one.
  mutating func wrong(in map: [[UInt8]: [UInt8]]) -> [String] {
    var wrong: [String] = []
    (removers, recent) = ([:], [])
    for (key, ends) in ends.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
      let value = map[key]
      if !ends.contains(value) { wrong.append("\(name(key)) is \(name(value)), not \(ends.map(name))") }
      self.ends[key] = [value]
    }
    return wrong
  }

  private func name(_ bytes: [UInt8]?) -> String {
    bytes.map { String(decoding: $0, as: UTF8.self) } ?? "removed"
  }
}

/// The messages that were sent, and who got them.
struct MessageLedger {
  private struct Sent {
    var id: MessageID
    /// The member that sent it; nil for others.
    var sender: Int?
    var process: Int
    var number: Int
    /// Members that must still get it or report it: they were there when it was sent, or away with their data.
    var due: Set<Int>
    /// Members whose present run has sent or received it.
    var witnesses: Set<Int>
    /// Members whose data directory has its number.
    var keepers: Set<Int> = []
    /// The processes that have received it.
    var holders: [Int] = []
    /// Whether the last member that had it has stopped.
    var isOrphan: Bool = false
    /// Members that lacked it when they were told that neighbours have forgotten senders.
    var warned: Set<Int> = []

    /// Members that can announce its number while they run.
    var knowers: Set<Int> { witnesses.union(keepers) }
  }

  private var sent: [[UInt8]: Sent] = [:]
  /// By member, the messages that came, and whether a run has ended since then without a last record.
  private var came: [Int: [[UInt8]: Bool]] = [:]
  /// The members that each message was promised to.
  private var promised: [MemberID: [(sequence: UInt64, members: Set<Int>)]] = [:]
  /// Messages that gaps named at members to which they were not promised.
  private(set) var earlyLosses: Int = 0
  /// The notices `sendersForgotten`, and those of them at a member that lacked nothing.
  private(set) var forgottenNotices: Int = 0
  private(set) var needlessNotices: Int = 0
  /// By process, how many messages of others it has reported as possibly lost when it left.
  private var reported: [Int: Int] = [:]
  private var noted = 0
  private(set) var twice: [String] = []
  var count: Int { sent.count }

  mutating func note(_ text: [UInt8], as id: MessageID, from sender: Int?, process: Int, to members: Set<Int>)
  {
    noted += 1
    promised[id.origin, default: []].append((id.sequence, members))
    sent[text] = Sent(
      id: id, sender: sender, process: process, number: noted, due: members,
      witnesses: sender.map { [$0] } ?? [])
  }

  /// A sender was killed. What nobody has heard is gone with it, as when it was cut off.
  mutating func loseUnheard(from sender: Int) {
    sent = sent.filter { text, message in
      message.sender != sender || came.contains { $0 != sender && $1[text] != nil }
    }
  }

  /// A process reported that its last `count` messages may be lost.
  ///
  /// - Returns: The number of messages that nobody has received.
  mutating func excuse(_ count: Int, of process: Int) -> Int {
    let last = sent.filter { $0.value.process == process }.sorted { $0.value.number < $1.value.number }
      .suffix(count)
    for (text, _) in last { sent[text] = nil }
    reported[process] = count
    return last.count { text, _ in !came.values.contains { $0[text] != nil } }
  }

  mutating func noteDelivery(_ text: [UInt8], to member: Int, isMarked: Bool) {
    sent[text]?.due.remove(member)
    sent[text]?.witnesses.insert(member)
    if let mayRepeat = came[member, default: [:]].updateValue(false, forKey: text), !(mayRepeat && isMarked) {
      twice.append("member \(member) got \(String(decoding: text, as: UTF8.self)) twice")
    }
  }

  mutating func noteHeld(_ text: [UInt8], by process: Int) { sent[text]?.holders.append(process) }

  /// Whether a message that no member has heard is one of those that a leaving holder has reported: "It also counts messages of
  /// others".
  private mutating func takeReport(of message: Sent) -> Bool {
    guard message.knowers.isEmpty,
      let holder = message.holders.last(where: { reported[$0, default: 0] > 0 })
    else { return false }
    reported[holder, default: 0] -= 1
    return true
  }

  /// A member reported a gap.
  mutating func noteLoss(_ numbers: ClosedRange<UInt64>, of origin: MemberID, at member: Int) {
    earlyLosses += promised[origin, default: []].count {
      numbers.contains($0.sequence) && !$0.members.contains(member)
    }
    for (text, message) in sent where message.id.origin == origin && numbers.contains(message.id.sequence) {
      sent[text]?.due.remove(member)
    }
  }

  /// A member got the notice `sendersForgotten`, which stands for the gaps that nobody can name.
  mutating func noteForgotten(at member: Int) {
    let lacking: [[UInt8]] = sent.filter { $0.value.due.contains(member) }.map(\.key)
    for text in lacking { sent[text]?.warned.insert(member) }
    (forgottenNotices, needlessNotices) = (forgottenNotices + 1, needlessNotices + (lacking.isEmpty ? 1 : 0))
  }

  /// A member ends.
  ///
  /// Nobody learns of a message if "all members that had it end without a data directory".
  ///
  /// - Parameters:
  ///   - isClean: Whether it has written its last record. Otherwise messages may come again, with a mark.
  ///   - returns: Whether it returns with its data directory, so that its messages stay due.
  ///   - running: The members that are connected.
  ///   - isRecorded: Whether its data directory has the number of a message.
  mutating func end(
    _ member: Int, isClean: Bool, returns: Bool, running: Set<Int> = [],
    isRecorded: (MessageID) -> Bool = { _ in false }
  ) {
    came[member] = !returns ? nil : isClean ? came[member] : came[member]?.mapValues { _ in true }
    for (text, message) in sent where message.knowers.contains(member) {
      sent[text]?.witnesses.remove(member)
      sent[text]?.keepers.remove(member)
      if returns, isRecorded(message.id) { sent[text]?.keepers.insert(member) }
      if sent[text]?.knowers.isEmpty == true {
        sent[text]?.due.formIntersection(running)
        sent[text]?.isOrphan = true
      }
    }
    for (text, message) in sent where message.isOrphan && message.knowers.isEmpty {
      sent[text]?.due.remove(member)
    }
    guard !returns else { return }
    for text in sent.keys { sent[text]?.due.remove(member) }
    promised = promised.mapValues { $0.map { ($0.sequence, $0.members.subtracting([member])) } }
  }

  /// Whether a present member lacks a message that another member has.
  func isAwaited(at present: Set<Int>) -> Bool {
    sent.values.contains {
      !$0.knowers.isDisjoint(with: present) && !$0.due.subtracting($0.warned).isDisjoint(with: present)
    }
  }

  /// The messages that present members neither got nor reported as lost. Absent members are asked the next time.
  mutating func missing(at present: Set<Int>) -> [String] {
    var missing: [String] = []
    for (text, message) in sent.sorted(by: { $0.value.number < $1.value.number }) {
      guard
        message.knowers.isEmpty || !message.witnesses.isEmpty || !message.keepers.isDisjoint(with: present)
      else { continue }
      if !message.due.isEmpty, takeReport(of: message) {
        sent[text] = nil
        continue
      }
      for member in message.due.intersection(present).subtracting(message.warned).sorted() {
        missing.append("member \(member) lacks \(String(decoding: text, as: UTF8.self))")
      }
      sent[text]?.due.subtract(present)
    }
    sent = sent.filter { !$0.value.due.isEmpty }
    defer { (twice, reported) = ([], [:]) }
    return missing + twice
  }
}
