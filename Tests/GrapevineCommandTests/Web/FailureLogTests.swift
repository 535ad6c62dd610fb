// The failures that agents saw, as they tell each other.

import Foundation
import GrapevineConsole
import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("Failures that agents saw", .timeLimit(.minutes(5)))
struct FailureLogTests {
  private func at(_ seconds: UInt64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }

  private func member(_ name: String, _ status: MemberStatus) throws -> Member {
    Member(
      id: StableID(name: name), run: MemberID(7), endpoint: try Endpoint("127.0.0.1:7946"), name: name,
      status: status)
  }

  @Test("a failure is reported while the member is away, and for minutes after its return")
  func log() throws {
    let (log, alive, failed) = (FailureLog(), try member("a", .alive), try member("a", .failed))
    log.note(.suspected, failed, at: at(10))
    log.note(.failed, failed, at: at(13))
    let seen = try #require(log.failures(among: [failed], now: at(20)).first)
    #expect(seen.suspected == 10_000 && seen.failed == 7_000 && seen.returned == nil && seen.name == "a")
    // One that was forgotten is on no list.
    #expect(log.failures(among: [], now: at(20)).isEmpty)
    log.note(.merged, alive, at: at(30))
    #expect(log.failures(among: [alive], now: at(40)).first?.returned == 10_000)
    #expect(log.failures(among: [alive], now: at(400)).isEmpty)
    // A short suspicion is no failure.
    log.note(.suspected, failed, at: at(500))
    log.note(.recovered, alive, at: at(501))
    #expect(log.failures(among: [alive], now: at(502)).isEmpty)
  }

  @Test("failures of other agents are read with care, and cut to what an answer holds")
  func reading() throws {
    func read(_ text: String) throws -> [MemberFailure] {
      MemberFailure.list(try JSONReader.read(Array(text.utf8)[...]), now: 9_000)
    }
    let id = "00000000000000ff"
    let list = try read(
      #"{"failures":[{"id":"\#(id)","name":"<b>","failed":2000},{"id":"<script>","name":"b"}]}"#)
    #expect(list == [MemberFailure(member: id, name: "<b>", nil, 7_000, nil)])
    #expect(try read("{}").isEmpty && read(#"{"failures":[5]}"#).isEmpty)
    #expect((list + list).cut(to: 16 + list[0].json.utf8.count + 1).count == 1)
  }

  @Test("a page whose agent started later learns of a failure from the agents that saw it")
  func late() throws {
    let first = try WebAgent()
    let second = try WatchedAgent(["--name", "second"], join: first.address)
    let page = try first.visitor.events()
    _ = try #require(try page.event("member") { $0["name"]?.text == "second" })
    second.signal(SIGKILL)
    _ = try #require(try page.event("member") { $0["change"]?.text == "failed" })
    let late = try WebAgent(["--name", "late"], join: first.address)
    let id = StableID(name: "watched").description
    let links = try late.visitor.events().event("links") { $0["failures"]?[id] != nil }
    let failures = MemberFailure.list(.object(["failures": links?["failures"]?[id] ?? .null]), now: 0)
    #expect(failures.first?.name == "second" && failures.first?.failed != nil)
    late.end()
    first.end()
  }
}
