// Messages for listeners that read at different paces.

import GrapevineCore
import Testing

@testable import Grapevine
@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("The board of the latest messages", .timeLimit(.minutes(5)))
struct MessageBoardTests {
  private func message(_ number: Int, topic: String? = nil) -> BoardEntry.Content {
    .message(heard(number, topic: topic))
  }

  private func heard(_ number: Int, topic: String? = nil) -> HeardMessage {
    var message = HeardMessage(
      DirectMessage(sender: StableID(1), run: MemberID(1), payload: Array("\(number)".utf8), isTagged: false))
    message.topic = topic
    return message
  }

  private func texts(_ news: MessageBoard.News?) -> [String] {
    news?.entries.compactMap { $0.message?.content.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
      ?? []
  }

  @Test("a listener that reads gets all, one that does not gets the exact number that it missed")
  func slow() async {
    // Room for some four messages.
    let board = MessageBoard(byteLimit: 2_200)
    let (quick, slow, other) = (
      board.begin().listener, board.begin().listener, board.begin(["news"]).listener
    )
    for number in 0..<100 {
      board.post(message(number))
      if number % 10 == 0 { board.post(message(number, topic: "news")) }
      #expect(texts(await board.next(for: quick)) == ["\(number)"])
    }
    let late = await board.next(for: slow)
    #expect(texts(late).last == "99")
    #expect((late?.missed ?? 0) + texts(late).count == 100)
    let news = await board.next(for: other)
    #expect((news?.missed ?? 0) + texts(news).count == 10)
    board.post(message(100))
    #expect(await board.next(for: slow)?.missed == 0)
  }

  @Test("a new listener receives the messages from then on")
  func empty() async {
    let board = MessageBoard()
    board.post(message(1))
    let first = board.begin().listener
    board.post(message(2))
    #expect(texts(await board.next(for: first)) == ["2"])
    board.end(first)
    let second = board.begin().listener
    board.post(message(3))
    #expect(texts(await board.next(for: second)) == ["3"])
    board.finish()
    #expect(await board.next(for: second) == nil)
  }

  @Test("a brief listener gets what people can read, and how many there were besides")
  func brief() async {
    let board = MessageBoard()
    let people = board.begin(isBrief: true).listener
    func send(_ count: Int) {
      board.post(count: count) { self.heard($0) }
    }
    func read() async -> (shown: Int, missed: Int) {
      board.post(message(0))
      var (shown, missed) = (0, 0)
      while shown + missed < 10_000, let news = await board.next(for: people) {
        (shown, missed) = (shown + news.entries.count, missed + news.missed)
      }
      return (shown, missed)
    }
    send(9_999)
    let alone = await read()
    #expect(alone.shown >= 200 && alone.shown < 5_000 && alone.shown + alone.missed == 10_000, "\(alone)")
    // Another listener wants all of them.
    let program = board.begin().listener
    send(9_999)
    let beside = await read()
    #expect(beside.shown < 5_000 && beside.shown + beside.missed == 10_000, "\(beside)")
    var all = 0
    while all < 10_000, let news = await board.next(for: program) { all += news.entries.count }
    #expect(all == 10_000)
  }

  /// Returns all that waits for a listener: payloads, and gaps as their reasons with their counts.
  private func rest(of board: MessageBoard, for listener: Int) async -> [String] {
    board.finish()
    var all: [String] = []
    while let news = await board.next(for: listener) {
      if news.missed > 0 { all.append("missed \(news.missed)") }
      for entry in news.entries {
        let gap = entry.gap.map { "\($0.reason) \($0.count.map(String.init) ?? "?")" }
        all += gap.map { [$0] } ?? texts(MessageBoard.News(entries: [entry]))
      }
    }
    return all
  }

  @Test func `a brief listener learns how many it has missed although no further message comes`() async {
    let board = MessageBoard(record: RunRecord(byteLimit: 0))
    let people = board.begin(isBrief: true).listener
    board.post(count: 1_000_000) { heard($0) }
    var count = 0
    board.finish()
    while let news = await board.next(for: people) { count += news.entries.count + news.missed }
    #expect(count == 1_000_000)
  }

  @Test func `a gap reaches listeners of any topic in its place, and brief ones in a flood`() async {
    let board = MessageBoard()
    let (news, people) = (board.begin(["news"]).listener, board.begin(isBrief: true).listener)
    board.post(message(1, topic: "news"))
    board.post(count: 5_000) { heard($0) }
    board.post(.gap(MessageLoss(reason: .lost, count: 7)))
    board.post(message(2, topic: "news"))
    #expect(await rest(of: board, for: news) == ["1", "lost 7", "2"])
    #expect(await rest(of: board, for: people).contains("lost 7"))
  }

  @Test(arguments: [(UInt64?(4), "lost 7"), (nil, "lost ?")])
  func `gaps outlast the overflow of a slow listener`(second: UInt64?, merged: String) async {
    let board = MessageBoard(byteLimit: 600)
    let slow = board.begin().listener
    board.post(.gap(MessageLoss(reason: .lost, count: 3)))
    board.post(.gap(MessageLoss(reason: .lost, count: second)))
    for number in 0..<10 { board.post(message(number)) }
    #expect(await rest(of: board, for: slow) == ["missed 9", merged, "9"])
  }

  @Test func `a message beyond the limit evicts none of its neighbours, and they do not evict it`() async {
    let board = MessageBoard()
    let listener = board.begin().listener
    var long = heard(0)
    long.content = .copied([UInt8](repeating: 0x78, count: 10_000_000))
    for content in [message(1), .message(long), message(2)] { board.post(content) }
    #expect(await rest(of: board, for: listener).map(\.utf8.count) == [1, 10_000_000, 1])
  }

  @Test func `a flood of other topics costs an idle listener none of its messages`() async {
    let board = MessageBoard(byteLimit: 2_200)
    let (idle, busy) = (board.begin(["idle"]).listener, board.begin(["busy"]).listener)
    for number in 0..<100 {
      board.post(message(number, topic: "busy"))
      board.post(message(number, topic: "unheard"))
      #expect(texts(await board.next(for: busy)) == ["\(number)"])
    }
    board.post(message(1, topic: "idle"))
    #expect(await rest(of: board, for: idle) == ["1"])
  }

  @Test func `a listener without topics follows those of its agent when they change`() async {
    let board = MessageBoard()
    let all = board.begin().listener
    board.ownTopics = ["news"]
    board.post(message(1, topic: "news"))
    board.post(message(2, topic: "other"))
    #expect(await rest(of: board, for: all) == ["1"])
  }

  @Test(arguments: [
    (ListenStart(), ["earlier 7"], nil), (ListenStart(followsRestart: true), ["earlier 7"], nil),
    (ListenStart(position: 0), ["1", "lost 5", "3"], 0), (ListenStart(position: 3), ["3"], 3),
    (ListenStart(position: 99), [], 4), (ListenStart(position: 3, unsubscribed: 2), ["earlier 2", "3"], nil),
    (ListenStart(position: 0, followsRestart: true), ["restart ?", "1", "lost 5", "3"], Int?.none),
  ])
  func `a late listener gets the earlier messages, or a gap`(
    start: ListenStart, first: [String], position: Int?
  ) async {
    let board = MessageBoard()
    board.post(count: 2) { heard($0 + 1, topic: $0 == 0 ? "news" : nil) }
    board.post(.gap(MessageLoss(reason: .lost, count: 5)))
    board.post(message(3, topic: "news"))
    let late = board.begin(["news"], from: start)
    board.post(message(4, topic: "news"))
    #expect(await rest(of: board, for: late.listener) == first + ["4"])
    #expect(late.position == position)
  }

  @Test func `an agent without listeners soon only counts messages, and reports them later`() async {
    let board = MessageBoard()
    var made = 0
    for _ in 0..<100 {
      board.post(count: 1_000) { index in
        made += 1
        return heard(index)
      }
    }
    #expect(made <= RunRecord.byteLimit / 512)
    let starts = [0, 99_990, 100_000].map { board.begin(from: ListenStart(position: $0)).listener }
    board.post(.gap(MessageLoss(reason: .lost, count: 5)))
    let afterGap = board.begin(from: ListenStart(position: 100_000)).listener
    #expect(await rest(of: board, for: starts[0]) == ["earlier 100000", "lost 5"])
    #expect(await rest(of: board, for: starts[1]) == ["earlier 10", "lost 5"])
    #expect(await rest(of: board, for: starts[2]) == ["lost 5"])
    #expect(await rest(of: board, for: afterGap) == ["earlier ?"])
  }

  @Test func `a restart is reported although the new run has received nothing`() async {
    let board = MessageBoard()
    let (first, returning) = (
      board.begin(from: ListenStart()), board.begin(from: ListenStart(followsRestart: true))
    )
    #expect(await rest(of: board, for: first.listener) == [])
    #expect(await rest(of: board, for: returning.listener) == ["restart ?"])
  }
}
