// Flow control, without a node.

import Testing

@testable import GrapevineCore

final class SendWindowTests {
  private let parts = Parts()
  private let pushes: PushQueues
  private var digests: DigestSchedule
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

  /// Releases the confirmed entries, and returns how many of our own are left.
  private func needed() -> UInt32 {
    window.releaseConfirmed(&parts.store, parts.streams, pushes, parts.links)
    return parts.store[0].needed
  }

  /// Moves the cursors of all links to the end of the log. The caches cover only entries before the cursors.
  private func push() {
    for slot in parts.links.up { _ = pushes.advance(slot, parts.store, judge: { _ in .unwanted }) }
  }

  private func stall(_ slot: Int) {
    expect(window.waitFor(slot, hops: 1, pushes, parts.links, now: parts.now))
    parts.now = parts.now + parts.configuration.stallLimit.asNanoseconds
    expect(!window.waitFor(slot, hops: 1, pushes, parts.links, now: parts.now))
  }

  @Test(arguments: [0, 1, 4] as [UInt8])
  func `a far neighbour gets six more round trips, whoever sent the message`(hops: UInt8) {
    parts.links[0].path.measure(600_000_000, now: parts.now)
    let waits = [0, 6_000, 2_700].map { (milliseconds: UInt64) in
      parts.pass(milliseconds: milliseconds)
      return window.waitFor(0, hops: hops, pushes, parts.links, now: parts.now)
    }
    #expect(waits == [true, true, false])
  }

  @Test
  func `a forwarder stops waiting for a far neighbour before the origin stops waiting for the forwarder`() {
    parts.links[0].path.measure(600_000_000, now: parts.now)
    let waits = [0, 17_000, 2_000].map { (milliseconds: UInt64) in
      parts.pass(milliseconds: milliseconds)
      window.onWaiting(0, now: parts.now)
      return window.waitFor(0, hops: 1, pushes, parts.links, now: parts.now)
    }
    #expect(waits == [true, true, false])
  }

  /// Handles a neighbour's digest with a higher floor.
  private func readDigest(of place: Int, floor: UInt64, from slot: Int, isUnsupplied: Bool = false) {
    var entry: DigestEntry = DigestEntry(evicted: parts.streams[place].origin, floor: floor)
    entry.isUnsupplied = isUnsupplied
    parts.streams.raiseFloor(of: place, on: slot, to: floor)
    window.reconsiderWaiting(
      for: slot, in: place, after: entry, hasRisen: true, &parts.store, &parts.streams)
  }

  private func firstWithheld() -> UInt64? {
    window.firstWithheld(of: 2, parts.store, parts.streams, digests, parts.links, now: parts.now)
  }

  /// Logs 40 messages of another member, which no neighbour confirms.
  private func receive(millisecondsApart pause: UInt64) {
    for _ in 0..<40 {
      parts.pass(milliseconds: pause)
      parts.log(1)
      digests.didGrow(parts.store, parts.links, now: parts.now)
    }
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
    parts.log(10, of: 0)
    confirm(10, on: 0)
    confirm(7, on: 1)
    #expect(needed() == 3)
    window.linkUp(2, &parts.store, parts.streams, parts.links, now: parts.now)
    #expect(needed() == 10)
  }

  @Test(arguments: [true, false])
  func `confirmed entries behind an unconfirmed one are found, also in a stream with skipped numbers`(
    hasSkipped: Bool
  ) {
    parts.log(20)
    for slot in 0...1 { readDigest(of: 2, floor: 20, from: slot) }
    parts.log(1, of: 0)
    parts.log(4)
    if hasSkipped { parts.store.didPass(through: 15, of: 2, sentAt: CoarseTime(parts.now)) }
    #expect(needed() == 1)
    let found = [0, 1].map { slot in
      readDigest(of: 2, floor: 21, from: slot)
      return window.hasMessageToForget(parts.store, parts.streams)
    }
    #expect(found == [false, true])
  }

  @Test func `an entry that a neighbour lacks is released only if it can catch up from the archive`() {
    parts.log(10, of: 0)
    window.linkUp(2, &parts.store, parts.streams, parts.links, now: parts.now)
    parts.log(4, of: 0)
    push()
    for slot in 0...1 { confirm(14, on: slot) }
    #expect(needed() == 14)
    parts.store.changeBudget(to: 64 << 20, parts.streams)
    parts.store.fit(into: 64 << 20, parts.streams)
    #expect(needed() == 4)
  }

  @Test func `clearing the log ignores later neighbours, and earlier ones only by force`() {
    func clear(isForced: Bool) -> Bool {
      window.clearLog(of: 2, isForced: isForced, &parts.store, parts.streams, pushes, parts.links)
    }
    parts.log(10)
    window.linkUp(2, &parts.store, parts.streams, parts.links, now: parts.now)
    for slot in 0...1 { readDigest(of: 2, floor: 7, from: slot) }
    expect(!clear(isForced: false) && parts.store[2].logged == 3)
    expect(clear(isForced: true) && parts.store[2].logged == 0)
  }

  @Test(arguments: [true, false])
  func `cached confirmations and room expire when a neighbour connects or ends its stall`(isNew: Bool) {
    func hasKnownRoom() -> Bool { window.takeKnownRoom(for: 1, 11, of: 0, &parts.store, parts.streams) }
    parts.log(10, of: 0)
    push()
    confirm(10, on: 0)
    stall(1)
    window.didFindRoom(for: 1, of: 0, &parts.store, parts.streams, pushes)
    expect(parts.store[0].needed == 0 && hasKnownRoom())
    if isNew {
      window.linkUp(2, &parts.store, parts.streams, parts.links, now: parts.now)
    } else {
      readDigest(of: 0, floor: 3, from: 1)
    }
    #expect(!hasKnownRoom())
    #expect(needed() == (isNew ? 10 : 7))
  }

  @Test func `entries wait again for their pushes to a neighbour that ends its stall`() {
    parts.log(1, of: 0)
    parts.log(10, of: 1, targets: SlotSet(1))
    _ = pushes.advance(0, parts.store, judge: { _ in .unwanted })
    confirm(1, on: 0)
    stall(1)
    expect(needed() == 0 && parts.store[1].needed == 0)
    readDigest(of: 0, floor: 1, from: 1)
    window.didFindRoom(for: 1, of: 1, &parts.store, parts.streams, pushes)
    expect(needed() == 0 && parts.store[1].needed == 10)
  }

  @Test func `no confirmation is withheld without a flood, however far neighbours are behind`() {
    receive(millisecondsApart: 1_000)
    #expect(firstWithheld() == nil)
  }

  @Test func `a flood withholds confirmations, and its end sends them to all neighbours`() {
    func announcedLinks() -> Int {
      window.advance(parts.store, parts.streams, digests, parts.links, now: parts.now)
      return (0...2).count {
        digests.nextChanged(on: $0, from: 2, parts.streams) == 2 && digests.dueAt($0) <= parts.now
      }
    }
    receive(millisecondsApart: 0)
    #expect(firstWithheld() == 17)
    window.didWithhold(until: digests.pace.floodUntil)
    expect(announcedLinks() == 0 && window.deadline == digests.pace.floodUntil)
    parts.now = digests.pace.floodUntil
    #expect(firstWithheld() == nil && announcedLinks() == 3)
    expect(window.deadline == .never)
  }

  @Test func `a neighbour that ends its stall behind the log of one stream is waited for in the others`() {
    parts.log(70)
    parts.log(10, of: 0)
    push()
    readDigest(of: 2, floor: 70, from: 0)
    confirm(10, on: 0)
    stall(1)
    while parts.store[0].needed == 10,
      window.releaseNext(&parts.store, parts.streams, pushes, parts.links, now: nil)
    {}
    expect(parts.store[0].needed == 9)
    readDigest(of: 2, floor: 1, from: 1, isUnsupplied: true)
    expect(window.isWaitedFor(1, in: 0, parts.streams))
    let left: UInt32 = needed()
    #expect(left >= 9)
  }

  @Test func `our messages wait for a neighbour behind the log once it is the last one`() {
    parts.log(70, of: 0)
    push()
    confirm(70, on: 0)
    readDigest(of: 0, floor: 1, from: 1, isUnsupplied: true)
    expect(window.releaseNext(&parts.store, parts.streams, pushes, parts.links, now: nil))
    window.linkDown(0, parts.links, now: parts.now)
    expect(window.isWaitedFor(1, in: 0, parts.streams))
    let left: UInt32 = needed()
    #expect(left >= 63)
  }
}
