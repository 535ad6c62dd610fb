// The reasons that people read when an agent finds nobody.

import TestSupport
import Testing

@Suite("An agent that cannot join reports why")
struct JoinObstacleTests {
  private func error(joining address: String, _ more: [String] = []) throws -> String {
    let line = ["agent", "--bind", "127.0.0.1:0", "--join", address, "--join-timeout", "0.5"]
    let ended = try RunningProgram(line + more).finish()
    #expect(ended.code == 1)
    return ended.error
  }

  @Test func `an agent that goes on trying says within seconds that nobody answers`() throws {
    let waiting = try RunningProgram(["agent", "--bind", "127.0.0.1:0", "--join", "127.0.0.1:9"])
    let told = waiting.line(with: "no seed has responded yet", of: waiting.error)
    #expect(told?.contains("(127.0.0.1:9): nobody listens there") == true)
    _ = waiting.terminate()
  }

  /// Starts an agent that answers no datagrams of the usual kind.
  private func agent(_ more: [String]) throws -> (program: RunningProgram, address: String) {
    let program = try RunningProgram(["agent", "--bind", "127.0.0.1:0"] + more)
    let line = try #require(program.line(with: "listening on"))
    return (program, String(try #require(line.split(separator: " ").dropFirst(2).first)))
  }

  @Test("nobody listens, only connections get through, or datagrams get no answer")
  func reasons() throws {
    let nobody = try error(joining: "127.0.0.1:9")
    #expect(nobody.contains("no seed responded (127.0.0.1:9): nobody listens there"), "\(nobody)")
    let streams = try agent(["--transport", "tcp", "--control", "none"])
    let blocked = try error(joining: streams.address)
    #expect(blocked.contains("datagrams do not: use --transport auto"), "\(blocked)")
    #expect(try error(joining: streams.address, ["--join", "127.0.0.1:9"]).contains("; 127.0.0.1:9: nobody"))
    _ = streams.program.terminate()
    let other = try agent(["--dialect", "pittacus"])
    let ignored = try error(joining: other.address)
    #expect(ignored.contains("the machine is there, but no agent answers"), "\(ignored)")
    _ = other.program.terminate()
  }
}
