// Messages for listeners that read at different paces.

import GrapevineCore
import Testing

@testable import GrapevineCommand

@Suite("The board of the latest messages", .timeLimit(.minutes(5)))
struct MessageBoardTests {
  private func message(_ number: Int, topic: String? = nil) -> HeardMessage {
    HeardMessage(own: Array("\(number)".utf8), topic: topic, by: MemberID(1))
  }

  private func texts(_ news: MessageBoard.News?) -> [String] {
    news?.entries.map { $0.message.content.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } } ?? []
  }

  @Test("a listener that reads gets all, one that does not gets the exact number that it missed")
  func slow() async {
    // Room for some four messages.
    let board = MessageBoard(byteLimit: 2_200)
    let (quick, slow, other) = (board.begin([""]), board.begin([""]), board.begin(["news"]))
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

  @Test("nothing is kept without listeners, and a new listener receives the messages from then on")
  func empty() async {
    let board = MessageBoard()
    board.post(message(1))
    let first = board.begin([""])
    board.post(message(2))
    #expect(texts(await board.next(for: first)) == ["2"])
    board.end(first)
    let second = board.begin([""])
    board.post(message(3))
    #expect(texts(await board.next(for: second)) == ["3"])
    board.finish()
    #expect(await board.next(for: second) == nil)
  }

  @Test("a brief listener gets what people can read, and how many there were besides")
  func brief() async {
    let board = MessageBoard()
    let people = board.begin([""], isBrief: true)
    func send(_ count: Int) {
      for number in 0..<count where board.isRead { board.post(message(number)) }
    }
    func heard() async -> (shown: Int, missed: Int) {
      board.post(message(0))
      var (shown, missed) = (0, 0)
      while shown + missed < 10_000, let news = await board.next(for: people) {
        (shown, missed) = (shown + news.entries.count, missed + news.missed)
      }
      return (shown, missed)
    }
    send(9_999)
    let alone = await heard()
    #expect(alone.shown >= 200 && alone.shown < 5_000 && alone.shown + alone.missed == 10_000, "\(alone)")
    // Another listener wants all of them.
    let program = board.begin([""])
    send(9_999)
    let beside = await heard()
    #expect(beside.shown < 5_000 && beside.shown + beside.missed == 10_000, "\(beside)")
    var all = 0
    while all < 10_000, let news = await board.next(for: program) { all += news.entries.count }
    #expect(all == 10_000)
  }
}
