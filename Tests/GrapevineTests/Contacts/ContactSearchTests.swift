// Names that appear late or move, with a name service that the test plays.

import GrapevineCore
import GrapevineTransport
import Synchronization
import TestSupport
import Testing

@testable import Grapevine

/// A name service that can be changed while it is asked.
private final class Names: Sendable {
  private let entries = Mutex<[String: [Endpoint]]>([:])
  private let count = Mutex(0)

  var lookUps: Int { count.withLock { $0 } }

  func set(_ name: String, _ endpoints: [Endpoint]) { entries.withLock { $0[name] = endpoints } }

  func lookUp(_ name: String) throws(AddressError) -> [Endpoint] {
    count.withLock { $0 += 1 }
    guard let found = entries.withLock({ $0[name] }) else {
      throw .unresolved(text: name, host: name, reason: "not yet")
    }
    return found
  }
}

@Suite("Names of contacts", .timeLimit(.minutes(5)))
struct ContactSearchTests {
  private let names = Names()

  private func search(_ texts: [String], fixed: [Endpoint] = []) -> ContactSearch {
    ContactSearch(
      fixed: fixed, names: texts, wake: {},
      lookUp: { [names] name throws(AddressError) in try names.lookUp(name) })
  }

  private func endpoint(_ number: UInt32) -> Endpoint { Endpoint(ipv4: 0x0a00_0000 | number, port: 7_946) }

  /// Steps at one time until a look-up has been answered.
  private func settle(
    _ search: ContactSearch, second: UInt64, _ standing: ContactSearch.Standing = .joining
  ) -> [Endpoint]? {
    let now = Instant(nanoseconds: second * 1_000_000_000)
    var contacts = search.advance(now: now, standing)
    _ = blockUntil {
      contacts = search.advance(now: now, standing) ?? contacts
      return search.deadline != .never
    }
    return contacts
  }

  @Test("a name is looked up each second while the node joins, and its failure is reported once")
  func late() {
    let search = search(["seed"])
    #expect(settle(search, second: 1) == nil)
    #expect(search.takeFailures().count == 1 && search.failure != nil && search.labels == ["seed"])
    #expect(search.deadline == Instant(nanoseconds: 2_000_000_000))
    #expect(settle(search, second: 2) == nil)
    #expect(search.takeFailures().isEmpty)
    names.set("seed", [endpoint(1), endpoint(2)])
    #expect(settle(search, second: 3).map(Set.init) == [endpoint(1), endpoint(2)])
    #expect(names.lookUps == 3 && search.failure == nil)
  }

  @Test(
    "a member looks names up once a minute, every five seconds while it is new or alone, and keeps what it knew"
  )
  func moved() {
    names.set("seed", [endpoint(1)])
    let search = search(["seed"], fixed: [endpoint(9)])
    #expect(settle(search, second: 0).map(Set.init) == [endpoint(1), endpoint(9)])
    #expect(
      settle(search, second: 4, .linked) == nil && search.deadline == Instant(nanoseconds: 5_000_000_000))
    #expect(settle(search, second: 300, .linked) == nil && names.lookUps == 2)
    #expect(settle(search, second: 359, .linked) == nil && names.lookUps == 2)
    names.set("seed", [endpoint(2)])
    #expect(settle(search, second: 360, .linked).map(Set.init) == [endpoint(2), endpoint(9)])
    _ = search.advance(now: Instant(nanoseconds: 361_000_000_000), .alone)
    #expect(search.deadline == Instant(nanoseconds: 365_000_000_000))
  }

  @Test("a silent name service holds up neither other names nor the node, and is named")
  func silent() {
    let gate = Mutex(true)
    let lookUp: ContactSearch.LookUp = { [endpoint = endpoint(1)] name in
      while name.hasPrefix("silent"), gate.withLock({ $0 }) { _ = blockUntil { !gate.withLock { $0 } } }
      return [endpoint]
    }
    defer { gate.withLock { $0 = false } }
    let held = ContactSearch(fixed: [], names: ["silent", "quick"], wake: {}, lookUp: lookUp)
    #expect(blockUntil { held.advance(now: Instant(), .joining) == [endpoint(1)] })
    let lost = ContactSearch(fixed: [], names: ["silent:9"], wake: {}, lookUp: lookUp)
    #expect(lost.advance(now: Instant(), .joining) == nil)
    let reason = "the name server has not answered yet"
    #expect(lost.failure == .unresolved(text: "silent:9", host: "silent", reason: reason))
  }

  @Test("a node joins through a name that appears after the join began")
  func joins() async throws {
    let founder = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await founder.join()
    let newcomer = try await GossipNode(.init(bind: "127.0.0.1:0"))
    let search = ContactSearch(
      fixed: [], names: ["seed"], wake: { [loop = newcomer.loop] in loop.wake() },
      lookUp: { [names] name throws(AddressError) in try names.lookUp(name) })
    let joining = Task { try await newcomer.join([], through: search) }
    #expect(await eventually { names.lookUps > 0 })
    names.set("seed", [founder.localEndpoint])
    try await joining.value
    #expect(await newcomer.neighbours.count == 1)
  }

  @Test("a name that never appears fails with its cause when the join time is over")
  func never() async throws {
    var core = Configuration()
    core.joinTimeout = .milliseconds(300)
    let node = try await GossipNode(.init(bind: "127.0.0.1:0", core: core))
    let error = await #expect(throws: AddressError.self) { try await node.join(["nosuch.invalid:9"]) }
    #expect(error?.description.contains("nosuch.invalid") == true)
  }

  @Test("nodes that look for members on the local network become one cluster, of their name only")
  func local() async throws {
    let seed = MonotonicClock.now().nanoseconds
    var nodes: [GossipNode] = []
    for name in ["a", "a", "a", "b"] {
      var core = Configuration()
      (core.clusterName, core.isInsecure) = ("\(name) \(seed)", true)
      nodes.append(try await GossipNode(.init(bind: "127.0.0.1:0", core: core)))
    }
    try await withThrowingTaskGroup { group in
      for node in nodes { group.addTask { try await node.join(["lan"]) } }
      try await group.waitForAll()
    }
    #expect(await eventually { await nodes[0].neighbours.count == 2 })
    #expect(await nodes[3].neighbours.isEmpty)
  }
}
