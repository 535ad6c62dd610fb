import GrapevineTransport
import Synchronization
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineCore

@Suite("An application that does not read")
struct ReaderPatienceTests {
  private let second: UInt64 = 1_000_000_000

  @Test("the node waits for four seconds, and continues without its readers until they have caught up")
  func patience() {
    var patience = ReaderPatience(Configuration())
    let start = Instant(nanoseconds: 10 * second)
    func holds(_ after: UInt64, isFull: Bool, isEmpty: Bool = false) -> Bool {
      patience.holdsBack(isFull: isFull, isEmpty: isEmpty, unread: 9, now: start + after)
    }
    #expect(holds(0, isFull: true) && !patience.isOver)
    #expect(patience.deadline(now: start) == start + 3 * second / 10)
    // Datagrams are read again, so that neighbours do not take the node for dead, but messages wait.
    #expect(!holds(3 * second / 10, isFull: true) && !patience.isOver)
    #expect(patience.deadline(now: start + second) == start + 2 * second)
    #expect(!holds(2 * second, isFull: true) && patience.allowance == 0)
    #expect(patience.deadline(now: start + 2 * second) == start + 4 * second)
    #expect(!holds(4 * second - 1, isFull: true) && !patience.isOver)
    #expect(!holds(4 * second, isFull: true) && patience.isOver)
    #expect(!holds(5 * second, isFull: false) && patience.isOver)
    #expect(!holds(6 * second, isFull: true) && patience.isOver)
    #expect(!holds(7 * second, isFull: false, isEmpty: true) && !patience.isOver)
    #expect(holds(8 * second, isFull: true))
  }

  @Test("a reader that reads occasionally is waited for")
  func progress() {
    var patience = ReaderPatience(Configuration())
    for step in 0..<10 {
      let start = UInt64(step) * 3 * second
      _ = patience.holdsBack(isFull: true, isEmpty: false, unread: 9, now: Instant(nanoseconds: start))
      #expect(!patience.isOver)
      let end = Instant(nanoseconds: start + 3 * second - 1)
      _ = patience.holdsBack(isFull: false, isEmpty: false, unread: 9, now: end)
    }
  }

  @Test("slow readers are waited for as long as they read, and get as many more messages as they consumed")
  func slowness() {
    var patience = ReaderPatience(Configuration())
    var waiting = 100
    for step in 0..<10 {
      let now = Instant(nanoseconds: UInt64(step) * 2 * second)
      _ = patience.holdsBack(isFull: true, isEmpty: false, unread: waiting, now: now)
      #expect(!patience.isOver && patience.allowance == (step == 0 ? 0 : 5))
      if patience.allowance > 0 { waiting += patience.takeAllowance(for: 5) }
      waiting -= 5
    }
  }

  @Test("missed messages are reported as ranges for each origin, and best-effort messages are only counted")
  func gaps() {
    var buffer = DeliveryBuffer(messages: 16, bytes: 64)
    for (origin, sequence) in [(1, 5), (1, 6), (2, 9), (1, 7), (1, 9)] as [(UInt64, UInt64)] {
      buffer.append(
        origin: origin, sequence: sequence, level: .reliable, isTagged: false, hops: 1,
        payload: .init(start: nil, count: 0))
    }
    buffer.append(
      origin: 3, sequence: 1, level: .bestEffort, isTagged: false, hops: 1,
      payload: .init(start: nil, count: 0))
    var missed = MissedMessages()
    for index in 0..<buffer.count { missed.note(buffer.record(index)) }
    #expect(missed.count == 6)
    #expect(
      missed.events == [
        .gap(origin: MemberID(1), first: 5, last: 7, missing: 3, cause: .unread),
        .gap(origin: MemberID(2), first: 9, last: 9, missing: 1, cause: .unread),
        .gap(origin: MemberID(1), first: 9, last: 9, missing: 1, cause: .unread),
      ])
  }
}

@Suite("One member of three does not read", .timeLimit(.minutes(5)))
struct HeldReaderTests {
  @Test(
    "the sender continues, the healthy member gets everything, and the stalled one is notified of what it missed"
  )
  func held() async throws {
    var core = Configuration()
    core.logBytes = 1 << 20
    let sender = try await GossipNode(.init(bind: "127.0.0.1:0", core: core))
    try await sender.join()
    let healthy = try await GossipNode(.init(bind: "127.0.0.1:0", core: core))
    try await healthy.join([sender.localEndpoint.text])
    // Only this one gives up early: with so short a limit, the sender would leave any member behind that pauses.
    core.stallLimit = .milliseconds(1_000)
    let held = try await GossipNode(.init(bind: "127.0.0.1:0", core: core))
    try await held.join([sender.localEndpoint.text])

    // Counts as a reader from here on, and reads nothing.
    let stuck = held.messages.makeAsyncIterator()
    // Until the end: without any reader, messages count as unread and not as missed.
    defer { withExtendedLifetime(stuck) {} }
    let events = await held.events()
    let count = 50_000
    // On the node's thread, where other tests do not keep it from reading.
    let reading = Task(executorPreference: healthy.executor) {
      var received = 0
      for await _ in healthy.messages {
        received += 1
        if received == count { break }
      }
      return received
    }
    for _ in 0..<count { try await sender.broadcast([UInt8](repeating: 7, count: 900)) }
    #expect(await reading.value == count)
    #expect(await healthy.statistics.core.messagesLost == 0)

    // The held one goes on reading: its messages, and the ones reported as missed, are all there were.
    let received = Atomic<UInt64>(0)
    let missed = Atomic<UInt64>(0)
    let (receiving, telling) = (
      Task { for await _ in held.messages { received.wrappingAdd(1, ordering: .relaxed) } },
      Task {
        for await case .gap(_, let first, let last, let missing, _) in events {
          // Between them, some may have come.
          #expect(missing > 0 && missing <= last - first + 1)
          missed.wrappingAdd(missing, ordering: .relaxed)
        }
      }
    )
    #expect(
      await eventually { received.load(ordering: .relaxed) + missed.load(ordering: .relaxed) >= count })
    #expect(received.load(ordering: .relaxed) > 0 && missed.load(ordering: .relaxed) > 0)
    #expect(await held.statistics.missed == missed.load(ordering: .relaxed))
    for node in [held, healthy, sender] { await node.leave() }
    await receiving.value
    await telling.value
    #expect(received.load(ordering: .relaxed) + missed.load(ordering: .relaxed) == UInt64(count))
  }
}
