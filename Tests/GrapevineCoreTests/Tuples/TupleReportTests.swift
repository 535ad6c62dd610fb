// Tuples that a member refuses or takes with it are reported, and reads of prefixes are right.

import Testing

@testable import GrapevineCore

@Suite("Notices about tuples")
struct TupleReportTests {
  private let world = World()

  @Test(arguments: [200, 60_000])
  func `a value over the limit is named once, with its size and the option`(length: Int) throws {
    var small = World.tuples
    small.tuples?.valueLimit = 100
    let refuser = try world.cluster(1, configuration: small)[0]
    let writer = try world.add(2, configuration: World.tuples)
    world.join(writer, [refuser.endpoint])
    world.run(1_000)
    try world.publish("rules\n", [UInt8](repeating: 1, count: length), by: writer)
    world.run(120_000)
    #expect(
      refuser.notices.map(\.description) == [
        "the tuple \"rules\\n\" has \(length) bytes, more than 100, so this member refused that value: set the "
          + "same valueLimit (agents: --value-limit) on all members"
      ])
  }

  @Test(arguments: [0, 2], [5_000, 60_000] as [UInt64])
  func `a member that leaves while it is cut off counts the tuples that only it has`(count: Int, wait: UInt64)
    throws
  {
    let members = try world.cluster(3, configuration: World.tuples)
    try world.publish("shared", [1], by: members[2])
    world.run(30_000)
    world.isLost = { _ in true }
    world.run(wait)
    for number in 0..<count { try world.publish("own/\(number)", [1], by: members[2]) }
    _ = world.run(60_000) {
      world.leave(members[2]); return members[2].node.lifecycle == .disconnected
    }
    #expect(
      members[2].notices.filter { $0.kind == .tuplesNotHandedOver }.map(\.count) == (count > 0 ? [count] : [])
    )
  }

  @Test(arguments: [false, true])
  func `tuples of an earlier run, or of another member that is cut off, are counted too`(restarts: Bool)
    throws
  {
    let members = try world.cluster(5, configuration: World.tuples)
    try world.publish("shared", [1], by: members[0])
    world.run(300_000)
    let apart = Set(members[(restarts ? 4 : 3)...].map(\.endpoint))
    world.isLost = { apart.contains($0.source) != apart.contains($0.destination) }
    world.run(60_000)
    for number in 0..<3 { try world.publish("own/\(number)", [1], by: members[4]) }
    world.run(30_000)
    let disk = world.stop(members[4], isKill: restarts)
    let last = restarts ? try world.start(5, id: 15, with: disk, World.tuples) : members[3]
    world.run(30_000)
    _ = world.stop(last)
    #expect(last.notices.filter { $0.kind == .tuplesNotHandedOver }.map(\.count) == [3])
  }
}

@Suite("Reading the tuples of a prefix")
struct TuplePrefixTests {
  @Test func `each read has the keys of its prefix in order, while keys come and go`() {
    var generator = Generator(seed: 1)
    var table = TupleTable(capacity: 512, bytes: 1 << 20, secret: SecretKey(using: &generator))
    var keys: Set<[UInt8]> = []
    func draw(_ limit: Int) -> [UInt8] {
      (0..<generator.below(limit)).map { _ in [0, 1, 255][generator.below(3)] }
    }
    for step in 1...3_000 as ClosedRange<UInt64> {
      let key = draw(6)
      if let place = key.withUnsafeBytes({ table.find($0) }) {
        table.remove(place)
      } else {
        ModelTuple(key, [1], clock: step).withRecord {
          _ = table.put($0, hash: $0.hash, keyHash: table.keyHash($0.key), at: nil)
        }
      }
      keys.formSymmetricDifference([key])
      guard step > 100, step % 7 == 0 else { continue }
      let prefix = draw(4)
      let expected = keys.filter { $0.starts(with: prefix) }.sorted { $0.lexicographicallyPrecedes($1) }
      #expect(table.tuples(prefix: prefix).map(\.key) == expected)
    }
  }

  @Test(arguments: [200, 20_000])
  func `a read looks at few keys, though they were written in their order`(count: Int) {
    let keys = (0..<count).map { UInt32($0).bigEndian }
    let index = TuplePrefixIndex(capacity: count, secret: 1)
    var (looks, found) = (0, [Int]())
    keys.withUnsafeBytes { bytes in
      func key(_ place: Int) -> UnsafeRawBufferPointer {
        looks += 1
        return UnsafeRawBufferPointer(rebasing: bytes[4 * place..<4 * place + 4])
      }
      for place in 0..<count { index.insert(place, keys: key) }
      looks = 0
      index.forEach(prefix: [0, 0, 0, 150], keys: key) { place in
        found.append(place)
        return true
      }
    }
    #expect(found == [150] && looks < 50)
  }
}
