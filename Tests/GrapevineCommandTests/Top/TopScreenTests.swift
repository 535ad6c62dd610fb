// The screen of `grapevine top`, without a terminal.

import GrapevineConsole
import Testing

@testable import GrapevineClient
@testable import GrapevineControl

@Suite("top: the screen")
struct TopScreenTests {
  private func member(_ name: String, _ status: String = "alive", more: String = "") throws -> MemberRecord {
    let line =
      #"{"id":"\#(name)","name":"\#(name)","address":"10.0.0.1:7946","status":"\#(status)","since":0\#(more)}"#
    return try #require(MemberRecord(try JSONReader.read(Array(line.utf8)[...])))
  }

  private func look(_ members: [MemberRecord]) throws -> TopLook {
    let state =
      #"{"name":"a","address":"127.0.0.1:1","lifecycle":"connected","since":0,"at":5000000000,"counts":{"alive":9}}"#
    return TopLook(
      state: try JSONReader.read(Array(state.utf8)[...]), members: members, counters: .null, before: nil)
  }

  /// Members of which the last has failed.
  private func members(_ count: Int) throws -> [MemberRecord] {
    try (0..<count).map { try member("m\($0)\\u001b[2J", $0 == count - 1 ? "failed" : "alive") }
  }

  private func news(_ count: Int) -> [TopNews] { (0..<count).map { TopNews(time: "", text: "line \($0)") } }

  @Test(
    "it fills a terminal and no more, with members in trouble first",
    arguments: [(3, 0), (500, 0), (500, 50), (2, 50)])
  func size(count: Int, latest: Int) throws {
    var screen = TopScreen()
    let lines = screen.lines(try look(try members(count)), news(latest), width: 80, height: 24).map(\.text)
    #expect(lines.count == 24 && lines.allSatisfy { $0.cells <= 80 && !$0.contains("\u{1b}") })
    #expect(lines[23].contains("q quits") && lines[5].contains("failed"), "\(lines)")
    #expect(latest == 0 || lines[22].hasSuffix("line \(latest - 1)"))
  }

  @Test func `members in trouble stand first, then those alive, then those that left`() throws {
    let members = try ["left", "alive", "suspect", "failed"].enumerated().map { try member("m\($0)", $1) }
    let names = TopScreen.plain(try look(members)).suffix(4).map { $0.split(separator: " ")[0] }
    #expect(names == ["m3", "m2", "m1", "m0"])
  }

  @Test func `failed members that only others know are counted and named`() throws {
    var look = try look([try member("known", "failed")])
    let failures = [
      #"{"id":"4","name":"web-4\u001b","failed":1000}"#, #"{"id":"known","name":"known","failed":1000}"#,
      #"{"id":"5","name":"back","failed":1000,"returned":2000}"#,
      #"{"id":"6","name":"new","failed":2100000}"#,
    ]
    for line in [
      #"{"id":"b","failures":[\#(failures.joined(separator: ","))]}"#, #"{"end":true,"time":2101000}"#,
    ] {
      look.reported.add(try JSONReader.read(Array(line.utf8)[...]))
    }
    let lines = TopScreen.plain(look)
    #expect(lines[1].hasPrefix("9 alive, 1 more reported as failed by other members;"), "\(lines)")
    #expect(lines[3] == #"Failed before this agent started: web-4\x1b (35 min ago)"#)
  }

  @Test func `the first line shows that the agent is not ready`() throws {
    let state =
      #"{"name":"a","lifecycle":"connected","ready":false,"tupleProgress":{"present":3,"expected":9}}"#
    let look = TopLook(
      state: try JSONReader.read(Array(state.utf8)[...]), members: [], counters: .null, before: nil)
    #expect(TopScreen.plain(look)[0].hasSuffix(", not ready: it has 3 of 9 tuples"))
    #expect(!TopScreen.plain(try self.look([]))[0].contains("ready"))
  }

  @Test func `top and info name slow members and those that were left behind`() throws {
    let line = #"{"name":"a","counts":{"alive":3},"slow":["b\u001b"],"leftBehind":["c"]}"#
    let state = try JSONReader.read(Array(line.utf8)[...])
    let look = TopLook(state: state, members: [], counters: .null, before: nil)
    #expect(TopScreen.plain(look)[1].hasPrefix(#"3 alive, slow: b\x1b, left behind: c"#))
    let info = InfoText.state(state, [], now: 0)
    #expect(
      info.contains(#"b\x1b: publishers are slowed by back pressure; see --leave-slow-after"#)
        && info.contains("c: too slow"))
  }

  @Test func `without a terminal all members are printed`() throws {
    #expect(TopScreen.plain(try look(try members(500))).count == 505)
  }

  @Test("a small terminal keeps names and statuses", arguments: [20, 24, 32, 45])
  func small(width: Int) throws {
    let long = try member("a-member-with-a-name-that-fills-the-whole-line", "failed")
    var screen = TopScreen()
    let lines = screen.lines(
      try look([long, try member("b")]), news(50), width: width, height: 9)
    let texts = lines.map { line in
      // As the terminal gets it, without its commands.
      line.commands(width: width, hasColours: false).replacing(#/\x1b\[[0-9;]*[a-zA-Z]/#, with: "")
    }
    #expect(texts.count == 9 && texts.allSatisfy { $0.cells <= width }, "\(texts)")
    #expect(
      texts[3].hasPrefix("  a-") && texts[3].contains("failed") && texts[4].contains("alive"), "\(texts)")
  }

  @Test func `no terminal is too small for any page`() throws {
    let look = try look(try members(30))
    for keys in [[], [.enter], [.character("?")], [.character("/"), .character("m")]] as [[TopKey]] {
      var screen = TopScreen()
      for key in keys { _ = screen.press(key, look.members) }
      for (width, height) in (1...12).flatMap({ width in (1...12).map { (width, $0) } }) {
        for silence in [nil, "The agent ended."] {
          let lines = screen.lines(look, news(5), silence: silence, width: width, height: height)
          let isFull = lines.count == height
          #expect(isFull, "\(width)x\(height)")
          for line in lines { _ = line.commands(width: width, hasColours: true) }
        }
      }
    }
  }

  @Test func `keys choose, scroll, filter and sort, and the chosen member stays in sight`() throws {
    let members = try (0..<100).map { try member("node-\($0)", more: #","roundTrip":\#($0)"#) }
    let look = try look(members)
    var screen = TopScreen()
    func names() -> [String] {
      screen.lines(look, [], width: 80, height: 15).map(\.text).compactMap {
        $0.contains("alive  ") ? $0.split(separator: " ").first.map(String.init) : nil
      }
    }
    func press(_ keys: [TopKey]) { for key in keys { _ = screen.press(key, members) } }
    #expect(names().prefix(3) == ["node-0", "node-1", "node-2"] && names().count == 9)
    press([.pageDown, .pageDown])
    #expect(screen.chosen == "node-17" && names().last == "node-17")
    press([.end])
    #expect(screen.chosen == "node-99" && names().last == "node-99")
    press([.home, .up])
    #expect(screen.chosen == "node-0" && names().first == "node-0")
    press([.character("s"), .character("s"), .character("s")])
    #expect(screen.order == .roundTrip)
    press([.escape])
    #expect(names().first == "node-99")
    press([.character("r")])
    #expect(names().first == "node-0")
    press([.character("/")] + "NODE-4 ali".map { .character($0) } + [.enter])
    #expect(names().count == 9 && names()[..<3] == ["node-4", "node-40", "node-41"])
    press([.escape, .character("?")])
    #expect(screen.page == .help)
    let goesOn = screen.press(.character("q"), members)
    #expect(!goesOn)
  }

  @Test func `details of a failed member end with a command that no shell misreads`() throws {
    let record = try member("$(reboot)", "failed", more: #","tags":{"role":"db\u001b[2J"}"#)
    var (screen, shown) = (TopScreen(), try look([record]))
    _ = screen.press(.enter, shown.members)
    let lines = screen.lines(shown, [], width: 80, height: 24).map(\.text)
    #expect(lines.contains { $0.hasPrefix("tags") && $0.hasSuffix(#"role=db\x1b[2J"#) }, "\(lines)")
    // The id is as strange here as the name, which no agent makes it; then the address is left.
    #expect(!lines.contains { $0.contains("forget $(") }, "\(lines)")
    shown = try look([])
    #expect(screen.lines(shown, [], width: 80, height: 24)[0].text == "This member was forgotten.")
  }

  @Test func `the story of a failure names who noticed it first, and counts those who knew`() {
    let accounts = [("a", 9_000_500, 9_002_000), ("b", 9_000_100, 9_002_100), ("c", 1_000, 2_000)].map {
      TopFailures.Account(viewer: $0.0, suspected: $0.1, failed: $0.2)
    }
    let story = TopFailures.story(accounts) { "node-\($0)" } ?? ""
    #expect(story.hasPrefix("node-b got no response from it at "), "\(story)")
    #expect(story.hasSuffix("2.0 s later, 2 members had declared it failed."), "\(story)")
    #expect(TopFailures.story([]) { $0 } == nil)
  }

  @Test func `news count for the member that they name, and for no longer name`() {
    let news = TopNews(time: "", text: "member failed: node-1 at 10.0.0.1:7946")
    #expect(news.names("node-1") && !news.names("node") && !news.names("ode-1") && !news.names("node-10"))
  }
}

@Suite("top: keys")
struct TopKeysTests {
  @Test("bytes become keys, however they are cut", arguments: [1, 2, 3, 100])
  func cut(size: Int) {
    let bytes = Array("a\u{1b}[A\u{1b}OB\u{1b}[5~\u{1b}[1;5Hé数\u{1b}[200~\r\u{7f}".utf8)
    var (reader, keys) = (TopKeys(), [TopKey]())
    for start in stride(from: 0, to: bytes.count, by: size) {
      keys += reader.take(bytes[start..<min(bytes.count, start + size)])
    }
    #expect(
      keys == [
        .character("a"), .up, .down, .pageUp, .home, .character("é"), .character("数"), .enter, .backspace,
      ])
  }

  @Test func `the escape key is one when nothing follows, and bytes that mean nothing are left out`() {
    var reader = TopKeys()
    func take(_ bytes: [UInt8]) -> [TopKey] { reader.take(bytes) }
    func settle() -> [TopKey] { reader.settle() }
    #expect(take([0x1b]).isEmpty && settle() == [.escape] && settle().isEmpty)
    #expect(take([0xff, 0x80, 0xc3, 0x28, 0x71]) == [.character("("), .character("q")])
    #expect(take([0xe6, 0x95]).isEmpty && settle().isEmpty)
  }
}
