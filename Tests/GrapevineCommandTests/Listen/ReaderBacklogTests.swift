// Messages for listeners and commands that read at different paces.

import Foundation
import GrapevineBacklog
import GrapevineConsole
import GrapevineCore
import Synchronization
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineAgent
@testable import GrapevineControl

/// A backlog in virtual time.
private final class Bench {
  private final class Clock: Sendable {
    let seconds = Atomic<UInt64>(100)
  }

  let backlog: ReaderBacklog
  private let clock = Clock()
  /// The messages that the backlog has asked for.
  private(set) var made = 0

  /// - Parameter isPastStart: Whether the backlog has released the first messages of its run.
  init(limit: Int = CatchUp.limit, isPastStart: Bool = true) {
    backlog = ReaderBacklog(limit: limit) { [clock] in
      Instant(nanoseconds: clock.seconds.load(ordering: .relaxed) * 1_000_000_000)
    }
    if isPastStart { send(0...0, length: RunStart.limit.bytes) }
    wait(seconds: 1)
  }

  func wait(seconds: UInt64) { clock.seconds.add(seconds, ordering: .relaxed) }

  /// Posts messages that begin with their numbers.
  func send(_ numbers: ClosedRange<Int>, topic: String? = nil, length: Int = 8, isLate: Bool = false) {
    let zeros = [UInt8](repeating: 0, count: length)
    func make(_ index: Int, _ topic: String?) -> HeardMessage {
      made += 1
      var bytes = zeros
      bytes.withUnsafeMutableBytes { $0.storeBytes(of: numbers.lowerBound + index, as: Int.self) }
      let head = HeardMessage.Head(sender: MemberID(1), sentAt: 0, isLate: isLate)
      return HeardMessage(head: head, topic: topic, content: .copied(bytes))
    }
    backlog.post(count: numbers.count, topic: { _ in topic }, make)
  }

  func listen(_ topics: String..., isBrief: Bool = false) -> BacklogCursor {
    backlog.begin(Set(topics), isBrief: isBrief).cursor
  }

  func handle(_ event: String) throws -> BacklogCursor {
    let limits = HandlerLimits(try #require(try AgentCommand.table.parse([])))
    let cursor = backlog.makeCursor(for: HandlerIntake(try HandlerOption(event + "=true"), limits, nil))
    if event.hasPrefix("message") { backlog.subscribe([cursor], insteadOf: []) }
    return cursor
  }

  /// Returns what waits for a reader: the numbers of messages, and signs with their counts.
  func read(_ cursor: BacklogCursor, atMost count: Int = .max) -> [String] {
    var all: [String] = []
    while all.count < count, let step = backlog.next(for: cursor) {
      switch step {
      case .missed(let count): all.append("missed \(count)")
      case .entry(.gap(let gap, _), _): all.append("\(gap.reason) \(gap.count.map(String.init) ?? "?")")
      case .entry(.spooled(let file), _): all.append("\(file.number)")
      case .entry(.event(let event), _): all.append(event.variables.key ?? "")
      case .entry(.message(let message), _):
        all.append("\(message.content.withUnsafeBytes { $0.loadUnaligned(as: Int.self) })")
      }
    }
    return all
  }

  /// Whether a reader has missed the first messages, learns their number, and gets the others.
  func readsOnlyTheEnd(_ cursor: BacklogCursor, of count: Int) -> Bool {
    let all = read(cursor)
    let missed = count + 1 - all.count
    return (1..<count).contains(missed) && all == ["missed \(missed)"] + texts(missed + 1...count)
  }
}

private func texts(_ numbers: ClosedRange<Int>) -> [String] { numbers.map(String.init) }

@Suite("The backlog of listeners and commands", .timeLimit(.minutes(5)))
struct ReaderBacklogTests {
  @Test func `a listener that reads gets all, and one that does not gets the exact number that it missed`() {
    let bench = Bench(limit: 500)
    let (quick, slow, other) = (bench.listen(), bench.listen(), bench.listen("news"))
    for number in 1...100 {
      bench.send(number...number)
      if number % 10 == 0 { bench.send(number / 10...number / 10, topic: "news") }
      #expect(bench.read(quick) == ["\(number)"])
    }
    #expect(bench.readsOnlyTheEnd(slow, of: 100) && bench.readsOnlyTheEnd(other, of: 10))
    bench.send(101...101)
    #expect(bench.read(slow) == ["101"])
  }

  @Test func `a new listener receives the messages from then on`() {
    let bench = Bench(isPastStart: false)
    bench.send(1...1)
    let first = bench.listen()
    bench.send(2...2)
    #expect(bench.read(first) == ["2"])
    bench.backlog.end(first)
    let second = bench.listen()
    bench.send(3...3)
    #expect(bench.read(second) == ["3"] && bench.read(first) == [])
  }

  @Test func `a brief listener gets what people can read, and how many there were besides`() {
    let bench = Bench()
    let people = bench.listen(isBrief: true)
    bench.send(1...10_000)
    #expect(bench.read(people) == ["missed 9800"] + texts(1...200) && bench.made == 201)
    let program = bench.listen()
    bench.wait(seconds: 1)
    bench.send(1...10_000)
    #expect(
      bench.read(people) == ["missed 9800"] + texts(1...200) && bench.read(program) == texts(1...10_000))
    let epoch = people.signal.epoch
    bench.send(1...1)
    #expect(people.signal.epoch > epoch && bench.read(people) == ["missed 1"])
  }

  @Test func `a gap reaches listeners of any topic in its place, and brief ones in a flood`() {
    let bench = Bench()
    let (news, people) = (bench.listen("news"), bench.listen(isBrief: true))
    bench.send(1...1, topic: "news")
    bench.send(1...5_000)
    bench.backlog.post(MessageLoss(reason: .lost, count: 7))
    bench.send(2...2, topic: "news")
    #expect(bench.read(news) == ["1", "lost 7", "2"] && bench.read(people).contains("lost 7"))
  }

  @Test(arguments: [(UInt64?(4), "lost 7"), (nil, "lost ?")])
  func `gaps outlast the overflow of a slow listener`(second: UInt64?, merged: String) {
    let bench = Bench(limit: 150)
    let slow = bench.listen()
    for count in [3, second] { bench.backlog.post(MessageLoss(reason: .lost, count: count)) }
    bench.send(0...9)
    #expect(bench.read(slow) == ["missed 9", merged, "9"])
  }

  @Test(arguments: [false, true])
  func `a message beyond the limit evicts none of its neighbours, and they do not evict it`(isLate: Bool) {
    let bench = Bench(limit: 1 << 20)
    let listener = bench.listen()
    for (number, length) in [8, 2 << 20, 8].enumerated() {
      bench.send(number...number, length: length, isLate: isLate)
      bench.wait(seconds: 5)
    }
    #expect(bench.read(listener) == texts(0...2))
  }

  @Test func `a flood of other topics costs a slow listener neither messages nor memory`() {
    let bench = Bench(limit: 1 << 20)
    let (slow, busy) = (bench.listen("slow"), bench.listen("busy"))
    for number in 1...100 {
      bench.send(number...number, topic: "slow")
      for topic in ["busy", "unheard"] { bench.send(1...20, topic: topic, length: 1_000) }
      #expect(bench.read(busy).count == 20)
    }
    #expect(bench.backlog.bytes < 20_000 && bench.made == 2_101 && bench.read(slow) == texts(1...100))
  }

  @Test func `a listener of several topics receives them in the order of delivery`() {
    let bench = Bench()
    let listener = bench.listen("0", "1", "2")
    for number in 1...300 { bench.send(number...number, topic: "\(number * number % 7 % 3)") }
    #expect(bench.read(listener) == texts(1...300))
  }

  @Test func `a listener without topics follows those of its agent when they change`() {
    let bench = Bench()
    let all = bench.listen()
    bench.backlog.ownTopics = ["news"]
    bench.send(1...1, topic: "news")
    bench.send(2...2, topic: "other")
    #expect(bench.read(all) == ["1"])
  }

  @Test func `readers share one copy at about its real size, which ends with the last read`() throws {
    let bench = Bench()
    let readers = (0..<20).map { _ in bench.listen() } + [try bench.handle("message")]
    bench.send(1...1_000, length: 4_000)
    #expect((4_000_000...4_400_000).contains(bench.backlog.bytes))
    #expect(readers.allSatisfy { bench.read($0).count == 1_000 } && bench.backlog.bytes == 0)
  }

  @Test func `late messages beyond the limit cost only a reader that stands still`() throws {
    let bench = Bench(limit: 1 << 20)
    let (reading, still, command) = (bench.listen(), bench.listen(), try bench.handle("message"))
    bench.send(1...3_000, length: 1_000, isLate: true)
    bench.wait(seconds: 5)
    #expect(bench.read(reading, atMost: 1) == ["1"])
    bench.send(3_001...3_001)
    #expect(bench.read(reading) == texts(2...3_001) && bench.read(command) == texts(1...3_001))
    #expect(bench.readsOnlyTheEnd(still, of: 3_001))
  }

  @Test func `a command that is slower than its traffic misses the oldest messages`() throws {
    let bench = Bench(limit: 1 << 20)
    let command = try bench.handle("message:jobs")
    bench.send(1...3_000, topic: "jobs", length: 1_000)
    let missed = bench.backlog.takeMissed(of: command)
    #expect((2_000...2_030).contains(missed) && bench.read(command) == texts(missed + 1...3_000))
  }

  @Test(arguments: [("question", 83), ("tuple:", 0)])
  func `other events displace the oldest, except those of tuples`(event: String, missed: Int) throws {
    let bench = Bench(limit: 10_000)
    let command = try bench.handle(event)
    for number in 1...100 {
      var variables = EventVariables(event: event)
      variables.key = "\(number)"
      bench.backlog.post(HandlerEvent(variables: variables, input: .copied([])), to: command)
    }
    #expect(bench.backlog.takeMissed(of: command) == missed && bench.read(command) == texts(missed + 1...100))
  }

  @Test(arguments: [1, 5])
  func `a lack of memory costs a reader that stands still before a reader that holds more`(seconds: UInt64) {
    let bench = Bench()
    let (still, quiet, reading) = (bench.listen("a"), bench.listen("b"), bench.listen("c"))
    bench.send(1...400, topic: "a", length: 10_000)
    bench.send(1...3, topic: "b")
    bench.wait(seconds: seconds)
    bench.send(1...600, topic: "c", length: 10_000, isLate: true)
    #expect(bench.backlog.fit(into: 9_000_000) <= 9_000_000 && bench.readsOnlyTheEnd(still, of: 400))
    #expect(bench.read(quiet) == texts(1...3) && bench.read(reading) == texts(1...600))
  }

  /// Returns the bytes by which the retained messages of an agent without tuples must shrink.
  private func borrowed(by bench: Bench, memory: Int) -> Int {
    let (spare, retention) = (AgentProfile(memory: memory, hasRedis: false).budget, memory / 2)
    let lender = BacklogMemory(backlog: bench.backlog, limit: memory, redis: nil)
    return max(0, lender.borrow(from: spare, retention: retention) - max(0, spare - retention))
  }

  @Test(arguments: [64 << 20, 128 << 20])
  func `listeners and commands borrow from the retained messages only until they stall`(memory: Int) throws {
    let bench = Bench()
    let (listener, command, quiet) = (bench.listen("a"), try bench.handle("message:b"), bench.listen("c"))
    let count = memory / 60_000
    for topic in ["a", "b"] { bench.send(1...count, topic: topic, length: 10_000) }
    bench.send(1...3, topic: "c")
    bench.wait(seconds: 3)
    #expect(borrowed(by: bench, memory: memory) > 8 << 20 && bench.backlog.unreadCount(of: command) == count)
    bench.wait(seconds: 1)
    #expect(borrowed(by: bench, memory: memory) == 0)
    #expect(bench.readsOnlyTheEnd(listener, of: count) && bench.read(quiet) == texts(1...3))
    let missed = bench.backlog.takeMissed(of: command)
    #expect(missed > 0 && bench.read(command) == texts(missed + 1...count))
  }

  @Test func `a stalled listener of an agent without free memory borrows only for its connection`() {
    let bench = Bench()
    _ = bench.listen()
    bench.send(1...1_000, length: 10_000)
    bench.wait(seconds: 4)
    #expect(borrowed(by: bench, memory: 32 << 20) <= 320 << 10)
  }

  @Test func `a stalled listener keeps its messages in free memory, until a reading listener needs it`() {
    let bench = Bench()
    let (stalled, reading) = (bench.listen("a"), bench.listen("b"))
    bench.send(1...2_000, topic: "a", length: 10_000)
    bench.wait(seconds: 60)
    #expect(borrowed(by: bench, memory: 128 << 20) == 0 && bench.backlog.unreadCount(of: stalled) == 2_000)
    bench.send(1...2_500, topic: "b", length: 10_000)
    #expect(borrowed(by: bench, memory: 128 << 20) == 0)
    #expect(bench.readsOnlyTheEnd(stalled, of: 2_000) && bench.read(reading) == texts(1...2_500))
  }

  @Test func `a listener that has lost its whole queue stays stalled until it reads`() {
    let bench = Bench()
    let listener = bench.listen()
    bench.send(1...1, length: 12 << 20)
    bench.wait(seconds: 4)
    #expect(borrowed(by: bench, memory: 64 << 20) == 0 && bench.backlog.unreadCount(of: listener) == 0)
    bench.send(2...2, length: 12 << 20)
    #expect(borrowed(by: bench, memory: 64 << 20) == 0 && bench.read(listener) == ["missed 2"])
    bench.wait(seconds: 60)
    bench.send(3...3, length: 12 << 20)
    #expect(borrowed(by: bench, memory: 64 << 20) > 0 && bench.read(listener) == ["3"])
  }

  @Test(arguments: [(40, false), (100, true)])
  func `only stalled readers lose messages when the cgroup is nearly full`(used: Int, isFull: Bool) throws {
    let root = try TemporaryDirectory()
    for folder in ["proc/self", "sys/fs/cgroup"] {
      try FileManager.default.createDirectory(atPath: root.file(folder), withIntermediateDirectories: true)
    }
    try root.write("0::/\n", to: "proc/self/cgroup")
    let files = ["max": "\(128 << 20)", "current": "\(used << 20)", "stat": "active_file 0"]
    for (name, text) in files { try root.write(text, to: "sys/fs/cgroup/memory." + name) }
    let bench = Bench()
    let (stalled, reading) = (bench.listen("a"), bench.listen("b"))
    bench.send(1...1_000, topic: "a", length: 10_000)
    bench.wait(seconds: 4)
    bench.send(1...2_000, topic: "b", length: 10_000)
    let watch = MemoryWatch(groups: ControlGroup.limiting(root: root.path))
    #expect(withExtendedLifetime(root) { watch.readAllowance(releasingFrom: bench.backlog) } != nil)
    #expect(isFull ? bench.readsOnlyTheEnd(stalled, of: 1_000) : bench.read(stalled) == texts(1...1_000))
    #expect(bench.read(reading) == texts(1...2_000))
  }

  @Test func `a slower reader keeps the messages that stay in memory for a faster one`() {
    let bench = Bench()
    let (slower, faster) = (bench.listen("a"), bench.listen("a"))
    bench.send(1...600, topic: "a", length: 10_000, isLate: true)
    bench.wait(seconds: 1)
    _ = bench.read(faster, atMost: 10)
    #expect(bench.backlog.fit(into: 5_000_000) <= 5_000_000)
    #expect(bench.read(slower).suffix(390) == texts(211...600))
  }

  @Test func `a listener of many topics that stands still holds no long page for each`() {
    let bench = Bench()
    let topics = texts(1...40)
    let still = bench.backlog.begin(Set(topics)).cursor
    for number in 1...60 {
      for topic in topics { bench.send(number...number, topic: topic, length: 8_000) }
      #expect(bench.backlog.fit(into: 2_000_000) <= 2_000_000)
    }
    #expect(bench.read(still).suffix(40).allSatisfy { $0 == "60" })
  }

  @Test func `commands of an earlier run take less memory than their messages took`() throws {
    let bench = Bench()
    let command = try bench.handle("message")
    bench.send(1...2_000)
    let before = bench.backlog.bytes
    _ = bench.read(command)
    for number in 1...2_000 {
      bench.backlog.post(CommandSpool.File(number: UInt64(number), starts: 0), to: command)
    }
    #expect(bench.backlog.bytes < before / 2 && bench.read(command) == texts(1...2_000))
  }

  @Test func `a message that a listener has stopped within is dropped last`() {
    let bench = Bench()
    let listener = bench.listen()
    bench.send(1...3, length: 1_000_000)
    #expect(bench.read(listener, atMost: 1) == ["1"])
    bench.backlog.fit(into: 1_500_000)
    #expect(bench.backlog.again(for: listener) != nil && bench.backlog.unreadCount(of: listener) == 0)
    bench.backlog.fit(into: 500_000)
    #expect(bench.backlog.again(for: listener) == nil && bench.backlog.bytes == 0)
  }

  @Test(arguments: [
    (ListenStart(), ["earlier 7"], nil), (ListenStart(followsRestart: true), ["earlier 7"], nil),
    (ListenStart(position: 0), ["1", "lost 5", "3"], 0), (ListenStart(position: 3), ["3"], 3),
    (ListenStart(position: 99), [], 4), (ListenStart(position: 3, unsubscribed: 2), ["earlier 2", "3"], nil),
    (ListenStart(position: 0, followsRestart: true), ["restart ?", "1", "lost 5", "3"], Int?.none),
  ])
  func `a late listener gets the earlier messages, or a gap`(
    start: ListenStart, first: [String], position: Int?
  ) {
    let bench = Bench(isPastStart: false)
    bench.send(1...1, topic: "news")
    bench.send(2...2)
    bench.backlog.post(MessageLoss(reason: .lost, count: 5))
    bench.send(3...3, topic: "news")
    let late = bench.backlog.begin(["news"], from: start)
    bench.send(4...4, topic: "news")
    #expect(bench.read(late.cursor) == first + ["4"] && late.position == position)
  }

  @Test func `a flood of other topics leaves the agent's own for a late listener`() {
    let bench = Bench(isPastStart: false)
    bench.backlog.ownTopics = ["news"]
    for number in 1...3 {
      bench.send(number...number, topic: "news")
      bench.send(1...1_500, topic: "other")
    }
    let late = ["news", "other"].map {
      bench.read(bench.backlog.begin([$0], from: ListenStart(position: 0)).cursor)
    }
    #expect(late == [texts(1...3), ["earlier 4503"]])
  }

  @Test func `an agent without listeners soon only counts messages, and reports them later`() {
    let bench = Bench(isPastStart: false)
    for _ in 0..<100 { bench.send(1...1_000) }
    // The last of them exceeds the limit, and ends the keeping.
    #expect(bench.made == RunStart.limit.records + 1 && bench.backlog.bytes == 0)
    let starts = [0, 99_990, 100_000].map { bench.backlog.begin(from: ListenStart(position: $0)).cursor }
    bench.backlog.post(MessageLoss(reason: .lost, count: 5))
    let afterGap = bench.backlog.begin(from: ListenStart(position: 100_000)).cursor
    #expect(
      starts.map { bench.read($0) } == [["earlier 100000", "lost 5"], ["earlier 10", "lost 5"], ["lost 5"]])
    #expect(bench.read(afterGap) == ["earlier ?"])
  }

  @Test func `a restart is reported although the new run has received nothing`() {
    let bench = Bench(isPastStart: false)
    let starts = [ListenStart(), ListenStart(followsRestart: true)].map {
      bench.backlog.begin(from: $0).cursor
    }
    #expect(starts.map { bench.read($0) } == [[], ["restart ?"]])
  }

  @Test(arguments: [Array("größe \"€\" 🍇\u{85}\n".utf8), [0xff, 0x61, 0xe2, 0x82, 0], []])
  func `a payload that several writers continue equals the payload of one`(pattern: [UInt8]) {
    Array(repeatElement(pattern, count: 9).joined()).withUnsafeBytes { payload in
      var (whole, first) = (JSONWriter(), JSONWriter())
      whole.field("payload", payload: payload)
      var progress: JSONWriter.PayloadProgress? = first.beginPayload("payload")
      var bytes = first.bytes
      while progress != nil {
        var next = JSONWriter()
        next.continuePayload(payload, &progress, by: 7)
        bytes += next.bytes
      }
      #expect(bytes == whole.bytes)
    }
  }
}
