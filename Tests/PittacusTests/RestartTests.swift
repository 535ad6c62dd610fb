// Restarted originals, bursts to originals, and clusters with longer messages.

import DialectTestSupport
import GrapevineCore
import GrapevineDialect
import Pittacus
import Testing

@Suite("Pittacus: restarted originals")
struct RestartTests {
  private let network: PittacusNetwork
  private let original = PittacusNetwork.address(20)
  private let other = PittacusNetwork.address(21)

  init() throws { network = try PittacusNetwork.cluster(6, seed: 81) }

  private func member(_ run: UInt32) -> PittacusMember {
    PittacusMember(endpoint: original, uid: PittacusNetwork.uid + run)
  }

  /// Starts a run of the original, which joins through the first peer.
  private func start(_ run: UInt32) {
    network.send(Decoded.hello(1, member(run)).encoded, from: original, to: network[0].endpoint)
    network.run(for: .milliseconds(100))
  }

  /// Sends a message of the original to the first peer.
  private func say(_ text: String, _ number: UInt32, from source: Endpoint? = nil) {
    let data = Decoded.data(number, PittacusVersion(number: number, id: member(0).id), Array(text.utf8))
    network.send(data.encoded, from: source ?? original, to: network[0].endpoint)
    network.run(for: .milliseconds(100))
  }

  private func allHave(_ texts: [String]) -> Bool {
    network.hosts.allSatisfy { $0.texts.sorted() == texts.sorted() }
  }

  @Test("the same messages after a restart are new at every peer, once each", arguments: [1, 5] as [UInt32])
  func sameText(count: UInt32) {
    for run in 0..<3 as Range<UInt32> {
      start(run)
      for number in 1...count { for _ in 0..<2 { say("alive", number) } }
    }
    #expect(allHave(Array(repeating: "alive", count: 3 * Int(count))))
  }

  @Test("an original that was forgotten while it was down counts anew")
  func forgotten() {
    start(0)
    say("reload", 1)
    network.run(for: .seconds(120))
    #expect(!network[0].engine.members.contains(original))
    start(120)
    say("reload", 1)
    #expect(allHave(["reload", "reload"]))
  }

  @Test("the last message of the run before is no news when other originals, or the restarted one, resend it")
  func circulating() {
    start(0)
    for number in 1...3 as ClosedRange<UInt32> { say("old \(number)", number) }
    start(1)
    for number in 1...4 as ClosedRange<UInt32> {
      say("old 3", 3, from: other)
      say("old 3", 3)
      say("new \(number)", number)
    }
    #expect(allHave((1...3).map { "old \($0)" } + (1...4).map { "new \($0)" }))
  }

  @Test("messages after a restart are repaired while other originals still resend a higher number")
  func repair() {
    start(0)
    for number in 1...40 as ClosedRange<UInt32> { say("old", number) }
    start(1)
    let old = Decoded.data(1, PittacusVersion(number: 40, id: member(0).id), Array("old".utf8))
    for host in network.hosts { network.send(old.encoded, from: other, to: host.endpoint) }
    network.run(for: .seconds(20))
    network[5].isRunning = false
    for number in 1...3 as ClosedRange<UInt32> { say("new", number) }
    network[5].isRunning = true
    // Sooner than the first retry.
    network.run(for: .seconds(5))
    #expect(network[5].texts.count { $0 == "new" } == 3)
  }

  @Test("a restarted original is sent 15 aliases of a peer after its first STATUS, and only once")
  func aliases() throws {
    start(0)
    say("old", 1)
    start(1)
    _ = network.takeStrays()
    for _ in 0..<2 { network.send(Decoded.status(2, []).encoded, from: original, to: network[3].endpoint) }
    network.run(for: .milliseconds(10))
    let listed = try network.takeStrays(to: original).flatMap { datagram -> [PittacusMember] in
      if case .memberList(_, let members) = try Decoded(datagram.bytes) { members } else { [] }
    }
    #expect(listed.map(\.version) == Array(2...16))
    #expect(
      listed.allSatisfy { $0.endpoint == network[3].endpoint && $0.id == network[3].engine.identity.id })
  }

  @Test("an original gets every message of a burst directly from its sender, in order")
  func burst() throws {
    start(0)
    for number in 0..<30 as Range<UInt8> { try network[2].broadcast([number], now: network.now) }
    network.run(for: .milliseconds(100))
    let sent = try network.takeStrays(to: original).filter { $0.source == network[2].endpoint }.compactMap {
      if case .data(_, _, let payload) = try Decoded($0.bytes) { payload.first } else { nil }
    }
    #expect(sent == Array(0..<30))
  }

  @Test("direct copies end for members that never send a message back")
  func directCopiesEnd() throws {
    for number in 0..<130 as Range<UInt8> { try network[2].broadcast([number], now: network.now) }
    network.run(for: .seconds(1))
    let before = network[2].engine.counters.copiesSent
    try network[2].broadcast([200], now: network.now)
    network.run(for: .milliseconds(100))
    #expect(network[2].engine.counters.copiesSent - before == 3)
  }
}

@Suite("Pittacus: longer messages")
struct LongerMessageTests {
  @Test("a peer sends up to its datagram limit, and others receive and forward up to their receive limit")
  func limits() throws {
    let network = PittacusNetwork(seed: 82)
    for (index, limits) in [(1_000, 512), (512, 1_000), (512, 512)].enumerated() {
      var configuration = PittacusConfiguration()
      (configuration.datagramLimit, configuration.receiveLimit) = limits
      let host = try network.add(PittacusNetwork.address(index)) {
        try PittacusEngine(configuration: configuration, address: $0, uid: PittacusNetwork.uid, seed: $1)
      }
      try host.engine.join(index == 0 ? [] : [network[0].endpoint], now: network.now)
      network.run(for: .milliseconds(50))
    }
    #expect(network.hosts.map { $0.engine.payloadLimit } == [974, 486, 486])
    try network[0].broadcast(Array(repeating: 7, count: 974), now: network.now)
    network.run(for: .milliseconds(50))
    #expect(network[1].deliveries.map(\.payload.count) == [974])
    #expect(network[2].deliveries.isEmpty && network[2].engine.counters.droppedOversized == 2)
  }
}
