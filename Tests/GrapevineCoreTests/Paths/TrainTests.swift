// Floods in frames that the system gets in few pieces, and the receive buffer that busy links share.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite("Frames of a flood")
struct TrainTests {
  private let world = World()

  private func configuration(isOneHost: Bool = false) -> Configuration {
    var configuration = Configuration()
    (configuration.membership, configuration.tuples, configuration.host.sendsTrains) = (nil, nil, true)
    if isOneHost { configuration.host.endpoints = (1...3).map(World.endpoint) }
    return configuration
  }

  /// Floods messages of these lengths from the first member, and expects them intact at the others.
  ///
  /// - Returns: The lengths of the first member's frames with payload.
  @discardableResult
  private func flood(_ members: [Member], _ lengths: ClosedRange<Int>, count: Int = 3_000) throws -> [Int] {
    var generator = Generator(seed: 7)
    let bytes = World.bytes(lengths.upperBound + count)
    let payloads = (0..<count).map {
      Array(bytes[$0..<$0 + lengths.lowerBound + generator.below(lengths.count)])
    }
    world.sent = []
    for payload in payloads {
      while (try? world.broadcast(bytes: payload, from: members[0])) == nil { world.run(1) }
    }
    #expect(world.run(60_000) { members.dropFirst().allSatisfy { $0.deliveries.count >= count } })
    for member in members.dropFirst() {
      let isIntact = member.deliveries.sorted { $0.sequence < $1.sequence }.map(\.payload) == payloads
      #expect(isIntact && member.gaps.isEmpty && member.counters.droppedInvalid == 0)
    }
    return world.sent.filter { $0.source == members[0].endpoint && $0.bytes.count > 100 }.map(\.bytes.count)
  }

  private func share(of length: Int, in frames: [Int]) -> Double {
    Double(frames.count { $0 == length }) / Double(frames.count)
  }

  @Test(
    "messages of mixed lengths fill their datagrams",
    arguments: [(250...750, 6_000), (40...200, 20_000), (1...3_000, 6_000)])
  func mixed(lengths: ClosedRange<Int>, count: Int) throws {
    let members = try world.cluster(2, configuration: configuration())
    #expect(share(of: 1_200, in: try flood(members, lengths, count: count)) > 0.95)
    #expect(lengths.upperBound > 1_200 || members[1].counters.fragmentsReceived == 0)
  }

  @Test func `links that only acknowledge take no part of the receive buffer`() {
    let parts = Parts()
    var window = ReceiveWindow(datagrams: 512, links: 32)
    _ = window.survey(parts.links.links, up: parts.links.up, host: HostFacts(), now: parts.now)
    for (slot, bytes) in zip(parts.links.up, [1_200, 40, 40]) {
      for _ in 0..<16 { parts.links[slot].load.add(bytes: bytes) }
    }
    parts.pass(milliseconds: 20)
    _ = window.survey(parts.links.links, up: parts.links.up, host: HostFacts(), now: parts.now)
    let grants = parts.links.up.map { parts.links[$0].load.grant.datagrams }
    #expect(grants == [512, 0, 0])
  }

  @Test
  func `the link that goes on sending gets the whole receive buffer, and links that pause keep a grant`() {
    let parts = Parts()
    var window = ReceiveWindow(datagrams: 600, links: 32)
    _ = window.survey(parts.links.links, up: parts.links.up, host: HostFacts(), now: parts.now)
    for slot in parts.links.up { parts.links[slot].path.measure(10_000_000, now: parts.now) }
    func grants(afterSending slots: [Int], surveys: Int) -> [UInt16] {
      for _ in 0..<surveys {
        for slot in slots { parts.links[slot].load.add(bytes: 16 * 1_200) }
        parts.pass(milliseconds: 20)
        _ = window.survey(parts.links.links, up: parts.links.up, host: HostFacts(), now: parts.now)
      }
      return parts.links.up.map { parts.links[$0].load.grant.datagrams }
    }
    #expect(grants(afterSending: [0, 1, 2], surveys: 1) == [200, 200, 200])
    #expect(grants(afterSending: [0], surveys: 10) == [600, 200, 200])
    #expect(grants(afterSending: [0, 1], surveys: 1) == [300, 300, 200])
    #expect(grants(afterSending: [0], surveys: 101) == [600, 0, 0])
  }

  @Test func `the documented examples are written and read`() throws {
    let window = written { WindowGrant(datagrams: 512, longest: 32_000).write(port: 7_946, to: &$0) }
    let padding = [UInt8](repeating: MessageKind.padding, count: 3)
    #expect(documentedVectors("vectors trains") == ["window": window, "padding": padding])
    for (port, longest) in [(7_946, 32_000), (7_947, 0), (nil, 0)] as [(UInt16?, UInt16)] {
      let grant = try read(Array(window.dropFirst())) { try WindowGrant(from: &$0, port: port) }
      #expect(grant.datagrams == 512 && grant.longest == longest)
    }
  }

  @Test func `messages of one length are neither cut nor padded`() throws {
    #expect(share(of: 1_200, in: try flood(world.cluster(2, configuration: configuration()), 500...500)) == 0)
  }

  @Test func `a link that is too slow for trains keeps its bytes`() throws {
    world.latency = 300_000_000
    let members = try world.cluster(2, configuration: configuration())
    world.run(5_000)
    #expect(share(of: 1_200, in: try flood(members, 250...750, count: 500)) < 0.05)
  }

  @Test("cut messages and long frames are repaired", arguments: [false, true])
  func lossy(isOneHost: Bool) throws {
    var generator = Generator(seed: 3)
    let members = try world.cluster(3, configuration: configuration(isOneHost: isOneHost))
    world.isLost = { _ in generator.chance(0.01) }
    try flood(members, 1...1_100, count: 12_000)
    world.run(5_000)
    for member in members { expect(member.node.broadcasts.partials.isEmpty) }
  }

  @Test func `members of one host exchange long frames, and others do not`() throws {
    let members = try world.cluster(2, configuration: configuration(isOneHost: true))
    #expect(try flood(members, 1_024...1_024, count: 20_000).max() ?? 0 > 16_000)
    let far = try world.add(4, configuration: configuration(isOneHost: true))
    world.crash(members[1])
    world.join(far, [members[0].endpoint])
    world.run(30_000)
    far.deliveries = []
    #expect(try flood([members[0], far], 1_024...1_024, count: 20_000).max() ?? 0 <= 1_200)
  }

  @Test func `a link that drops long frames returns to datagrams, without a notice`() throws {
    let members = try world.cluster(2, configuration: configuration(isOneHost: true))
    var dropped = 0
    world.isLost = { packet in
      if packet.bytes.count > 2_048 { dropped += 1 }
      return packet.bytes.count > 2_048
    }
    try flood(members, 1_024...1_024, count: 20_000)
    let hasFound = members[0].node.links.up.allSatisfy { members[0].node.links[$0].longFrame == 0 }
    #expect(dropped > 0 && hasFound)
    #expect(!members[0].notices.contains { $0.kind == .datagramsTooLong })
  }

  @Test func `a long datagram from another host is dropped and counted`() throws {
    let member = try world.cluster(2, configuration: configuration(isOneHost: true))[0]
    let bytes = [Frame.link] + World.bytes(3_000)
    member.node.receive(bytes.rawSpan, from: World.endpoint(9), now: world.now, into: &member.effects)
    #expect(member.counters.droppedOversized == 1)
  }

  @Test func `a busy link gets the whole receive buffer, and only its share when it has been quiet`() throws {
    let members = try world.cluster(2, configuration: configuration())
    let slot = try #require(members[0].node.links.up.first)
    try flood(members, 1_000...1_000, count: 20_000)
    #expect(members[0].node.links[slot].sent.grant.datagrams == 512)
    world.run(5_000)
    try world.broadcast("one", from: members[0])
    world.run(1_000)
    #expect(members[0].node.links[slot].sent.grant.datagrams == 0)
  }
}
