import Testing

@testable import GrapevineCore

@Suite("Messages that wait on their way")
struct TreeQueueTests {
  private func time(_ milliseconds: UInt64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

  /// A queue after messages that have arrived on these links, at these times, with these ages in units of 34 ms.
  private func queue(_ arrivals: (slot: Int, at: UInt64, age: UInt32)...) -> TreeQueue {
    var queue = TreeQueue()
    for (slot, at, age) in arrivals {
      queue.didBring(sentAt: CoarseTime(time(at), age: age), on: slot, now: time(at))
    }
    return queue
  }

  @Test func `a missing message has not had its turn while older ones arrive`() {
    #expect(queue((0, 5_500, 30)).turn(missingSince: time(5_000)) == time(5_500))
    #expect(queue((0, 5_500, 3)).turn(missingSince: time(5_000)) == time(5_000))
    #expect(queue((0, 4_000, 30)).turn(missingSince: time(5_000)) == time(5_000))
  }

  @Test func `a queue lasts as long as its last message has waited`() {
    let queue = queue((0, 5_000, 30))
    #expect(queue.lasts(now: time(5_900)) && !queue.lasts(now: time(6_100)))
  }

  @Test func `only a queue on several links is at the own port, until a message has not waited`() {
    #expect(!queue((0, 5_000, 30), (0, 5_010, 30)).isAtOwnPort(now: time(5_020)))
    #expect(queue((0, 5_000, 30), (1, 5_010, 30)).isAtOwnPort(now: time(5_020)))
    #expect(!queue((0, 5_000, 30), (1, 5_010, 0), (0, 5_015, 30)).isAtOwnPort(now: time(5_020)))
  }
}
