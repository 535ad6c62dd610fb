// The search for missing messages, without a node.

import Testing

@testable import GrapevineCore

final class RecoveryTests {
  private let parts = Parts()
  private var digests: DigestSchedule
  private var tree: Plumtree
  private var recovery: Recovery
  private var requests: [(slot: UInt8, at: Instant)] = []

  /// Messages 1 to 5 are missing.
  init() {
    digests = DigestSchedule(parts.configuration)
    tree = Plumtree(parts.configuration)
    recovery = Recovery(parts.configuration)
    parts.streams.raiseKnownHigh(of: 2, to: 5)
    recovery.didMiss(2, seenBy: 0, parts.links, now: parts.now)
  }

  private func offer(from low: UInt64, on slot: Int) {
    parts.streams.raiseFloor(of: 2, on: slot, to: 5)
    parts.streams.recordOffer(of: 2, on: slot, low: low, high: 5, isSkipped: false)
  }

  /// Adds a stream at index 3, whose first message is missing a little later.
  private func missAnotherStream() {
    parts.pass(milliseconds: 1)
    _ = parts.streams.add(Parts.origin + 1, .reliable, now: parts.now)
    parts.streams.raiseKnownHigh(of: 3, to: 1)
    recovery.didMiss(3, seenBy: 0, parts.links, now: parts.now)
  }

  /// Runs the timer for a time, and returns the last number that is given up.
  ///
  /// - Parameter lacking: By slot, the number up to which a neighbour says in polls that it lacks the messages.
  private func run(seconds: UInt64, lacking: [UInt64] = []) -> UInt64? {
    let end = parts.now + seconds * 1_000_000_000
    for _ in 0..<100_000 where recovery[2].requestAt < end {
      parts.now = max(parts.now + 1, recovery[2].requestAt)
      let supply = recovery.supply(of: 2, parts.store, parts.streams, parts.links)
      let last = recovery.seek(
        2, supply, isHasty: false, &parts.streams, &tree, &digests, &parts.generator, parts.links,
        now: parts.now)
      if let last { return last }
      if recovery[2].isRequestDue { requests.append((recovery[2].requestSlot, parts.now)) }
      _ = recovery.takeRequest(2, parts.streams)
      for (slot, lacked) in lacking.enumerated() where recovery.takePoll(for: slot) != nil {
        recovery.onAnswer(
          PollAnswer(origin: Parts.origin, lacked: lacked), from: slot, parts.store, parts.streams, digests,
          parts.links, now: parts.now)
      }
    }
    expect(recovery[2].requestAt >= end, "the timer stands still")
    return nil
  }

  @Test
  func `a request is repeated at the other holder, with a backoff, and an offered message is never given up`()
    throws
  {
    for slot in 0...1 { offer(from: 1, on: slot) }
    try #require(run(seconds: 600) == nil && requests.count > 10)
    #expect(zip(requests, requests.dropFirst()).allSatisfy { $0.slot + $1.slot == 1 })
    #expect(requests[1].at.since(requests[0].at) < requests[5].at.since(requests[4].at))
  }

  @Test(arguments: [[0, 1], [0]])
  func `a neighbour that answers no probe is asked only if it is the only holder`(holders: [Int]) {
    for slot in holders { offer(from: 1, on: slot) }
    for _ in 0..<2 { parts.links[0].didProbe(now: parts.now) }
    #expect(run(seconds: 10) == nil)
    #expect(Set(requests.map { Int($0.slot) }) == [holders.last])
  }

  @Test func `a gap waits for all answers, and ends at the first message that a neighbour expects`() {
    offer(from: 5, on: 0)
    #expect(run(seconds: 15, lacking: [4, 5]) == nil)
    #expect(run(seconds: 10, lacking: [4, 5, 2]) == 2)
  }

  @Test func `neighbours are polled before a gap, even if new evidence shows that the wait ended long ago`() {
    for slot in 0...2 { parts.streams.recordOffer(of: 2, on: slot, low: 1, high: 5, isSkipped: false) }
    #expect(run(seconds: 50, lacking: [5, 5, 5]) == nil)
    // One neighbour reports the messages as lost, which shortens the wait to 5 s. Another has found the third one meanwhile.
    parts.streams.raiseFloor(of: 2, on: 0, to: 5)
    parts.streams.recordOffer(of: 2, on: 0, low: 6, high: 5, isSkipped: true)
    #expect(run(seconds: 5, lacking: [5, 2, 5]) == 2)
  }

  @Test func `a stream leaves the list when its messages have arrived`() {
    expect(recovery.check(at: 0, parts.streams) == 2)
    parts.log(5)
    expect(recovery.check(at: 0, parts.streams) == nil && recovery.incompleteCount == 0)
  }

  @Test func `a stream that misses further messages keeps its one entry and its timer`() {
    let timer: Instant = recovery[2].requestAt
    parts.pass(milliseconds: 1)
    parts.streams.raiseKnownHigh(of: 2, to: 9)
    recovery.didMiss(2, seenBy: 1, parts.links, now: parts.now)
    expect(recovery.incompleteCount == 1 && recovery[2].requestAt == timer)
  }

  @Test func `a stream that leaves the list and returns displaces no other`() {
    missAnotherStream()
    parts.log(5)
    expect(recovery.check(at: 0, parts.streams) == nil)
    parts.streams.raiseKnownHigh(of: 2, to: 9)
    recovery.didMiss(2, seenBy: 0, parts.links, now: parts.now)
    let listed: [Int] = (0..<recovery.incompleteCount).map { recovery.place(at: $0) }
    #expect(listed.sorted() == [2, 3])
  }

  @Test(arguments: [2, 3])
  func `the deadline is no later than the earliest timer, whichever stream has it`(early: Int) {
    missAnotherStream()
    expect(recovery.deadline <= recovery[2].requestAt)
    let first: Instant = parts.now + 1_000_000_000
    for place in 2...3 { recovery.scheduleRequest(place, at: place == early ? first : first + 1) }
    recovery.beginChecks()
    for place in 2...3 { recovery.didCheck(place, parts.streams, now: parts.now) }
    expect(recovery.deadline == first)
    recovery.scheduleRequest(5 - early, at: first + 2)
    expect(recovery.deadline == first)
    recovery.linkDown(0, now: parts.now)
    expect(recovery[early].requestAt == parts.now && recovery.deadline == parts.now)
  }

  @Test func `requests to the only holder never end, and their backoff is bounded`() throws {
    offer(from: 1, on: 1)
    let end: Instant = parts.now + 600_000_000_000
    try #require(run(seconds: 600) == nil && requests.count > 10)
    let waits: [Nanoseconds] = zip(requests, requests.dropFirst().map(\.at) + [end]).map { $1.since($0.at) }
    #expect(requests.allSatisfy { $0.slot == 1 })
    #expect(waits[0] < waits[4] && waits.allSatisfy { $0 <= Path.longestWait })
  }

  @Test func `naming the numbers to skip moves no floor, and the skip reports the gap`() throws {
    offer(from: 5, on: 0)
    let last: UInt64 = try #require(run(seconds: 60, lacking: [4, 5, 5]))
    expect(last == 4 && parts.streams[2].floor == 0)
    var events: [GrapevineCore.Event] = []
    let lost: GivenUpMessages = parts.streams.skip(through: last, of: 2, reportingTo: &events)
    expect(lost.range == 1...4 && parts.streams[2].floor == 4 && events.count == 1)
  }
}
