// Estimated round trips, among agents that run.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Distances, end to end", .serialized, .timeLimit(.minutes(3)))
struct DistanceEndToEndTests {
  /// Runs a command until it ends with a code, since coordinates take some seconds.
  private func run(_ line: [String], until code: Int32 = 0) throws -> (
    output: String, error: String, code: Int32
  ) {
    let limit = Date(timeIntervalSinceNow: 60)
    while true {
      let result = try RunningProgram(line).finish()
      if result.code == code || Date() > limit { return (result.output, result.error, result.code) }
      Thread.sleep(forTimeInterval: 0.2)
    }
  }

  @Test("rtt prints the round trip between two members, and members --near sorts by it")
  func asked() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("agent.sock")
    let cluster = try MembershipEndToEndTests.Cluster(3, control: path)
    let way = try run(["rtt", "agent-1", "agent-2", "--agent", path])
    #expect(way.code == 0 && way.output.hasPrefix("agent-1 to agent-2: "), "\(way)")
    #expect(way.output.contains(" ms ± "), "\(way)")
    let json = try run(["rtt", "agent-2", "--json", "--agent", path])
    let line = try #require(try ControlEndToEndTests.lines(json.output).last)
    #expect(line["from"]?.text == "agent-0" && line["to"]?.text == "agent-2")
    #expect(line["estimate"]?.count ?? 0 > 0 && line["estimateError"]?.number ?? 0 > 0)
    let near = try run(["members", "--near", "agent-1", "--json", "--agent", path])
    let members = try ControlEndToEndTests.lines(near.output)
    #expect(members.count == 4 && members[0]["name"]?.text == "agent-1" && members[0]["estimate"]?.count == 0)
    let times = members.dropLast().compactMap { $0["estimate"]?.count }
    #expect(times.count == 3 && times == times.sorted())
    let table = try run(["members", "--near", "--agent", path])
    #expect(table.output.contains("DISTANCE") && table.output.contains(" ms ± "), "\(table)")
    let nobody = try run(["rtt", "nobody", "--agent", path], until: 3)
    #expect(
      nobody.code == 3 && nobody.error.contains("no member has the name or address \"nobody\""), "\(nobody)")
    let list = try run(["members", "--near", "nobody", "--agent", path], until: 3)
    #expect(list.code == 3 && list.error.contains("no member has the name or address \"nobody\""), "\(list)")
    cluster.end()
  }

  @Test("the round trip to a member that has left is printed with that status")
  func left() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("agent.sock")
    let first = try WatchedAgent(["--name", "near"], control: path)
    let other = try WatchedAgent(["--name", "far"], join: try first.address())
    #expect(try run(["rtt", "far", "--agent", path]).code == 0)
    other.signal(SIGTERM)
    #expect(other.finish().code == 0)
    #expect(first.wait { $0.contains { $0["change"]?.text == "left" } })
    let way = try run(["rtt", "far", "--agent", path])
    #expect(way.code == 0 && way.output.hasSuffix("; far has left\n"), "\(way)")
    first.signal(SIGTERM)
    #expect(first.finish().code == 0)
  }

  @Test("info lists the regions, and the members that lack one; without regions, it omits them")
  func regions() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("agent.sock")
    let first = try WatchedAgent(["--name", "a", "--region", "eu"], control: path)
    let other = try WatchedAgent(["--name", "b"], join: try first.address())
    #expect(first.wait { $0.contains { $0["change"]?.text == "joined" } })
    let info = try run(["info", "--agent", path]).output
    #expect(info.contains(#/regions +eu 1; --region is missing on b\n/#), "\(info)")
    for agent in [other, first] {
      agent.signal(SIGTERM)
      #expect(agent.finish().code == 0)
    }
  }

  @Test("a member without a coordinate is named with the reason")
  func off() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("agent.sock")
    let first = try WatchedAgent(["--name", "near"], control: path)
    let off = try WatchedAgent(["--name", "old", "--coordinates", "off"], join: try first.address())
    let other = try WatchedAgent(["--name", "new"], join: try first.address())
    #expect(try run(["rtt", "new", "--agent", path]).code == 0)
    let result = try run(["rtt", "old", "--agent", path], until: 1)
    #expect(
      result.code == 1 && result.error.contains("old has no coordinate: it has announced none yet"),
      "\(result)")
    let table = try run(["members", "--near", "--agent", path]).output
    #expect(table.contains("alive; local health") && table.contains("\nold has no coordinate"), "\(table)")
    for agent in [off, other, first] {
      agent.signal(SIGTERM)
      #expect(agent.finish().code == 0)
    }
  }
}
