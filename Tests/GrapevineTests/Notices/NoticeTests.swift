// Notices for people, on their way from the core to their readers.

import GrapevineTransport
import Testing

@testable import Grapevine
@testable import GrapevineCore

@Suite("Notices")
struct NoticeTests {
  private static let slow = Notice.Kind("slow") { "\($0.label) is \($0.amountText) late" }

  @Test(
    "An amount is printed in its two largest units",
    arguments: [(0, "0 s"), (59, "59 s"), (60, "1 min 0 s"), (3_600, "1 h 0 min"), (90_000, "1 d 1 h")])
  func amounts(seconds: Int, text: String) {
    let notice = Notice(Self.slow, name: "web-1", amount: .seconds(seconds))
    #expect(notice.description == "web-1 is \(text) late")
  }

  @Test("The first reader gets earlier notices, and each reader those from its subscription on")
  func feed() async {
    let feed = Feed<Notice>(log: nil)
    let notices = (1...3).map { Notice(Self.slow, member: MemberID($0)) }
    feed.send(notices[0])
    let first = feed.subscribe()
    feed.send(notices[1])
    let second = feed.subscribe()
    feed.send(notices[2])
    feed.finish()
    var told: [[Notice]] = [[], []]
    for await notice in first { told[0].append(notice) }
    for await notice in second { told[1].append(notice) }
    #expect(told == [notices, [notices[2]]])
  }

  @Test(
    "A disk failure is reported at most once a minute, and recovery when all writers have written again")
  func disk() async {
    let feed = Feed<Notice>(log: nil)
    let watch = DiskWatch { feed.send($0) }
    let (tuples, members) = (ObjectIdentifier(feed), ObjectIdentifier(watch))
    for (writer, fault, seconds) in [
      (tuples, nil, 0), (tuples, "full", 1), (members, "full", 2), (tuples, nil, 3), (members, nil, 4),
      (tuples, "full", 5), (tuples, nil, 6), (tuples, "gone", 61), (tuples, nil, 62),
    ] as [(ObjectIdentifier, String?, UInt64)] {
      watch.note(writer, fault, now: Instant(nanoseconds: seconds * 1_000_000_000))
    }
    let notices = feed.subscribe()
    feed.finish()
    var told: [Notice] = []
    for await notice in notices { told.append(notice) }
    #expect(
      told.map { "\($0.kind) \($0.name ?? "")" } == [
        "diskFailing full", "diskWorking ", "diskFailing gone", "diskWorking ",
      ])
  }

  @Test("A node reports when writes to its disk fail, and when they succeed again")
  func node() async throws {
    let storage = MemoryStorage()
    let node = try await GossipNode(on: MemoryNetwork(), tupleStorage: storage)
    var notices = node.notices.makeAsyncIterator()
    try await node.join()
    storage.set { $0.isBroken = true }
    await #expect(throws: TupleStoreError.self) { try await node.tuples.publish("a", "1") }
    #expect(
      await notices.next()?.description
        == "this member cannot write to its disk, so a restart would lose unsaved state: the disk is full: make room"
    )
    storage.set { $0.isBroken = false }
    let later = await notices.next()
    #expect(later?.kind == .diskWorking)
    #expect(storage.now.records.count == 1)
    await node.leave()
  }

  @Test("A node that nobody reads keeps so many notices and no more")
  func bound() {
    var effects = Effects(for: Configuration())
    for number in 1...100 as ClosedRange<UInt64> { effects.add(Notice(Self.slow, member: MemberID(number))) }
    #expect(effects.notices.count == 64)
  }
}
