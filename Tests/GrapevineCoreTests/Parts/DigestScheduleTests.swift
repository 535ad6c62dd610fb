// The schedule of digests, without a node.

import Testing

@testable import GrapevineCore

final class DigestScheduleTests {
  private let parts = Parts()
  private var digests: DigestSchedule

  init() {
    digests = DigestSchedule(parts.configuration)
    digests.linkUp(0, parts.streams, now: parts.now)
    write()
  }

  @discardableResult private func write() -> [Int] {
    var places: [Int] = []
    while let place = digests.nextChanged(on: 0, from: 0, parts.streams) {
      digests.didAnnounce(place, on: 0, awaitsConfirmation: true)
      places.append(place)
    }
    digests.didWrite(0, isComplete: true, parts.links[0].path, &parts.streams, now: parts.now)
    return places
  }

  private func change(_ place: Int = 2) {
    parts.log(1, of: place)
    digests.didLog(now: parts.now)
    digests.announce(place, parts.streams, parts.links, now: parts.now)
  }

  @Test func `a lone reliable message is announced after the digest delay`() {
    change(1)
    expect(digests.dueAt(0) == .never)
    change()
    expect(digests.dueAt(0) == parts.now + parts.configuration.digestDelay.asNanoseconds && write() == [2])
  }

  @Test func `steady messages share digests, and cannot delay them for ever`() {
    var count = 0
    for _ in 0..<100 {
      change()
      parts.pass(milliseconds: 50)
      if digests.dueAt(0) <= parts.now { count += write().count }
    }
    #expect(5...20 ~= count)
  }

  @Test func `a stream is announced again with a backoff until it is confirmed`() {
    change()
    var waits: [Nanoseconds] = []
    for round in 0..<3 {
      #expect(write() == [2])
      if round == 2 {
        parts.streams.raiseFloor(of: 2, on: 0, to: 1)
        digests.didRead(2, from: 0, parts.store, parts.streams, now: parts.now)
      }
      waits.append(digests.resendAt.since(parts.now))
      parts.now = digests.resendAt
      _ = digests.resendDue(on: SlotSet(0), &parts.streams, now: parts.now)
    }
    expect(waits[0] < waits[1] && digests.resendAt == .never && digests.dueAt(0) == .never)
  }
}
