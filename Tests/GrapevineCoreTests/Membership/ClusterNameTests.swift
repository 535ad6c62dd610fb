// Changing the name of a running cluster.

import Testing

@testable import GrapevineCore

struct ClusterNameTests {
  private let world = World()

  private func configuration(_ name: String, other: String?) -> Configuration {
    var configuration = World.tuples
    (configuration.clusterName, configuration.otherClusterName) = (name, other)
    return configuration
  }

  @Test func `three rolling updates change the name, and the cluster stays whole`() throws {
    var members = try world.cluster(3, configuration: configuration("", other: nil))
    try world.publish("key", [1], by: members[0])
    var run: UInt64 = 100
    for (name, other) in [("", "shop"), ("shop", ""), ("shop", nil)] {
      for index in members.indices {
        _ = world.stop(members[index])
        run += 1
        members[index] = try world.add(index + 1, id: run, configuration: configuration(name, other: other))
        world.join(members[index], [members[(index + 1) % 3].endpoint])
        world.run(20_000)
        try world.broadcast("from \(run)", from: members[index])
        world.run(500)
        #expect(members.count { $0.texts.contains("from \(run)") } == 2)
        #expect(members.allSatisfy { $0.node.isReady && $0.node.storedTuples.count == 1 })
        #expect(
          members.allSatisfy {
            $0.node.membership.table.counts.alive == members[0].node.membership.table.counts.alive
          })
        #expect(members.allSatisfy { $0.node.membership.table.counts.failed == 0 })
      }
    }
  }

  @Test func `a third name is still refused`() throws {
    let members = try world.cluster(1, configuration: configuration("shop", other: "store"))
    let stranger = try world.add(2, configuration: configuration("test", other: "shop"))
    world.join(stranger, [members[0].endpoint])
    world.run(3_000)
    #expect(stranger.notices.map(\.kind) == [.otherCluster])
  }
}
