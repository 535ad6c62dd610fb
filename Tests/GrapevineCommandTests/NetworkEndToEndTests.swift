// Agents whose network is not as they expect.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite(
  "Networks, end to end", .timeLimit(.minutes(5)),
  .enabled(if: PrivateNetwork.obstacle == nil, "\(PrivateNetwork.obstacle ?? "")"))
struct NetworkEndToEndTests {
  /// A network with an interface eth0 that has the address 10.77.0.1 of 10.77.0.0/24.
  private func network() throws -> PrivateNetwork {
    let network = try PrivateNetwork()
    try network.ip("link", "add", "eth0", "type", "veth", "peer", "name", "far0")
    for end in ["eth0", "far0"] { try network.ip("link", "set", end, "up") }
    try network.ip("address", "add", "10.77.0.1/24", "dev", "eth0")
    return network
  }

  /// The errors and the exit code of an agent that ends by itself.
  private func end(_ line: [String], saying text: String = "") throws -> (error: String, code: Int32) {
    let agent = try RunningProgram(["agent", "--insecure", "--control", "none"] + line)
    agent.say(text)
    agent.sayNoMore()
    let ended = agent.finish()
    return (ended.error, ended.code)
  }

  @Test
  func `an agent that ends with its input does not take the name of a member that it cannot reach`() throws {
    let network = try PrivateNetwork()
    try network.inside {
      let founder = try WatchedAgent(bind: "127.0.0.1:7001")
      let contact = try founder.address()
      let holder = try WatchedAgent(["--name", "three"], bind: "127.0.0.1:7002", join: contact)
      let address = try holder.address()
      #expect(founder.wait { $0.changes(of: address) == ["joined"] })
      try network.drop("udp sport 7003 udp dport 7002")
      try network.drop("udp sport 7002 udp dport 7003")
      let line = ["--bind", "127.0.0.1:7003", "--join", contact, "--name", "three", "--exit-at-end"]
      let ended = try end(line, saying: "ping\n")
      #expect(ended.code == 1)
      #expect(ended.error.contains("the member at \(address) already uses the name \"three\""), "\(ended)")
      holder.signal(SIGTERM)
      _ = holder.finish()
      #expect(founder.wait { $0.changes(of: address).count > 1 })
      #expect(founder.printed.changes(of: address) == ["joined", "left"])
      founder.signal(SIGTERM)
      _ = founder.finish()
    }
  }

  @Test
  func `an agent that is bound to an interface goes along when that gets another address`() throws {
    let network = try network()
    try network.inside {
      // They probe as seldom as usual: the agent looks at its interface once a second.
      let line = ["agent", "--insecure", "--json", "--control", "none", "--bind"]
      let agent = try WatchedAgent(running: line + ["eth0:7040", "--name", "web"])
      #expect(try agent.address() == "10.77.0.1:7040")
      let other = try WatchedAgent(running: line + ["127.0.0.1:7041", "--join", "10.77.0.1:7040"])
      #expect(other.wait { $0.changes(of: "10.77.0.1:7040") == ["joined"] })
      try network.ip("address", "delete", "10.77.0.1/24", "dev", "eth0")
      try network.ip("address", "add", "10.77.0.2/24", "dev", "eth0")
      #expect(other.wait { $0.last(of: ["10.77.0.2:7040"], isOneOf: MembershipEndToEndTests.living) })
      #expect(!other.printed.changes(of: "10.77.0.1:7040").contains("failed"))
      for member in [other, agent] { member.signal(SIGTERM) }
      _ = other.finish()
      let ended = agent.finish()
      #expect(
        ended.error.contains("the address of eth0 has changed: this agent is now at 10.77.0.2:7040"),
        "\(ended)")
    }
  }

  @Test
  func `an agent that is bound to an address says when the machine has lost it, and when it is back`() throws
  {
    let network = try network()
    try network.inside {
      let agent = try RunningProgram(["agent", "--insecure", "--control", "none", "--bind", "10.77.0.1:7050"])
      #expect(agent.line(with: "connected", of: agent.error) != nil)
      try network.ip("address", "delete", "10.77.0.1/24", "dev", "eth0")
      let loss = agent.line(with: "eth0 has lost the address of this agent, 10.77.0.1:7050", of: agent.error)
      #expect(loss?.contains("--bind eth0:7050") == true)
      try network.ip("address", "add", "10.77.0.1/24", "dev", "eth0")
      #expect(agent.line(with: "eth0 has the address of this agent again", of: agent.error) != nil)
      #expect(agent.terminate().code == 0)
    }
  }

  @Test
  func `an agent says why it cannot reach its contact, where its machine knows`() throws {
    try network().inside {
      let far = try end(["--join", "10.88.0.1:9", "--join-timeout", "0.5"])
      #expect(far.code == 1 && far.error.contains("Network is unreachable"), "\(far)")
      let line = ["--bind", "127.0.0.1:0", "--join", "10.77.0.9:9"]
      let advice = "bound to 127.0.0.1, which other machines cannot reach: use --bind 0.0.0.0:PORT"
      let bound = try end(line + ["--join-timeout", "0.5"])
      #expect(bound.code == 1 && bound.error.contains(advice), "\(bound)")
      let checked = try end(line + ["--check"])
      #expect(checked.code == 64 && checked.error.contains(advice), "\(checked)")
      #expect(try end(["--bind", "127.0.0.1:0", "--join", "10.77.0.1:9", "--check"]).code == 0)
      let nowhere = try end(["--bind", "eth7:7011"])
      #expect(
        nowhere.code == 1
          && nowhere.error.contains("\"eth7\" is neither a network interface nor a known host"),
        "\(nowhere)")
    }
  }
}
