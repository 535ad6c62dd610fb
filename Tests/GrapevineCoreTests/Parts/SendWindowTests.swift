// Flow control, without a node.

import Testing

@testable import GrapevineCore

final class SendWindowTests {
  private let parts = Parts()
  private let pushes: PushQueues
  private let digests: DigestSchedule
  private var window: SendWindow

  init() {
    pushes = PushQueues(parts.configuration)
    digests = DigestSchedule(parts.configuration)
    window = SendWindow(parts.configuration)
    for slot in 0...1 { window.linkUp(slot, &parts.store, parts.streams, parts.links, now: parts.now) }
  }

  /// Sends while the window is open, and returns the last number.
  private func send() -> UInt64 {
    for _ in 0..<1_000
    where window.isOpen(for: 1, parts.store, parts.streams, pushes, digests, parts.links, now: parts.now) {
      parts.log(1, of: 0)
    }
    return parts.streams[0].floor
  }

  private func confirm(_ floor: UInt64, on slot: Int) {
    parts.streams.raiseFloor(of: 0, on: slot, to: floor)
    window.didProgress(slot)
  }

  @Test func `the slowest neighbour decides the window until it has stalled`() {
    #expect(send() == 64)
    confirm(60, on: 0)
    confirm(10, on: 1)
    #expect(send() == 74)
    parts.now = parts.now + 2 * parts.configuration.stallLimit.asNanoseconds
    #expect(send() == 124)
  }

  @Test func `entries are released when all neighbours have them, and a new neighbour counts too`() {
    func needed() -> UInt32 {
      window.releaseConfirmed(&parts.store, parts.streams, pushes, parts.links)
      return parts.store[0].needed
    }
    parts.log(10, of: 0)
    confirm(10, on: 0)
    confirm(7, on: 1)
    #expect(needed() == 3)
    window.linkUp(2, &parts.store, parts.streams, parts.links, now: parts.now)
    #expect(needed() == 10)
  }
}
