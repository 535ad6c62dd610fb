// Agents of other systems, run as a user runs them.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("Agents of other systems, end to end", .timeLimit(.minutes(5)))
struct DialectEndToEndTests {

  @Test(
    "two agents receive each other's lines and leave on a signal", arguments: AgentDialect.all.map(\.name))
  func pair(dialect: String) throws {
    let founder = try RunningProgram(["agent", "--dialect", dialect, "--json", "--bind", "127.0.0.1:0"])
    let listening = try #require(founder.line(with: "\"dialect\":\"\(dialect)\""))
    let address = try #require(try JSONReader.read(Array(listening.utf8)[...])["address"]?.text)
    let member = try RunningProgram([
      "agent", "--dialect", dialect, "--json", "--bind", "127.0.0.1:0", "--join", address,
    ])
    #expect(member.line(with: "\"connected\"") != nil)
    member.say("hello there\n")
    #expect(founder.line(with: "\"delivery\"")?.contains("\"payload\":\"hello there\"") == true)
    founder.say("and back\n")
    #expect(member.line(with: "\"delivery\"")?.contains("\"payload\":\"and back\"") == true)
    let left = member.terminate()
    #expect(left.code == 0, "\(left.error)")
    #expect(left.output.contains("\"disconnected\"") && left.output.contains("\"deliveries\":1"))
    founder.process.interrupt()
    #expect(founder.finish().code == 0)
  }

  @Test("features that the dialect lacks are refused, and so is an address that it cannot name")
  func refusals() throws {
    let named = try RunningProgram(["agent", "--dialect", "gossip-python", "--name", "x"]).finish()
    #expect(named.code == 64)
    #expect(named.error.contains("--name is not supported with --dialect gossip-python"))
    let unknown = try RunningProgram(["agent", "--dialect", "carrier-pigeon"]).finish()
    #expect(unknown.code == 64)
    let unbound = try RunningProgram(["agent", "--dialect", "clojure-gossip"]).finish()
    #expect(unbound.code == 1)
    #expect(unbound.error.contains("must be one address that peers can reach"))
  }

  @Test("an option of one system is refused with another, and without any")
  func foreignOptions() throws {
    let other = try RunningProgram(["agent", "--dialect", "pittacus", "--lease", "60"]).finish()
    #expect(other.code == 64 && other.error.contains("--lease is not supported with --dialect pittacus"))
    let none = try RunningProgram(["agent", "--copies", "3"]).finish()
    #expect(none.code == 64 && none.error.contains("--copies requires --dialect clojure-gossip"))
  }

  @Test("a line that fits --message-max-size reaches an agent without that option")
  func longerMessage() throws {
    let options = ["agent", "--dialect", "pittacus", "--bind", "127.0.0.1:0"]
    let founder = try RunningProgram(options)
    let listening = try #require(founder.line(with: "listening on "))
    let address = try #require(listening.split(separator: " ").dropFirst(2).first)
    let member = try RunningProgram(options + ["--join", String(address), "--message-max-size", "1400"])
    let line = String(repeating: "x", count: 1_374)
    member.say(line + "\n")
    #expect(founder.line(with: "xxx")?.hasSuffix(line) == true)
  }

  @Test("an agent leaves at the end of its input on request, and prints text otherwise")
  func text() throws {
    let founder = try RunningProgram(["agent", "--dialect", "gossip-python", "--bind", "127.0.0.1:0"])
    let listening = try #require(founder.line(with: "listening on "))
    let address = try #require(listening.split(separator: " ").dropFirst(2).first)
    let member = try RunningProgram([
      "agent", "--dialect", "gossip-python", "--bind", "127.0.0.1:0", "--join", String(address),
      "--exit-at-end",
    ])
    member.say("one\nlast")
    member.sayNoMore()
    #expect(founder.line(with: "one")?.hasPrefix("/ip4/127.0.0.1/udp/") == true)
    #expect(founder.line(with: "last") != nil)
    #expect(member.finish().code == 0)
    #expect(founder.terminate().code == 0)
  }

  @Test(
    "a line that is sent alone arrives, or the exit code shows that it did not",
    arguments: AgentDialect.all.map(\.name))
  func alone(dialect: String) throws {
    let founder = try RunningProgram(["agent", "--dialect", dialect, "--bind", "127.0.0.1:0"])
    let listening = try #require(founder.line(with: "listening on "))
    let address = try #require(listening.split(separator: " ").dropFirst(2).first)
    let options = ["agent", "--dialect", dialect, "--bind", "127.0.0.1:0", "--exit-at-end"]
    for number in 0..<5 {
      let member = try RunningProgram(options + ["--join", String(address)])
      member.say("line \(number).\n")
      member.sayNoMore()
      #expect(member.finish().code == 0)
      #expect(founder.line(with: "line \(number).") != nil)
    }
    #expect(founder.terminate().code == 0)
    let lonely = try RunningProgram(options)
    lonely.say("nobody hears this\n")
    lonely.sayNoMore()
    let end = lonely.finish()
    #expect(end.code == 1)
    #expect(end.error.contains("no peer"))
  }

  @Test(
    "a line for an unreachable seed is dropped after some seconds, and the error reports that",
    arguments: ["pittacus", "gossip-python"])
  func seedGone(dialect: String) throws {
    let address = reservedAddress()
    let start = ContinuousClock.now
    let member = try RunningProgram([
      "agent", "--dialect", dialect, "--bind", "127.0.0.1:0", "--join", address, "--exit-at-end",
    ])
    member.say("nobody hears this\n")
    member.sayNoMore()
    let end = member.finish()
    #expect(end.code == 1)
    #expect(end.error.contains("none of \(address) answered") && end.error.contains("Nothing was sent"))
    #expect(ContinuousClock.now - start < .seconds(10))
  }

  @Test("with --length-prefix, messages begin with their length, and are shown without it")
  func lengths() throws {
    let options = ["agent", "--dialect", "gossip-python", "--bind", "127.0.0.1:0"]
    let program = try RunningProgram(options)
    let address = try #require(program.line(with: "listening on ")?.split(separator: " ").dropFirst(2).first)
    let member = try RunningProgram(options + ["--json", "--length-prefix", "--join", String(address)])
    #expect(member.line(with: "\"connected\"") != nil)
    member.say("grüße\n")
    #expect(program.line(with: "grüße")?.hasSuffix("  0007grüße") == true)
    program.say("0004back\n")
    #expect(member.line(with: "\"delivery\"")?.contains("\"payload\":\"back\"") == true)
    _ = (member.terminate(), program.terminate())
    for (dialect, cause) in [
      ([], "requires --dialect"), (["--dialect", "pittacus"], "is not supported with"),
    ] {
      let end = try RunningProgram(["agent", "--length-prefix"] + dialect).finish()
      #expect(end.code == 64 && end.error.contains("--length-prefix " + cause))
    }
  }

  @Test("a bridge carries lines between agents of two systems, and reports that")
  func bridge() throws {
    let python = try RunningProgram([
      "agent", "--dialect", "gossip-python", "--json", "--bind", "127.0.0.1:0",
    ])
    let native = try RunningProgram(["agent", "--json", "--bind", "127.0.0.1:0"])
    let addresses = try [python, native].map { try $0.address() }
    let bridge = try RunningProgram([
      "bridge", "--json", "--settle", "0", "--gossip-python", addresses[0], "--join", addresses[1], "--bind",
      "127.0.0.1:0",
    ])
    #expect(bridge.line(with: "\"side\":\"grapevine\"") != nil)
    // Its tags say that it carries.
    #expect(native.line(with: "bridge.gossip-python") != nil)
    native.say("over there\n")
    #expect(python.line(with: "\"delivery\"")?.contains("\"payload\":\"over there\"") == true)
    python.say("and back\n")
    #expect(native.line(with: "\"delivery\"")?.contains("\"payload\":\"and back\"") == true)
    bridge.process.interrupt()
    let left = bridge.finish()
    #expect(left.code == 0, "\(left.error)")
    #expect(left.output.contains("\"to\":\"gossip-python\"") && left.output.contains("\"given\":1"))
    for agent in [python, native] {
      #expect(agent.terminate().code == 0)
    }
  }

  @Test("a bridge with one side, or whose peers could not reach it, is refused with what to do")
  func bridgeRefusals() throws {
    let alone = try RunningProgram(["bridge", "--gossip-python", "127.0.0.1:7070"]).finish()
    #expect(alone.code == 64 && alone.error.contains("a bridge has two sides"))
    let unreachable = try RunningProgram([
      "bridge", "--gossip-python", "192.0.2.1:7070", "--join", "192.0.2.1:7946",
    ])
    .finish()
    #expect(unreachable.code == 64 && unreachable.error.contains("--gossip-python-bind is missing"))
    let nowhere = try RunningProgram(["bridge", "--gossip-python", "nowhere", "--join", "127.0.0.1:1"])
      .finish()
    #expect(nowhere.code == 64 && nowhere.error.contains("--gossip-python"))
  }
}
