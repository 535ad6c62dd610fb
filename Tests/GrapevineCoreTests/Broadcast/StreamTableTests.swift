import Testing

@testable import GrapevineCore

@Suite("Stream table: found by origin and level, against a dictionary")
struct StreamTableTests {
  private struct Key: Hashable {
    var origin: UInt64
    var level: DeliveryLevel
  }

  private func add(
    _ origin: UInt64, _ level: DeliveryLevel, now: Instant, to table: inout StreamTable
  ) throws -> Int {
    let place = table.add(origin, level, now: now)
    return try #require(place)
  }

  @Test("adding, finding and removing agree with the model", arguments: [2, 8, 31, 64], [0, 7] as [UInt64])
  func model(capacity: Int, seed: UInt64) {
    var generator = Generator(seed: seed + UInt64(capacity))
    var table = StreamTable(capacity: capacity, seed: seed)
    var model: [Key: Int] = [:]
    var full = 0
    for step in 0..<20_000 {
      // Few origins, so that hits, misses and collisions are all frequent.
      let key = Key(
        origin: 1 + UInt64(generator.below(capacity * 2)),
        level: generator.chance(0.5) ? .reliable : .bestEffort)
      let found = table.find(key.origin, key.level)
      guard found == model[key] else {
        Issue.record("step \(step): \(key) is at \(String(describing: found))")
        return
      }
      if let found {
        guard generator.chance(0.6) else { continue }
        table.remove(found)
        model[key] = nil
      } else if let place = table.add(key.origin, key.level, now: Instant()) {
        #expect(!model.values.contains(place))
        model[key] = place
      } else {
        full += 1
        #expect(model.count == capacity)
      }
      let count = table.count
      #expect(count == model.count)
    }
    #expect(full > 0)
    for (key, place) in model.sorted(by: { $0.value < $1.value }) {
      let found = table.find(key.origin, key.level)
      #expect(found == place)
    }
  }

  @Test("nobody is found under the mark of a free place")
  func freePlaces() throws {
    var table = StreamTable(capacity: 8, seed: 1)
    let place = try add(5, .reliable, now: Instant(), to: &table)
    table.remove(place)
    let found = table.find(5, .reliable)
    #expect(found == nil)
  }

  @Test("the stream idle longest is forgotten first, but none that is incomplete, in use or our own")
  func forgettable() throws {
    let now = Instant(nanoseconds: 200_000_000_000)
    let long = Instant(nanoseconds: 1)
    var table = StreamTable(capacity: 8, seed: 1)
    _ = try add(1, .reliable, now: long, to: &table)
    let incomplete = try add(4, .reliable, now: long, to: &table)
    let inUse = try add(3, .reliable, now: long, to: &table)
    let nothing = table.forgettable(
      now: now, own: 1, source: { _ in 0 }, isInUse: { $0 == inUse || $0 == incomplete })
    #expect(nothing == nil)
    let later = try add(5, .reliable, now: Instant(nanoseconds: 3), to: &table)
    let earlier = try add(6, .bestEffort, now: Instant(nanoseconds: 2), to: &table)
    let first = table.forgettable(
      now: now, own: 1, source: { _ in 0 }, isInUse: { $0 == inUse || $0 == incomplete })
    #expect(first == earlier)
    table.remove(earlier)
    let second = table.forgettable(
      now: now, own: 1, source: { _ in 0 }, isInUse: { $0 == inUse || $0 == incomplete })
    #expect(second == later)
  }

  @Test("where all streams are active, the link that brought most of them gives up one")
  func crowded() throws {
    let now = Instant(nanoseconds: 1_000_000_000)
    var table = StreamTable(capacity: 8, seed: 1)
    for origin in 1...6 as ClosedRange<UInt64> {
      _ = try add(origin, .reliable, now: Instant(nanoseconds: origin), to: &table)
    }
    let chosen = table.forgettable(now: now, own: 99, source: { table[$0].origin < 3 ? 0 : 1 })
    let origin = chosen.map { table[$0].origin }
    #expect(origin == 3)
  }
}

@Suite("Streams: what is forgotten is not delivered again")
struct ForgottenStreamTests {
  @Test("a stream that comes back after it was forgotten goes on from its floor")
  func floor() throws {
    var table = StreamTable(capacity: 8, seed: 1)
    let added = table.add(5, .reliable, now: Instant())
    let place = try #require(added)
    for sequence in 1...17 as ClosedRange<UInt64> { table.didDeliver(sequence, at: place) }
    table.remove(place)
    let found = table.find(5, .reliable)
    #expect(found == nil)
    let addedAgain = table.add(5, .reliable, now: Instant())
    let again = try #require(addedAgain)
    let againfloor = table[again].floor
    #expect(againfloor == 17)
    let addedOther = table.add(5, .bestEffort, now: Instant())
    let other = try #require(addedOther)
    let otherfloor = table[other].floor
    #expect(otherfloor == 0)
  }

  @Test("a large table grows for active senders and for members, and not for idle streams")
  func growth() {
    var table = StreamTable(capacity: 32_768, seed: 1)
    for origin in 1...8_192 { _ = table.add(UInt64(origin), .reliable, now: Instant()) }
    table.grow(insteadOfEvicting: 0, now: Instant() + StreamTable.retention)
    var limits = [table.limit]
    table.grow(insteadOfEvicting: 0, now: Instant() + 1)
    limits.append(table.limit)
    for members in [10_000, 100_000] {
      table.reserve(members: members)
      limits.append(table.limit)
    }
    #expect(limits == [8_192, 9_216, 20_000, 32_768])
  }

  @Test("of a best-effort stream that comes back, nothing up to its highest number is new")
  func bestEffort() {
    var windows = SequenceWindows(streams: 1, width: 64)
    var stream = Stream()
    stream.level = .bestEffort
    stream.settled = StreamFloor(resuming: ForgottenStream(floor: 100))
    windows.fill(0)
    for sequence in UInt64(1)...100 {
      let verdict = windows.judge(sequence, in: stream, at: 0)
      #expect(verdict == .duplicate)
    }
    let verdict = windows.judge(101, in: stream, at: 0)
    #expect(verdict == .new)
  }

  @Test func `a table remembers as many evicted senders as a restart keeps`() {
    var (generator, displaced) = (Generator(seed: 1), 0)
    for _ in 0..<100 {
      var table = StreamTable(capacity: 64, seed: generator.next())
      for _ in 0..<128 { table.remember(ForgottenStream(origin: generator.next(), floor: 1)) }
      displaced += 128 - table.forgotten.count
    }
    // Two buckets can both be full by chance.
    #expect(displaced <= 2)
  }
}
