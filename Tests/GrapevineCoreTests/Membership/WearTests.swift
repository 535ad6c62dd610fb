// Tables that ordinary operation fills.

import Testing

@testable import GrapevineCore

struct WearTests {
  /// Replay windows of four entries, which the senders 1 to 4 have filled. A sender's run is its number plus 1,000.
  private final class Table {
    var windows = ReplayWindows(capacity: 4, seed: 0x1234_5678_9abc_def0)
    var living: Set<UInt64> = []

    init() {
      for sender in 1...4 as ClosedRange<UInt64> {
        guard let place = windows.enter(MemberID(sender), counter: 0, keySlot: 0) else { continue }
        Self.challenge(of: sender, nonce: 0).withUnsafeBytes { windows.identify(place, by: $0) }
      }
    }

    var nonce: UInt64 { windows.nonce }
    var sizes: [Int] { [windows.count, Int(windows.evictions)] }

    static func challenge(of sender: UInt64, nonce: UInt64) -> [UInt8] {
      [Frame.open, 0, 0, 0, 0, MessageKind.challenge]
        + [nonce, sender + 1_000, 0].flatMap { withUnsafeBytes(of: $0.bigEndian, Array.init) }
    }

    /// Returns whether an answer admits its sender.
    func answer(from sender: UInt64, nonce: UInt64? = nil, counter: UInt32 = 0) -> Bool {
      let verdict = Self.challenge(of: sender, nonce: nonce ?? self.nonce).withUnsafeBytes {
        FreshExchange.judge($0, windows)
      }
      guard case .admit(let run) = verdict else { return false }
      return windows.admit(MemberID(sender), run: run, counter: counter, keySlot: 0) {
        living.contains($0.value - 1_000)
      }
    }

    /// Returns whether a frame counts.
    func receive(from sender: UInt64, counter: UInt32) -> Bool {
      guard let place = windows.place(of: MemberID(sender)) else {
        return windows.enter(MemberID(sender), counter: counter, keySlot: 0) != nil
      }
      guard windows.judge(counter, at: place) == .fresh else { return false }
      windows.record(counter, keySlot: 0, at: place)
      return true
    }
  }

  private let table = Table()

  @Test func `replay windows admit 100,000 runs, and keep the silent living members`() {
    table.living = [1, 2]
    #expect((5..<100_005).allSatisfy { table.answer(from: $0) })
    #expect(table.sizes == [4, 100_000])
    #expect((1...4).map { table.receive(from: $0, counter: 1) } == [true, true, false, false])
  }

  @Test func `replay windows evict the run that has been silent longest, and never a living member`() {
    #expect(table.receive(from: 1, counter: 1) && table.answer(from: 5))
    #expect((1...5).map { table.receive(from: $0, counter: 2) } == [true, false, true, true, true])
    table.living = [1, 3, 4, 5]
    #expect(!table.answer(from: 6) && table.sizes == [4, 1])
  }

  @Test(arguments: [0, 63, 64, 2_000] as [UInt32])
  func `a forgotten run returns only with a new answer, and its earlier frames stay refused`(counter: UInt32)
  {
    table.living = [1, 2, 3]
    let recorded = table.nonce
    #expect(table.answer(from: 5) && table.answer(from: 6))
    #expect(!table.answer(from: 5, nonce: recorded) && !table.answer(from: 5, nonce: 7))
    #expect(!table.receive(from: 5, counter: 0) && table.sizes == [4, 2])
    #expect(table.answer(from: 5, counter: counter))
    #expect(!(0...counter).contains { table.receive(from: 5, counter: $0) })
    #expect((counter + 1...counter + 900).reversed().allSatisfy { table.receive(from: 5, counter: $0) })
  }

  @Test func `a table warns at three quarters, and again after it has been emptier`() {
    var watch = FillWatch()
    let counts = [74, 75, 99, 70, 80, 64, 76].compactMap {
      watch.check(TableFill("tuples", used: $0, of: 100, remedy: "remove some"))?.count
    }
    #expect(counts == [75, 76])
  }

  @Test func `the refusal of a question causes no further question`() {
    for (nonce, verdict) in [(table.nonce, FreshExchange.Verdict.pass), (0, .askAndDrop)] {
      let answer = Answer(nonce: nonce, sender: 9, detail: UInt64(RefusalReason.version.rawValue))
      let frame = openFrame(bytes(of: [.refuse(answer, [])]))
      #expect(frame.withUnsafeBytes { FreshExchange.judge($0, table.windows) } == verdict)
    }
  }
}
