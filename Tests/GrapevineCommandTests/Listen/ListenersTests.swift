// The reports of a node on their way to listeners.

import GrapevineConsole
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineAgent
@testable import GrapevineClient
@testable import GrapevineControl
@testable import GrapevineCore

@Suite("Listeners of a node", .timeLimit(.minutes(5)))
struct ListenersTests {
  private func listeners() async throws -> Listeners {
    var configuration = GossipNode.Configuration()
    configuration.bind = "127.0.0.1:0"
    return await Listeners(try await GossipNode(configuration), Handlers(data: nil) { _ in })
  }

  private func nextGap(of cursor: BacklogCursor, at listeners: Listeners) -> MessageLoss? {
    if case .entry(.gap(let gap, _), _)? = listeners.backlog.next(for: cursor) { gap } else { nil }
  }

  private func line(_ gap: MessageLoss, knowsGaps: Bool) throws -> JSONValue {
    var writer = JSONWriter()
    gap.write(nil, position: nil, knowsGaps: knowsGaps, to: &writer)
    return try JSONReader.read(writer.bytes.dropLast())
  }

  @Test func `forgotten senders are a gap without a number, and other notices are none`() async throws {
    let listeners = try await listeners()
    let listener = try await listeners.begin(ListenWords(["topic=news"])).cursor
    await listeners.node.addNotices([Notice(.wentBack), Notice(.sendersForgotten)])
    let gap = try #require(nextGap(of: listener, at: listeners))
    #expect(gap == MessageLoss(reason: .sendersForgotten))
    #expect(try line(gap, knowsGaps: true)["event"]?.text == "gap")
    let released = try line(gap, knowsGaps: false)
    #expect(
      released["event"]?.text == "missed" && released["count"]?.count == 1 && released["missing"] == nil)
  }

  @Test func `a large message that its sender cancels is a gap`() async throws {
    let listeners = try await listeners()
    let listener = try await listeners.begin(ListenWords([])).cursor
    await listeners.node.cancel(TransferID(origin: MemberID(7), sequence: 3))
    let gap = nextGap(of: listener, at: listeners)
    #expect(gap == MessageLoss(reason: .cancelled, count: 1, sender: MemberID(7), sequences: 3...3))
  }

  @Test func `topics that are equal as strings and differ in their bytes are both subscribed`() async throws {
    let listeners = try await listeners()
    for topic in ["\u{e9}", "e\u{301}"] { _ = try await listeners.begin(ListenWords(["topic=" + topic])) }
    #expect(await listeners.node.subscribedCount == 2)
  }

  @Test func `a message that may be repeated is marked for people`() throws {
    let line = #"{"event":"delivery","name":"a","repeated":true,"payload":"hi"}"#
    let value: ListenLine = try JSONReader.read(Array(line.utf8)[...], as: ListenLine.self)
    #expect(ListenedMessage(value)?.text == "a (may be repeated): hi")
  }

  @Test func `a client continues from the position of the last line`() {
    var cursor = ListenCursor(from: "now")
    #expect(cursor.words == ["from=now"])
    cursor.advance(to: Array(#"{"event":"delivery","position":"0123456789abcdef:5","sender":"1"}"#.utf8)[...])
    #expect(cursor.words == ["from=0123456789abcdef:5"])
  }
}

extension GossipNode {
  /// Reports notices as if the core had made them.
  fileprivate func addNotices(_ notices: [Notice]) {
    for notice in notices { client.driver.effects.add(notice) }
    client.report()
  }

  fileprivate func cancel(_ id: TransferID) {
    client.driver.effects.transfers.append(.cancelled(id))
    client.report()
  }

  fileprivate var subscribedCount: Int { client.driver.node.topicCount }
}
