// The first events of a page, and their parts.

import GrapevineConsole
import GrapevineCore
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl
@testable import GrapevineWebCommand

@Suite("Web page: the present state")
struct ClusterViewTests {
  private func events(_ view: ClusterView) throws -> [(name: String, data: JSONValue)] {
    let lines = String(decoding: view.events(isPlayground: false), as: UTF8.self).split(separator: "\n")
    return try stride(from: 0, to: lines.count, by: 2).map { index in
      (String(lines[index].dropFirst(7)), try JSONReader.read(Array(lines[index + 1].utf8.dropFirst(6))[...]))
    }
  }

  @Test("changes become the present state, and members that are on no new list were forgotten")
  func members() throws {
    var view = ClusterView()
    view.beginList()
    view.list(Array(#"{"id":"0a","name":"\",\"at\":","status":"alive"}"#.utf8)[...])
    #expect(view.endList().count == 1)
    let change =
      #"{"event":"member","change":"failed","id":"0a","name":"\",\"at\":","status":"failed","at":5,"time":6}"#
    view.change(Array(change.utf8)[...])
    var told = try events(view)
    #expect(told.map(\.name) == ["reset", "member", "present", "past"])
    #expect(
      told[1].data
        == .object(["id": .string("0a"), "name": .string("\",\"at\":"), "status": .string("failed")]))
    #expect(told[3].data["event"]?.text == "member" && told[3].data["data"]?["change"]?.text == "failed")
    view.beginList()
    let gone = try #require(view.endList().first)
    #expect(try JSONReader.read(gone[...])["change"]?.text == "forgotten")
    told = try events(view)
    #expect(told.map(\.name) == ["reset", "present", "past"])
  }

  @Test("a refreshed list adds round trips and forgotten members, and reverts no change")
  func renewal() throws {
    func line(_ id: String, _ status: String, _ more: String = "") -> ArraySlice<UInt8> {
      Array(#"{"id":"\#(id)","status":"\#(status)","since":5\#(more)}"#.utf8)[...]
    }
    var view = ClusterView()
    for (id, status) in [("0a", "alive"), ("0b", "alive"), ("0c", "left"), ("0d", "failed")] {
      view.list(line(id, status))
    }
    _ = view.endList()
    let news = try view.renew([line("0a", "alive", #","roundTrip":7"#), line("0d", "alive")]).map {
      try JSONReader.read($0[...])
    }
    #expect(news.count == 2 && news[0]["roundTrip"]?.count == 7 && news[0]["change"] == nil)
    #expect(news[1]["id"]?.text == "0c" && news[1]["change"]?.text == "forgotten")
    #expect(Set(view.members.keys) == ["0a", "0b", "0d"])
    #expect(!view.hasOwn)
    // The agent has a name for itself only once it knows its address.
    for id in ["0e", "0f"] {
      _ = view.renew([line("0a", "alive"), line("0b", "alive"), line(id, "alive", #","self":true"#)])
      #expect(view.hasOwn && view.members[id] != nil)
    }
    #expect(view.members["0e"] == nil)
  }

  @Test func `a page that connects again gets the last gaps, and counts of what it may have missed`() throws {
    var view = ClusterView()
    for _ in 0..<60 { view.remember(message: Array(#"{"event":"delivery"}"#.utf8)[...]) }
    #expect(view.remember(message: Array(#"{"event":"missed","count":7}"#.utf8)[...]) == "missed")
    #expect(view.remember(message: Array(#"{"event":"gap","missing":3}"#.utf8)[...]) == "gap")
    let told = try events(view)
    #expect(["lines", "listed", "missed"].map { told[0].data["messages"]?[$0]?.count } == [61, 50, 7])
    #expect(told.last?.data["event"]?.text == "gap")
  }

  @Test func `a page that is opened later begins with the last messages, and few of long ones`() throws {
    var view = ClusterView()
    func payloads() throws -> [String] {
      try events(view).filter { $0.data["event"]?.text == "message" }
        .compactMap { $0.data["data"]?["payload"]?.text }
    }
    for number in 0..<99 { view.remember(message: Array(#"{"payload":"\#(number)"}"#.utf8)[...]) }
    #expect(try payloads() == (49..<99).map { "\($0)" })
    let long = String(repeating: "a", count: 6_000)
    for _ in 0..<99 { view.remember(message: Array(#"{"payload":"\#(long)"}"#.utf8)[...]) }
    #expect(try payloads() == Array(repeating: long, count: 10))
  }

  @Test("round trips are counted up to each bound")
  func roundTrips() {
    var trips = RoundTrips()
    for nanoseconds: UInt64 in [50_000, 900_000, 2_000_000_000, 2_000_000_000] {
      // Looked at again without a change, it counts no second time.
      trips.add(nanoseconds: nanoseconds, of: "a")
    }
    #expect(trips.cumulative.first?.count == 1 && trips.cumulative.last?.count == 2 && trips.count == 3)
    var metrics = OpenMetrics()
    metrics.addRoundTrips(trips)
    #expect(metrics.text().contains("grapevine_round_trip_seconds_bucket{le=\"0.001\"} 2\n"))
    #expect(metrics.text().contains("grapevine_round_trip_seconds_bucket{le=\"+Inf\"} 3\n"))
  }

  @Test("the beginnings of sorted keys are named once, and few of many")
  func folders() {
    func folders(_ keys: [String], behind prefix: String = "") -> (names: [String], count: Int) {
      var folders = KeyFolders(behind: prefix.utf8.count)
      for key in keys { folders.add(Array(key.utf8)) }
      return (folders.names, folders.count)
    }
    #expect(
      folders(["/a/b", "/x", "colour", "service/db/1", "service/web", "web/1"]).names == [
        "/a/", "service/", "web/",
      ])
    #expect(folders(["service/db/1", "service/db/2", "service/web"], behind: "service/").names == ["db/"])
    let many = folders((0..<99).map { "\(10 + $0)/a" })
    #expect(many.names.count == 12 && many.count == 99)
  }

  @Test("links of other agents are read with care, and cut to what an answer holds")
  func links() throws {
    let id = "00000000000000ff"
    func read(_ text: String) throws -> MemberLinks? {
      MemberLinks(try JSONReader.read(Array(text.utf8)[...]))
    }
    let links = try #require(try read(#"{"links":[["\#(id)",5,1],["\#(id)",0,0]]}"#))
    #expect(links.json == #"[["\#(id)",5,1],["\#(id)",0,0]]"#)
    #expect(links.cut(to: 16 + 25).links.count == 1 && links.cut(to: 10).links.isEmpty)
    for wrong in [
      #"{}"#, #"{"links":[["<script>alert(1)",5,1]]}"#, #"{"links":[["\#(id)",-5,1]]}"#,
      #"{"links":[["\#(id)"]]}"#,
    ] {
      #expect(try read(wrong) == nil, "\(wrong)")
    }
  }
}

@Suite("The agent's pulse")
struct AgentPulseTests {
  private func at(_ seconds: Double) -> Instant { Instant(nanoseconds: UInt64(seconds * 1e9)) }

  @Test("an agent is silent once a question has no answer for two seconds, since it was heard last")
  func silence() {
    var pulse = AgentPulse()
    #expect(!pulse.hear(at: 7) && pulse.turn(at(1)).next == .never)
    pulse.ask(at(1))
    pulse.ask(at(2.5))
    #expect(!pulse.turn(at(2.9)).isDue && pulse.turn(at(2.9)).next == at(3))
    pulse.hearEnd(at: 99)
    #expect(pulse.turn(at(3)).isDue && pulse.silence == Array(#"{"since":7}"#.utf8))
    // Pages are told again, so that they do not take this program for dead.
    #expect(!pulse.turn(at(3.5)).isDue && pulse.turn(at(4)).isDue)
    #expect(pulse.hear(at: 8) && pulse.silence == nil && pulse.turn(at(9)).next == .never)
  }

  @Test("an agent that ended its connections is silent since then")
  func end() {
    var pulse = AgentPulse()
    _ = pulse.hear(at: 7)
    pulse.hearEnd(at: 9)
    pulse.ask(at(1))
    #expect(pulse.turn(at(3)).isDue && pulse.silence == Array(#"{"since":9}"#.utf8))
  }
}
