// A peer whose log is smaller than a burst, and a peer whose tables grow.

import DialectTestSupport
import GrapevineCore
import GrapevineDialect
import Pittacus
import Testing

@Suite("Pittacus: small logs and large tables")
struct CapacityTests {
  private func address(_ number: Int) -> Endpoint { PittacusNetwork.address(number) }

  @Test(
    "a burst is refused before it evicts an unsent message from the log",
    arguments: [(messages: 25, bytes: 1 << 20, fitting: 25), (messages: 4_096, bytes: 4_860, fitting: 10)])
  func burst(log: (messages: Int, bytes: Int, fitting: Int)) throws {
    var configuration = PittacusConfiguration()
    (configuration.logMessages, configuration.logBytes) = (log.messages, log.bytes)
    let network = PittacusNetwork(seed: 1)
    for number in 0..<2 { try network.addPeer(number, configuration) }
    try network[0].engine.join([], now: network.now)
    try network[1].engine.join([address(0)], now: network.now)
    network.run(for: .milliseconds(100))
    let payload = [UInt8](repeating: 65, count: 486)
    for round in 1...3 {
      for _ in 0..<log.fitting { _ = try network[0].broadcast(payload, now: network.now) }
      #expect(throws: DialectError.wouldBlock) { try network[0].broadcast(payload, now: network.now) }
      network.settle(network[0])
      network.run(for: .milliseconds(10))
      #expect(network[1].texts.count == round * log.fitting)
    }
    #expect(network.total(\.droppedExcess) == 0)
  }

  @Test("a thousand members and originators are all recognized again")
  func growth() throws {
    let network = PittacusNetwork(seed: 2)
    try network.addPeer(0)
    try network[0].engine.join([], now: network.now)
    for _ in 0..<2 {
      for number in 1...1_000 {
        let member = PittacusMember(endpoint: address(number), uid: 1)
        let version = PittacusVersion(number: 1, id: PittacusID(bytes: UInt64(number) << 32))
        for message in [Decoded.memberList(1, [member]), .data(2, version, [65])] {
          network.inject(message.encoded, from: address(1), to: network[0])
        }
      }
      #expect(network[0].engine.memberCount == 1_000)
      #expect(network[0].texts.count == 1_000)
    }
  }
}
