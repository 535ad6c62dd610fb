import Testing

@testable import GrapevineCore

@Suite("An ephemeral tuple that is resumed during a partition")
struct ResumedTupleTests {
  private let world = World()
  private let members: [Member]
  private let version: TupleVersion

  init() throws {
    members = try world.cluster(3, configuration: World.tuples)
    version = try world.publish("k", Array("up".utf8), by: members[2], lifetime: .ephemeral)
    world.run(2_000)
  }

  /// Restarts the third member without its tuples during a partition, resumes the tuple there, and heals the partition.
  private func resume(after milliseconds: UInt64) throws -> [String?] {
    world.isLost = { ($0.source == World.endpoint(3)) != ($0.destination == World.endpoint(3)) }
    world.crash(members[2])
    let again = try world.add(3, id: 33, configuration: World.tuples, knowsAddress: true)
    world.join(again, [])
    world.run(milliseconds)
    let now = world.now
    _ = try Array("k".utf8).withUnsafeBytes { key in
      try Array("up".utf8).withUnsafeBytes {
        try again.node.resume($0, at: key, after: version, if: .ifAbsent, now: now, into: &again.effects)
      }
    }
    world.run(10_000)
    #expect(again.text("k") == "up")
    world.isLost = { _ in false }
    world.run(60_000)
    return [members[0], members[1], again].map { $0.text("k") }
  }

  @Test func `stays removed if another member has removed it`() throws {
    try world.remove("k", by: members[0])
    #expect(try resume(after: 30_000) == [nil, nil, nil])
  }

  @Test func `does not replace a later write`() throws {
    try world.publish("k", Array("moved".utf8), by: members[0])
    #expect(try resume(after: 30_000) == ["moved", "moved", "moved"])
  }

  @Test(arguments: [1_000, 400_000])
  func `returns if it only ended with its writer`(milliseconds: UInt64) throws {
    #expect(try resume(after: milliseconds) == ["up", "up", "up"])
  }

  @Test func `returns if the earlier process removed it when its holder disconnected`() throws {
    try world.remove("k", by: members[2])
    world.run(1_000)
    #expect(try resume(after: 30_000) == ["up", "up", "up"])
  }
}
