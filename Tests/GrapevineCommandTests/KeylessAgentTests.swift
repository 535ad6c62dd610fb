// Commands without a key refuse network addresses.

import TestSupport
import Testing

@Suite("Commands without a key", .timeLimit(.minutes(5)))
struct KeylessAgentTests {
  @Test(
    arguments: [
      ["--bind", "0.0.0.0:0"], ["--advertise", "192.0.2.1:7946"], ["--join", "lan"],
      ["--join", "192.0.2.1:7946"],
    ], [[], ["--check"]])
  func `an agent refuses a network address, and names the remedy`(options: [String], check: [String]) throws {
    let end = try RunningProgram(["agent"] + options + check).finish()
    #expect(end.code == 64 && end.error.contains("--keys FILE") && end.error.contains("--insecure"), "\(end)")
  }

  @Test func `the default address is on loopback, and on all addresses with a key or the opt-out`() throws {
    let folder = try TemporaryDirectory()
    try #require(try RunningProgram(["keygen", folder.file("keys")]).finish().code == 0)
    for (options, variable, host) in [
      ([], "", "127.0.0.1"), ([], "0", "127.0.0.1"), ([], "1", "0.0.0.0"), (["--insecure"], "", "0.0.0.0"),
      (["--keys", folder.file("keys")], "", "0.0.0.0"),
    ] {
      let agent = try RunningProgram(["agent"] + options, environment: ["GRAPEVINE_INSECURE": variable])
      #expect(agent.nextLine()?.hasPrefix("listening on \(host):") == true, "\(options)")
      agent.terminate()
    }
  }

  @Test(arguments: [
    ["bridge", "--bind", "0.0.0.0:0", "--pittacus", "127.0.0.1:9"],
    ["bridge", "--join", "127.0.0.1:9", "--pittacus-bind", "192.0.2.1:7000"],
    ["zgossip", "--cluster-bind", "0.0.0.0:0"],
    ["zgossip", "--cluster-bind", "127.0.0.1:0", "--bind", "tcp://*:*"],
  ])
  func `a bridge does not open a cluster to the network on either side`(line: [String]) throws {
    let end = try RunningProgram(line).finish()
    #expect(end.code == 64 && end.error.contains("--insecure"), "\(end)")
  }
}
