// What members store from 0.8.0 on can be read completely: topics of listeners, failed commands, own runs and their barrier.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineCore

@Suite("The files of a restarted agent of 0.8.0 open completely", .timeLimit(.minutes(5)))
struct ReleasedRestartTests {
  private let copy: ReleasedCopy

  init() throws { copy = try ReleasedCopy() }

  private func file(_ name: String) -> String { copy.file("bedf0b7a/" + name) }

  private func marks(of directory: String) throws -> DeliveryMarks {
    let bytes = try #require(try SnapshotDirectory(file(directory)).loadMarks())
    return try #require(DeliveryMarks(bytes))
  }

  @Test func `an agent subscribes to the topics of its earlier listeners`() throws {
    let socket = copy.file("agent.sock")
    let agent = try WatchedAgent(["--data", file("restarted"), "--join-timeout", "1"], control: socket)
    try #require(agent.connects())
    let sender = try WatchedAgent(join: try agent.address(), control: copy.file("sender.sock"))
    try #require(sender.connects())
    let topics = ["jobs", "other", "orders é"]
    for topic in topics {
      let send = ["send", "--agent", copy.file("sender.sock"), "--topic", topic, "--order", "causal", "text"]
      #expect(try RunningProgram(send).finish().code == 0)
    }
    // This message has no topic, and is delivered after the three above.
    let last = ["send", "--agent", copy.file("sender.sock"), "--order", "causal", "last"]
    try #require(RunningProgram(last).finish().code == 0)
    try #require(agent.wait { $0.contains { $0["payload"]?.text == "last" } })
    // A listener that starts later finds the messages only if the agent was subscribed when they arrived.
    let listener = try WatchedAgent(
      running: ["listen", "--json", "--from", "start", "--agent", socket] + topics.map { "--topic=" + $0 })
    #expect(listener.wait { $0.compactMap { $0["topic"]?.text } == ["jobs", "orders é"] })
    withExtendedLifetime((agent, sender)) {}
  }

  @Test func `a command runs again for a failed write and a failed removal, and for nothing else`() throws {
    func outputs(_ events: [JSONValue]) -> [String] { events.compactMap { $0["output"]?.text } }
    let socket = copy.file("agent.sock")
    let agent = try WatchedAgent(
      ["--data", file("restarted"), "--config", file("restarted.conf"), "--join-timeout", "1"],
      control: socket)
    #expect(agent.wait { outputs($0).count >= 2 })
    // The command for this write follows the commands for the stored tuples.
    #expect(
      try RunningProgram(["tuples", "put", "flags/~last", "new", "--agent", socket]).finish().code == 0)
    let expected = ["flags/removed removed", "flags/written published new", "flags/~last published new"]
    #expect(agent.wait { outputs($0).contains(expected[2]) })
    #expect(outputs(agent.printed).sorted() == expected)
  }

  @Test func `the marks have three own runs, and the highest unread own message`() throws {
    let runs = try marks(of: "restarted").rows
    #expect(runs.map(\.origin) == [0x1329_735a_5c48_2f06, 0x0eb8_f239_80f6_db0f, 0x8443_cf69_f230_030b])
    #expect(runs.map(\.handedOver) == [.max - 2, .max - 1, .max])
    let unread = DeliveryMarks.Row(origin: 0x7cc8_8979_8efe_dd32, handedOver: .max, received: 2)
    #expect(try marks(of: "unread").rows == [unread])
  }

  @Test func `the saved messages have a stream without messages and a barrier`() throws {
    var rest = try Array(Data(contentsOf: URL(filePath: file("restarted/kept"))))[...]
    let input: SavedLogReader.Input = { bytes in
      guard rest.count >= bytes.count else { return false }
      bytes.copyBytes(from: rest.prefix(bytes.count))
      rest = rest.dropFirst(bytes.count)
      return true
    }
    var reader = try #require(SavedLogReader(from: input))
    var records: [(fields: SavedRecord, bytes: [UInt8])] = []
    while let record = reader.next(from: input) {
      var bytes = [UInt8](repeating: 0, count: record.length)
      try #require(bytes.withUnsafeMutableBytes { reader.read(record, into: $0, from: input) })
      records.append((record, bytes))
    }
    try #require(
      records.map(\.fields.kind) == [.stream, .stream, .stream, .message, .message, .message, .end])
    #expect(records[1].fields.name == (0x716e_59ee_96eb_17b6, 1) && records[1].fields.age == 40)
    #expect(records[4].bytes.starts(with: [0, 0x1d]))
  }

  @Test func `a new member receives the saved messages of both runs in order`() throws {
    try copy.redate("bedf0b7a/restarted")
    let keeper = try WatchedAgent(["--data", file("restarted"), "--join-timeout", "1"])
    try #require(keeper.connects())
    let member = try WatchedAgent(join: try keeper.address())
    #expect(member.wait { $0.compactMap { $0["payload"]?.text } == ["second run", "third run"] })
    withExtendedLifetime(keeper) {}
  }
}
