// Reading a map in pieces while it changes.

import Testing

@testable import GrapevineCore

struct TupleWalkTests {
  /// A node that is no member, and one reader of its map.
  private final class Bench {
    let member: Member
    var walk: TupleWalk
    /// What the reader has learned.
    var seen: [[UInt8]: StoredTuple] = [:]
    var steps: [TupleWalk.Step] = []
    private var now = Instant(nanoseconds: 1_000_000_000)

    init(_ walk: TupleWalk, capacity: Int = 4_096) throws {
      var configuration = World.tuples
      configuration.tuples?.capacity = capacity
      (member, self.walk) = (try World().add(1, configuration: configuration), walk)
    }

    private func didChange() {
      walk.note(member.effects.changes, of: member.node)
      member.effects.removeChanges()
      now = now + 1_000_000
    }

    func put(_ key: String, _ value: [UInt8]) throws {
      try Array(key.utf8).withUnsafeBytes { key in
        try value.withUnsafeBytes {
          _ = try member.node.publish($0, at: key, now: now, into: &member.effects)
        }
      }
      didChange()
    }

    func remove(_ key: String) throws {
      _ = try Array(key.utf8).withUnsafeBytes {
        try member.node.removeTuple(at: $0, now: now, into: &member.effects)
      }
      didChange()
    }

    /// Frees the entry of a removed key, as the release of its tombstone does.
    func release(_ key: String) {
      guard let place = Array(key.utf8).withUnsafeBytes({ member.node.tuples.table.find($0) }),
        !member.node.tuples.table.isVisible(place)
      else { return }
      member.node.tuples.forget(place, into: &member.effects.changes)
      didChange()
    }

    func read(bytes: Int) {
      for step in walk.next(bytes: bytes, of: member.node) {
        steps.append(step)
        switch step {
        case .present(let record), .changed(.published, let record), .changed(.renewed, let record):
          seen[record.tuple.key] = record
        case .changed(_, let record): seen[record.tuple.key] = nil
        case .upToDate: break
        }
      }
    }

    func readAll() { for _ in 0..<10_000 where !walk.isLevel && !walk.isOverrun { read(bytes: 4_096) } }

    var tuples: [Tuple] {
      seen.values.filter { !$0.isTombstone }.map(\.tuple).sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }
  }

  @Test(arguments: [TupleWalk.Purpose.records, .tuples(renewals: true)], 1...12 as ClosedRange<UInt64>)
  func `whenever a walk is level, its steps add up to the map of that moment`(
    purpose: TupleWalk.Purpose, seed: UInt64
  )
    throws
  {
    var generator = Generator(seed: seed)
    let prefix = seed % 2 == 0 ? Array("k1".utf8) : []
    let bench = try Bench(TupleWalk(prefix: prefix, purpose))
    for number in 0..<200 { try bench.put("k\(number)", [1]) }
    var moments = 0
    for _ in 0..<4_000 {
      let key = "k\(generator.below(300))"
      switch generator.below(seed % 3 == 0 ? 400 : 40) {
      case 0: bench.read(bytes: 1 << generator.below(20))
      case 1: bench.readAll()
      case let draw where draw % 4 == 0: try bench.remove(key)
      case let draw where draw % 4 == 1: bench.release(key)
      default:
        try bench.put(key, [UInt8](repeating: UInt8(generator.below(2)), count: 4_000 * generator.below(2)))
      }
      guard bench.walk.isLevel, generator.below(8) == 0 else { continue }
      moments += 1
      try #require(bench.tuples == bench.member.node.tuples(prefix: prefix))
    }
    bench.readAll()
    #expect(bench.tuples == bench.member.node.tuples(prefix: prefix) && !bench.walk.isOverrun)
    #expect(bench.steps.count { $0 == .upToDate } == 1 && (moments > 0 || seed % 3 == 0))
  }

  @Test func `a reader that keeps up sees every state, and one that pauses few but the last of each key`()
    throws
  {
    let bench = try Bench(TupleWalk(prefix: [], .tuples(renewals: false)))
    bench.readAll()
    for value: UInt8 in [1, 2, 2, 3] { try bench.put("k", [value]) }
    bench.readAll()
    #expect(bench.steps.count == 4)
    for value in 0..<250 { try bench.put("k", [UInt8](repeating: UInt8(value), count: 20_000)) }
    bench.readAll()
    #expect(bench.steps.count == 8 && bench.tuples.first?.value.first == 249)
  }

  @Test func `a walk of one key has no other`() throws {
    let bench = try Bench(TupleWalk(prefix: Array("k".utf8), isOneKey: true, .tuples(renewals: false)))
    for key in ["j", "k", "k2"] { try bench.put(key, [1]) }
    bench.readAll()
    for key in ["j", "k", "k2"] { try bench.put(key, [2]) }
    bench.readAll()
    #expect(bench.steps.count == 3 && bench.tuples.map(\.value) == [[2]])
  }

  @Test func `a reader that misses too many released keys learns that it is overrun`() throws {
    let bench = try Bench(TupleWalk(prefix: [], .tuples(renewals: false)))
    bench.readAll()
    for number in 0..<6_000 {
      let key = String(repeating: "k", count: 240) + "\(number)"
      try bench.put(key, [1])
      try bench.remove(key)
      bench.release(key)
    }
    #expect(bench.walk.isOverrun && !bench.walk.isLevel)
  }
}
