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

  /// Runs the timer for a time, and returns the last number that is given up.
  ///
  /// - Parameter lacking: By slot, the number up to which a neighbour says in polls that it lacks the messages.
  private func run(seconds: UInt64, lacking: [UInt64] = []) -> UInt64? {
    let end = parts.now + seconds * 1_000_000_000
    while recovery[2].requestAt < end {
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

  @Test func `a gap waits for all answers, and ends at the first message that a neighbour expects`() {
    offer(from: 5, on: 0)
    #expect(run(seconds: 15, lacking: [4, 5]) == nil)
    #expect(run(seconds: 10, lacking: [4, 5, 2]) == 2)
  }

  @Test func `a sender's status decides the wait, and a newcomer speaks for no absent sender`() {
    func seconds(passedAt: Instant) -> [UInt64] {
      [RunStatus.Kind.absent, .present, .unknown, .left, .replaced].map {
        Recovery.Patience(hasBudget: true, sender: RunStatus(kind: $0))
          .deadline(
            stalledAt: parts.now, passedAt: passedAt, unbudgeted: 0, Recovery.Times(parts.configuration)
          ).since(parts.now) / 1_000_000_000
      }
    }
    #expect(seconds(passedAt: .never) == [120, 120, 120, 60, 5])
    #expect(seconds(passedAt: parts.now) == [120, 0, 0, 0, 0])
  }

  @Test func `a stream leaves the list when its messages have arrived`() {
    expect(recovery.check(at: 0, parts.streams) == 2)
    parts.log(5)
    expect(recovery.check(at: 0, parts.streams) == nil && recovery.incompleteCount == 0)
  }
}
