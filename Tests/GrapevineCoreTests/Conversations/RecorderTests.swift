import Testing

@testable import GrapevineCore

/// A member with a data directory, driven as the library drives it.
private final class RecordedMember {
  var record: StoredMessages?
  var marks: [UInt8]?
  var boot: UInt64 = 1
  /// Whether records reach the disk.
  var isWriting = true
  var unread: [MessageID] = []
  var readsEvents = true
  /// Whether an orderly end saves the log.
  var savesLog = false
  private var log: [UInt8]?
  /// The texts of this run, with `*` before those that may be repeated and `<` before history.
  private(set) var texts: [String] = []
  private(set) var member: Member?
  private var recorder: MessageRecorder?
  private let world: World
  private var clockError: Int64 = 0

  init(in world: World) { self.world = world }

  private var time: MachineTime {
    let uptime = world.now.nanoseconds / 1_000_000
    return MachineTime(timeOfDay: UInt64(Int64(86_400_000 + uptime) + clockError), uptime: uptime)
  }

  func start(clockError: Int64 = 0, configuration: Configuration = World.small, isAlone: Bool = false) throws
  {
    let id = UInt64(100 + world.members.count)
    let member = try world.add(9, id: id, configuration: configuration)
    (self.member, self.clockError, member.clockError, texts) = (member, clockError, clockError, [])
    member.takesDeliveries = false
    var recorder = MessageRecorder(record, marks: marks, hadRun: false, run: 2 * id, boot: boot, at: time)
    let first = recorder.takeFirstFiles()
    (marks, record) = (first.marks, isWriting ? first.record : record)
    recorder.recall(into: &member.node, at: time, now: world.now)
    if var rest = log.take()?[...] {
      _ = recorder.restoreLog(into: &member.node, now: world.now) { bytes in
        guard rest.count >= bytes.count else { return false }
        bytes.copyBytes(from: rest.prefix(bytes.count))
        rest = rest.dropFirst(bytes.count)
        return true
      }
    }
    self.recorder = recorder
    try world.subscribe("wanted", by: member)
    world.join(member, isAlone ? [] : [World.endpoint(1)])
  }

  func run(_ milliseconds: UInt64) {
    for _ in 0..<milliseconds / 10 {
      world.run(10)
      step()
    }
  }

  private func unhandled(by member: Member) -> Unhandled {
    member.effects.adding(to: Unhandled(messages: unread, events: readsEvents ? [] : member.events))
  }

  private func step() {
    guard let member, var recorder else { return }
    if member.node.lifecycle == .connected { recorder.didJoin(at: time) }
    let next = recorder.advance(&member.node, now: world.now, time: { time }, isStored: { isWriting }) {
      unhandled(by: member)
    }
    if isWriting { record = next ?? record }
    recorder.willHandOver(member.effects.deliveries)
    _ = recorder.writeMarks { bytes, offset in
      let end = min(marks?.count ?? 0, offset + bytes.count)
      marks?.replaceSubrange(offset..<end, with: bytes)
      return true
    }
    for index in 0..<member.effects.deliveries.count {
      let traits = member.effects.deliveries.record(index).traits
      let text = String(decoding: member.effects.deliveries.payload(index), as: UTF8.self)
      texts.append((traits.contains(.repeated) ? "*" : "") + (traits.contains(.history) ? "<" : "") + text)
    }
    member.effects.removeDeliveries()
    self.recorder = recorder
  }

  func stop(isKill: Bool) {
    guard let member else { return }
    if !isKill {
      record = recorder?.last(&member.node, unhandled: unhandled(by: member), at: time, now: world.now)
      marks = recorder?.takeFirstFiles().marks
      var saved: [UInt8] = []
      _ = recorder?.saveLog(of: member.node, now: world.now) { bytes in
        saved += bytes
        return true
      }
      log = savesLog ? saved : nil
    }
    world.crash(member)
    (self.member, unread) = (nil, [])
  }
}

@Suite("Repetitions are marked by number")
struct RecorderTests {
  private let world = World()
  private let sender: Member
  private let reader: RecordedMember

  init() throws {
    sender = try world.cluster(1)[0]
    reader = RecordedMember(in: world)
  }

  /// Kills the reader just after a message that follows a quiet spell, and sends another while it is away.
  private func killAfterQuiet() throws {
    try reader.start()
    reader.run(100)
    try world.broadcast("first", from: sender)
    reader.run(20_000)
    try world.broadcast("crashes its reader", from: sender)
    reader.run(20)
    #expect(reader.texts == ["first", "crashes its reader"])
    reader.stop(isKill: true)
    try world.broadcast("missed", from: sender)
  }

  private func textsAfterRestart(clockError: Int64 = 0) throws -> [String] {
    try reader.start(clockError: clockError)
    reader.run(10_000)
    try world.broadcast("new", from: sender)
    reader.run(1_000)
    return reader.texts
  }

  @Test(arguments: [0, -3_600_000, 3_600_000] as [Int64])
  func `after a quiet spell and a kill, only the last message is marked, whatever the clock says`(
    error: Int64
  ) throws {
    try killAfterQuiet()
    #expect(try textsAfterRestart(clockError: error) == ["*crashes its reader", "missed", "new"])
  }

  @Test func `the mark outlasts a run that ends in order without the message`() throws {
    try killAfterQuiet()
    world.cut((1, 9))
    try reader.start()
    reader.run(1_000)
    reader.stop(isKill: false)
    (world.isLost, reader.boot) = ({ _ in false }, 2)
    #expect(try textsAfterRestart() == ["*crashes its reader", "missed", "new"])
  }

  enum Damage: CaseIterable { case powerCut, unknownBoot, releasedRecord, missingMarks, changedBit, cutShort }

  @Test(arguments: Damage.allCases)
  func `without the numbers, all messages from before the start are marked`(damage: Damage) throws {
    try killAfterQuiet()
    switch damage {
    case .powerCut: reader.boot = 2
    case .unknownBoot: reader.boot = 0
    case .releasedRecord: reader.record?.run = 0
    case .missingMarks: reader.marks = nil
    case .changedBit: reader.marks?[100] ^= 1
    case .cutShort: reader.marks?.removeLast(3)
    }
    world.run(60_000)
    #expect(try textsAfterRestart() == ["*crashes its reader", "*missed", "new"])
  }

  @Test func `a run that could write no record has its messages marked`() throws {
    try reader.start()
    reader.run(1_000)
    reader.stop(isKill: false)
    reader.isWriting = false
    #expect(try textsAfterRestart() == ["new"])
    reader.stop(isKill: true)
    #expect(try textsAfterRestart() == ["*new", "new"])
  }

  @Test func `a clock that is behind turns no missed message into history`() throws {
    var skipping = World.small
    skipping.deliversHistory = false
    try world.broadcast("old", from: sender)
    try reader.start(configuration: skipping)
    reader.run(2_000)
    reader.stop(isKill: false)
    try world.broadcast("missed", from: sender)
    world.run(3_000)
    try reader.start(clockError: -3_600_000, configuration: skipping)
    reader.run(10_000)
    #expect(reader.texts == ["missed"])
  }

  @Test func `the start outlasts a kill before the first record`() throws {
    try world.broadcast("old", from: sender)
    try reader.start()
    reader.isWriting = false
    reader.run(1_000)
    reader.stop(isKill: true)
    try world.broadcast("missed", from: sender)
    #expect(try textsAfterRestart() == ["*<old", "missed", "new"])
  }

  @Test func `a message of another topic that follows an unread one is not recorded`() throws {
    try reader.start()
    reader.run(100)
    try world.broadcast("unread", from: sender, topic: "wanted", order: .causal)
    try world.broadcast("carries the order", from: sender, topic: "other", order: .causal)
    reader.unread = [MessageID(origin: sender.id, sequence: 1)]
    reader.run(1_000)
    let origin = reader.record?.taken.origins.first { $0.member == sender.id }
    #expect(origin == TakenMessages.Origin(member: sender.id, floor: 0))
    reader.unread = []
    reader.run(1_000)
    #expect(reader.record?.taken.origins.first { $0.member == sender.id }?.floor == 2)
  }

  @Test(arguments: [false, true])
  func `the answer to a member's own message follows the unread ones after a restart`(isKill: Bool) throws {
    let other = try world.add(2)
    world.join(other, [sender.endpoint])
    for member in [sender, other] { try world.subscribe("wanted", by: member) }
    try reader.start()
    reader.run(5_000)
    try world.broadcast("unread", from: sender, topic: "wanted", order: .causal)
    reader.unread = [MessageID(origin: sender.id, sequence: 1)]
    reader.run(100)
    try world.broadcast("own", from: try #require(reader.member), topic: "wanted", order: .causal)
    reader.run(1_000)
    reader.stop(isKill: isKill)
    try world.broadcast("answer", from: other, topic: "wanted", order: .causal)
    world.run(100)
    // The unread message is the last to return.
    let unread = Array("unread".utf8)
    world.isLost = { $0.bytes.contains(unread) }
    try reader.start()
    reader.run(1_000)
    #expect(reader.texts.isEmpty)
    world.isLost = { _ in false }
    reader.run(5_000)
    #expect(reader.texts == (isKill ? ["*unread", "*own", "answer"] : ["unread", "answer"]))
  }

  /// Lets the reader broadcast two causal messages while one of the sender is unread, and returns the names of all three.
  private func sendBehindUnread() throws -> [MessageID] {
    try world.subscribe("wanted", by: sender)
    try reader.start()
    reader.run(5_000)
    let member = try #require(reader.member)
    try world.broadcast("unread", from: sender, topic: "wanted", order: .causal)
    reader.unread = [MessageID(origin: sender.id, sequence: 1)]
    reader.run(100)
    let own = try ["first", "second"].map {
      MessageID(
        origin: member.id, sequence: try world.broadcast($0, from: member, topic: "wanted", order: .causal))
    }
    reader.run(100)
    return reader.unread + own
  }

  @Test(arguments: [0, 1, 2])
  func `own causal messages that a reader has left unread return after a restart`(read: Int) throws {
    let messages = try sendBehindUnread()
    reader.unread += messages.dropFirst(1 + read)
    reader.stop(isKill: false)
    try reader.start()
    reader.run(5_000)
    #expect(
      reader.texts == [["unread", "first", "second"], ["unread", "*first", "second"], ["unread"]][read])
  }

  @Test func `own messages that a reader has handled in order do not return after a restart`() throws {
    try reader.start()
    reader.run(5_000)
    let member = try #require(reader.member)
    try world.broadcast("handled", from: sender, topic: "wanted", order: .causal)
    reader.run(100)
    let numbers = try ["first", "second", "unread"].map {
      try world.broadcast($0, from: member, topic: "wanted", order: .causal)
    }
    reader.unread = [MessageID(origin: member.id, sequence: numbers[2])]
    reader.run(1_000)
    reader.stop(isKill: false)
    try reader.start()
    reader.run(5_000)
    #expect(reader.texts == ["unread"])
  }

  @Test func `own messages that still wait for an unread one at the next end stay passed over`() throws {
    _ = try sendBehindUnread()
    reader.stop(isKill: false)
    let unread = Array("unread".utf8)
    world.isLost = { $0.bytes.contains(unread) }
    try reader.start()
    reader.run(2_000)
    try #require(reader.member?.node.order.held.count == 2)
    reader.stop(isKill: false)
    world.isLost = { _ in false }
    try reader.start()
    reader.run(5_000)
    #expect(reader.texts == ["unread"])
  }

  @Test func `own messages behind one that stays unread for many restarts never return unmarked`() throws {
    let unread = try sendBehindUnread()[0]
    for _ in 0...OwnRuns.limit + 1 {
      reader.stop(isKill: false)
      reader.unread = [unread]
      try reader.start()
      reader.run(1_000)
      #expect(reader.texts.filter { !$0.hasPrefix("*") } == ["unread"])
    }
  }

  @Test func `own messages that nobody has any more are no loss after a restart`() throws {
    let messages = try sendBehindUnread()
    reader.stop(isKill: false)
    world.run(10_000)
    world.overrun(from: sender)
    try reader.start()
    reader.run(60_000)
    let member = try #require(reader.member)
    let origins = member.gaps.compactMap { if case .gap(let origin, _, _, _, _) = $0 { origin } else { nil } }
    #expect(Set(origins) == [sender.id])
    #expect(member.node.broadcasts.streams.floor(of: messages[2].origin.value) == messages[2].sequence)
  }

  @Test func `an own large message whose content has expired is no loss after a restart`() throws {
    _ = try sendBehindUnread()
    let content = [UInt8](repeating: 7, count: 100_000)
    _ = try world.broadcast(
      large: content, from: try #require(reader.member), topic: "wanted", order: .causal)
    reader.run(1_000)
    reader.stop(isKill: false)
    world.run(100_000)
    try reader.start()
    reader.run(60_000)
    #expect(reader.texts == ["unread"] && reader.member?.gaps == [])
  }

  @Test func `a first neighbour other than the sender does not decide that a large message is lost`() throws {
    var configuration = World.small
    configuration.transfers?.linger = .seconds(300)
    let holder = try world.add(2, configuration: configuration)
    world.join(holder, [sender.endpoint])
    try reader.start()
    reader.run(1_000)
    reader.stop(isKill: false)
    world.run(10_000)
    let text = String(repeating: "x", count: 100_000)
    _ = try world.broadcast(large: Array(text.utf8), from: sender)
    // The sender drops the content meanwhile.
    world.run(40_000)
    world.cut((2, 9))
    try reader.start()
    reader.run(1_000)
    world.isLost = { _ in false }
    world.join(try #require(reader.member), [holder.endpoint])
    reader.run(10_000)
    #expect(reader.texts.map(\.count) == [text.count] && reader.member?.gaps == [])
  }

  @Test func `a member that restarts alone lets its next message follow those behind an unread one`() throws {
    let other = try world.add(2)
    world.join(other, [sender.endpoint])
    try world.subscribe("wanted", by: other)
    reader.savesLog = true
    _ = try sendBehindUnread()
    world.isLost = { _ in true }
    try world.broadcast("last", from: try #require(reader.member), topic: "wanted", order: .fifo)
    reader.stop(isKill: false)
    try reader.start(isAlone: true)
    let member = try #require(reader.member)
    try world.broadcast("next", from: member, topic: "wanted", order: .fifo)
    // The earlier message is the last to arrive.
    let last = Array("last".utf8)
    world.isLost = { $0.bytes.contains(last) }
    world.join(member, [other.endpoint])
    reader.run(2_000)
    world.isLost = { _ in false }
    reader.run(10_000)
    #expect(other.texts == ["unread", "first", "second", "last", "next"])
  }

  @Test(arguments: [false, true], [false, true])
  func `a gap is reported again after a restart, unless the program had handled it`(
    wasHandled: Bool, isKill: Bool
  ) throws {
    try reader.start()
    reader.run(1_000)
    world.cut((1, 9))
    reader.run(10_000)
    world.overrun(from: sender)
    (world.isLost, reader.readsEvents) = ({ _ in false }, wasHandled)
    reader.run(30_000)
    let lost = try #require(reader.member).reported(of: sender)
    reader.stop(isKill: isKill)
    #expect(try lost > 0 && textsAfterRestart() == ["new"])
    #expect(reader.member?.reported(of: sender) == (wasHandled ? 0 : lost))
  }

  @Test(arguments: [1, 3] as [UInt64], [false, true])
  func `unread messages that no other member has are reported by the next run`(first: UInt64, isKill: Bool)
    throws
  {
    try reader.start()
    reader.run(100)
    for text in ["a", "b", "c"] { try world.broadcast(text, from: sender) }
    reader.unread = (first...3).map { MessageID(origin: sender.id, sequence: $0) }
    reader.run(1_000)
    reader.stop(isKill: isKill)
    world.crash(sender)
    world.join(try world.add(1, id: 777), [])
    try reader.start()
    reader.run(70_000)
    #expect(reader.member?.gaps == [.gap(origin: sender.id, first: first, last: 3, missing: 4 - first)])
  }

  @Test func `a loop of crashes leaves a bounded number of rows`() {
    var (record, marks): (StoredMessages?, [UInt8]?)
    let time = MachineTime(timeOfDay: 1, uptime: 1)
    for run in 1...1_100 as ClosedRange<UInt64> {
      var recorder = MessageRecorder(record, marks: marks, hadRun: false, run: 2 * run, boot: 1, at: time)
      recorder.markRepeated([MessageID(origin: MemberID(run), sequence: .max)])
      (marks, record) = recorder.takeFirstFiles()
    }
    #expect(marks.flatMap { DeliveryMarks($0) }?.count == 1_001)
  }

  @Test func `rows that lie far apart are written without those between them`() {
    var marks = DeliveryMarks(.init(run: 1, boot: 1), rows: (1...5_000).map { .init(origin: $0, start: 1) })
    var (file, written) = (marks.takeFile(), 0)
    for origin in [5_000, 1, 2] as [UInt64] { marks.change(origin) { $0.handedOver = 7 } }
    let isWhole = marks.writeChanges { bytes, offset in
      file.replaceSubrange(offset..<offset + bytes.count, with: bytes)
      written += bytes.count
      return true
    }
    #expect(isWhole && written == 3 * 48 && file == marks.takeFile())
  }

  @Test func `the marks stay small while senders come and go`() throws {
    var roomy = World.small
    roomy.streamCapacity = 1_024
    try reader.start(configuration: roomy)
    reader.run(100)
    let size = reader.marks?.count
    for job in 0..<150 {
      try world.runJob(1_000 + job)
      reader.run(300)
    }
    #expect(reader.texts.count == 150 && reader.marks?.count == size)
  }
}
