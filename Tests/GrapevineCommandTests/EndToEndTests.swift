// The built program, run as a user runs it.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("The program, end to end", .timeLimit(.minutes(5)))
struct EndToEndTests {
  @Test("a demo of 4 agents and 20 messages delivers 80 of 80, none twice")
  func demo() throws {
    let result = try RunningProgram(["demo", "--nodes", "4", "--messages", "20", "--json"]).finish()
    #expect(result.code == 0, "\(result.error)")
    let report = try JSONReader.read(Array(result.output.utf8)[...])
    #expect(report["expected"]?.count == 80)
    #expect(report["delivered"]?.count == 80)
    #expect(report["duplicates"]?.count == 0)
    #expect(report["agentsWithoutCounters"]?.count == 0)
  }

  @Test("an agent delivers lines, and on SIGTERM leaves and exits with 0")
  func goodbye() throws {
    let founder = try RunningProgram(["agent", "--json", "--bind", "127.0.0.1:0"])
    let address = try founder.address()
    let member = try RunningProgram(["agent", "--json", "--bind", "127.0.0.1:0", "--join", address])
    #expect(member.line(with: "\"connected\"") != nil)
    member.say("hello\n")
    #expect(founder.line(with: "\"delivery\"")?.contains("\"payload\":\"hello\"") == true)
    let left = member.terminate()
    #expect(left.code == 0, "\(left.error)")
    #expect(left.output.contains("\"disconnected\""))
    #expect(left.output.contains("\"counters\""))
    #expect(founder.line(with: "\"neighbourDown\"")?.contains("closedByPeer") == true)
    founder.process.interrupt()
    #expect(founder.finish().code == 0)
  }

  @Test("an agent leaves at the end of its input on request, with everything sent")
  func endOfInput() throws {
    let founder = try RunningProgram(["agent", "--json", "--bind", "127.0.0.1:0"])
    let address = try founder.address()
    let member = try RunningProgram(["agent", "--bind", "127.0.0.1:0", "--join", address, "--exit-at-end"])
    member.say("one\nlast")
    member.sayNoMore()
    #expect(founder.line(with: "\"payload\":\"last\"") != nil)
    #expect(member.finish().code == 0)
    #expect(founder.terminate().code == 0)
  }

  @Test("an agent whose last line reaches nobody exits with 1 at the end of its input")
  func lineLost() throws {
    let founder = try RunningProgram(["agent", "--json", "--bind", "127.0.0.1:0"])
    let address = try founder.address()
    let member = try RunningProgram(["agent", "--bind", "127.0.0.1:0", "--join", address, "--exit-at-end"])
    member.say("heard\n")
    try #require(founder.line(with: "\"payload\":\"heard\"") != nil)
    founder.send(SIGKILL)
    _ = founder.finish()
    member.say("lost\n")
    member.sayNoMore()
    let end = member.finish()
    #expect(end.code == 1 && end.error.contains("may be lost"), "\(end.error)")
  }

  @Test("a scenario's run is the same in two processes, and another with another seed")
  func scenario() throws {
    let directory = try TemporaryDirectory()
    try directory.write("a,b\n1,20\n30,1\n", to: "delays.csv")
    let file = try directory.write(
      """
      nodes 12
      latency matrix delays.csv jitter 10%
      skew 100ppm offset 1s
      loss 5%
      at 0s..2s join
      at 3s broadcast 10 from 3 over 2s
      at 4s pause 20% for 500ms
      expect delivered 100%
      """, to: "scenario.txt")
    let arguments = ["simulate", file, "--json", "--runs", "2", "--jobs", "1", "--seed"]
    let outputs = try [1, 1, 2].map { try RunningProgram(arguments + ["\($0)"]).finish() }
    #expect(outputs.allSatisfy { $0.code == 0 }, "\(outputs)")
    // The last line is the summary, which holds the time that it took.
    let lines = outputs.map { $0.output.split(separator: "\n").dropLast() }
    #expect(lines[0].count == 2 && lines[0] == lines[1])
    #expect(lines[0].last == lines[2].first)
    let first = try JSONReader.read(Array(lines[0][0].utf8)[...])
    #expect(first["delivered"]?.count == first["expected"]?.count)
    #expect(first["trace"]?.text?.count == 16)
  }

  @Test("a scenario that is not as expected is exit 2; one that cannot be read names the line and is exit 1")
  func scenarioFailures() throws {
    let directory = try TemporaryDirectory()
    func write(_ text: String) throws -> String { try directory.write(text, to: "scenario.txt") }
    let strict =
      "nodes 4\nat 0s join\nat 1s broadcast 1 from 1\nexpect copies 1\nexpect reach 100% within 1ms\n"
    let broken = try RunningProgram(["simulate", try write(strict)]).finish()
    #expect(broken.code == 2, "\(broken)")
    #expect(
      broken.output.contains("expect reach 100% within 1ms") && broken.output.contains("NOT AS EXPECTED"))
    let file = try write("nodes 4\nloss much\n")
    let bad = try RunningProgram(["simulate", file]).finish()
    #expect(bad.code == 1)
    #expect(bad.error == "\(file):2: found \"much\"; allowed are shares from 0% to 100%\n")
    let missing = try RunningProgram(["simulate", file + ".not"]).finish()
    #expect(missing.code == 1 && missing.error.contains("does not exist"))
    let folder = try RunningProgram(["simulate", "/"]).finish()
    #expect(folder.code == 1 && folder.error.contains("\"/\", which is a directory"))
    let lost = try RunningProgram(["simulate", try write("latency matrix nowhere.csv")]).finish()
    #expect(lost.code == 1 && lost.error.contains(":1: found \"nowhere.csv\", which does not exist"))
    let mixed = try RunningProgram(["simulate", file, "--nodes", "5"]).finish()
    #expect(mixed.code == 64 && mixed.error.contains("--nodes cannot be used with a scenario"))
  }

  @Test("a port in use is exit 1, a bad option exit 64")
  func failures() throws {
    let holder = try RunningProgram(["agent", "--bind", "127.0.0.1:0"])
    let address = try #require(holder.line(with: "listening on")?.split(separator: " ").last.map(String.init))
    let second = try RunningProgram(["agent", "--bind", address]).finish()
    #expect(second.code == 1)
    #expect(second.error.contains("in use"))
    #expect(holder.terminate().code == 0)
    let lost = try RunningProgram(
      ["agent", "--bind", "127.0.0.1:0", "--join", "nosuch.invalid:9", "--join-timeout", "0.5"]
    ).finish()
    #expect(lost.code == 1)
    #expect(lost.error.contains("nosuch.invalid"))
    let bad = try RunningProgram(["demo", "--nodes", "1"]).finish()
    #expect(bad.code == 64)
    #expect(bad.error.contains("--nodes is \"1\"; it must be a whole number from 2 to 512"))
  }

  @Test("the papers' tables: an unknown one is exit 64, a report that cannot be written exit 1, both at once")
  func papers() throws {
    let unknown = try RunningProgram(["simulate", "--papers", "--only", "no such"]).finish()
    #expect(unknown.code == 64)
    #expect(unknown.error.contains("--only is \"no such\", which is no table"))
    #expect(unknown.output.isEmpty)
    let report = try RunningProgram(["simulate", "--papers", "--report", "/no such/page.html"]).finish()
    #expect(report.code == 1)
    #expect(report.error.contains("the report \"/no such/page.html\" cannot be written: No such file"))
    #expect(report.output.isEmpty)
    let list = try RunningProgram(["simulate", "--papers", "--list"]).finish()
    #expect(list.code == 0 && list.output.hasSuffix(" runs\n"))
    let help = try RunningProgram(["simulate", "--help", "--papers"]).finish()
    #expect(help.code == 0 && help.output.contains("--report FILE"))
  }
}
