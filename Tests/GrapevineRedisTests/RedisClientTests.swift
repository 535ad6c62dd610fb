// Real agents, real clients and a real Redis. The checks are in Tests/EndToEnd/Redis.

import Foundation
import TestSupport
import Testing

private let hasClients = ["/usr/bin/redis-cli", "/usr/lib/python3/dist-packages/redis"].allSatisfy {
  FileManager.default.fileExists(atPath: $0)
}

private func run(_ check: String) throws {
  let script = Repository.root.appending(path: "Tests/EndToEnd/Redis/run.py").path
  let running = try RunningProgram(
    ["-B", script, RunningProgram.grapevine.path, check],
    environment: ["PYTHONPATH": Repository.root.appending(path: "Tests/EndToEnd").path],
    program: URL(filePath: "/usr/bin/python3"))
  let result = running.finish()
  #expect(result.code == 0, "\(result.output)\(result.error)")
}

@Suite(.enabled(if: hasClients, "there are no Redis clients: apt-get install python3-redis redis-tools"))
struct RedisClientTests {
  @Test(arguments: [
    "the first steps of the manual work",
    "redis-cli and the commands of grapevine share topics",
    "redis-py gets every length in order despite loss",
    "bursts of large messages pass between agents with little memory",
    "a published message follows the broadcasts that its agent has confirmed",
    "replies are those of Redis",
    "replies are those of Redis with a password",
    "subscribers are counted at all agents",
    "a password guards an agent and costs strangers their connection",
    "a thousand clients have a hundred thousand subscriptions",
    "counters include what a client has seen",
    "input past each limit is refused in an agent of 64 MiB",
    "a cut of twenty seconds and a restart close nobody",
    "a gap closes those that had subscribed before it",
    "random faults lose nothing in silence",
    "any channel passes between agents, and a lost large message closes only its own",
    "stalled subscribers of both kinds of sockets stay within the memory",
    "an agent that is cut off says so, and hands its messages over afterwards",
  ])
  func `with real clients`(check: String) throws { try run(check) }

  @Test(
    .enabled(
      if: getuid() == 0 && FileManager.default.fileExists(atPath: "/usr/sbin/nft"),
      "a slow link needs root and nftables"),
    arguments: ["a bad pod hurts only itself", "floods among healthy pods close nobody"])
  func `with the sidecar's options`(check: String) throws { try run(check) }
}
