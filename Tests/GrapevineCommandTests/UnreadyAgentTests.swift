// An agent whose tuples are still on their way, and the agent that sends them.

import Foundation
import TestSupport
import Testing

@Suite("Agents that are not ready", .timeLimit(.minutes(5)))
struct UnreadyAgentTests {
  @Test func `a part of the map is no backup, decides no condition, and is reported by leave`() throws {
    let folder = try TemporaryDirectory()
    let (first, second) = (folder.file("first"), folder.file("second"))
    let giver = try WatchedAgent(["--rate-limit", "16KB/s", "--tuple-handover", "0.5"], control: first)
    let address = try giver.address()
    try #require(giver.connects())
    // Six minutes at that rate.
    for number in 0..<90 {
      let put = try RunningProgram.tuples(
        ["put", "key/\(number)", "-"], at: first, input: Data(count: 64_000))
      try #require(put.code == 0)
    }
    let newcomer = try WatchedAgent(join: address, control: second)
    _ = try newcomer.address()
    try #require(
      blockUntil {
        try RunningProgram(["health", "--agent", second, "--json"]).finish().output.contains(
          "\"expected\":90")
      })
    for line in [["backup", folder.file("backup")], ["put", "key/89", "default", "--if-absent"]] {
      let refused = try RunningProgram.tuples(line, at: second)
      #expect(refused.code == 1 && refused.error.contains("of 90 tuples, too few to"), "\(refused.error)")
    }
    let left = try RunningProgram(["leave", "--agent", first]).finish()
    #expect(left.code == 2 && left.error.contains("tuples may be lost"), "\(left.error)")
    withExtendedLifetime((giver, newcomer)) {}
  }
}
