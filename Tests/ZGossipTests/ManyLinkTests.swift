// More links than the replica has slots, and old values on new links.

import GrapevineCore
import Testing
import ZGossip

@Suite("zgossip: many links")
struct ManyLinkTests {
  private let network = ZGossipNetwork(seed: 91)
  private let second: Nanoseconds = 1_000_000_000

  /// A hub of ours, node 0, with originals as clients.
  private func star(_ count: Int) -> [Int] {
    let hub = network.addOurs()
    defer { network.run(second / 10) }
    return (0..<count).map { _ in network.connect(network.addOriginal(), to: hub) }
  }

  @Test("100 clients of one hub all get the tuples of all")
  func hundred() throws {
    _ = star(100)
    for node in 1...100 { try network.publish("node-\(node)", "here", at: node) }
    network.run(second)
    #expect((0...100).allSatisfy { network.table($0).count == 100 })
  }

  @Test("a client beyond the slots gets the last value of each key, and no removed tuple")
  func late() throws {
    _ = star(40)
    for round in 0..<100 { try network.publish("key-\(round % 2)", "\(round)", at: 0) }
    try network.publish("gone", "soon", at: 0)
    try network.ours(0).unpublish("gone", now: network.now)
    let late = network.addOriginal()
    network.connect(late, to: 0)
    network.run(second)
    #expect(network.table(late) == ["key-0": "98", "key-1": "99"])
  }

  @Test("two values of a key from clients beyond the slots end as one everywhere")
  func conflict() throws {
    _ = star(70)
    for node in [69, 70] { try network.publish("key", "\(node)", at: node) }
    network.run(3 * second)
    #expect(Set((0...70).map { network.table($0)["key"] }).count == 1)
    #expect(network.run(second) < 100)
  }

  @Test(
    "nodes of ours beyond the slots exchange tuples as originals do, as clients or as servers",
    arguments: [true, false])
  func demoted(areClients: Bool) throws {
    var configuration = ZGossipConfiguration.small
    configuration.tuples.capacity = 256
    let network = ZGossipNetwork(seed: 92, configuration)
    let hub = network.addOurs()
    for _ in 0..<66 {
      let node = network.addOurs()
      network.connect(areClients ? node : hub, to: areClients ? hub : node)
    }
    network.run(second / 10)
    for node in [0, 1, 65, 66] { try network.publish("node-\(node)", "here", at: node) }
    network.run(second)
    #expect((0...66).allSatisfy { network.table($0).count == 4 })
    #expect((0...66).allSatisfy { network.ours($0).engine.counters.malformed == 0 })
  }

  @Test("a value published at the start replaces the old one of an original", arguments: [true, false])
  func newValue(isClient: Bool) throws {
    let (original, ours) = (network.addOriginal(), network.addOurs())
    try network.publish("web", "old", at: original)
    try network.publish("web", "new", at: ours)
    network.run(5 * second)
    network.connect(isClient ? ours : original, to: isClient ? original : ours)
    network.run(second / 10)
    #expect(network.table(ours) == ["web": "new"] && network.table(original) == ["web": "new"])
    // What the original publishes after it has that value is newer.
    try network.publish("web", "newer", at: original)
    network.run(second)
    #expect(network.table(ours) == ["web": "newer"] && network.table(original) == ["web": "newer"])
  }
}
