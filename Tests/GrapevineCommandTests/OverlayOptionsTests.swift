// The agent's options that choose and tune its overlay.

import Grapevine
import GrapevineConsole
import GrapevineCore
import Testing

@testable import GrapevineAgent

@Suite struct OverlayOptionsTests {
  private func core(_ line: String) throws -> Configuration {
    let arguments = try #require(try AgentCommand.table.parse(line.split(separator: " ").map(String.init)))
    return try AgentOptions(arguments).node.core
  }

  @Test func `an overlay has the defaults of the library`() throws {
    #expect(try core("--overlay scamp").overlay == .scamp(ScampRules()))
    #expect(try core("--overlay scamp").viewCapacity == 56 && core("--overlay full").viewCapacity == 56)
    #expect(try core("--overlay full --view 9").viewCapacity == 9)
  }

  @Test func `SCAMP accepts a lease, indirection and the design parameter`() throws {
    var rules = ScampRules()
    (rules.lease, rules.walkLength, rules.copies) = (.seconds(30), 64, 16)
    let configuration = try core("--overlay scamp --lease 30s --indirection 64 --copies 16")
    #expect(configuration.overlay == .scamp(rules))
    try configuration.validate()
  }

  @Test(arguments: [
    ("--overlay full --lease 30s", "--lease requires --dialect clojure-gossip or --overlay scamp"),
    ("--overlay scamp --lease 30s --heartbeat 1s", "--heartbeat requires --dialect clojure-gossip"),
    ("--overlay scamp --copies 17", "--copies is 17; with --overlay scamp it must be from 0 to 16"),
  ])
  func `an option that the overlay cannot use is refused`(line: String, message: String) {
    #expect { try core(line) } throws: { ($0 as? UsageError)?.message == message }
  }
}
