// What is stored from 0.5.0 on can be read completely: marks, offers with a store, records of other stores, and names of Redis.

import Foundation
import GrapevineConsole
import GrapevineStore
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineCore

/// A store that knows only records, and begins with recorded ones.
private final class RecordedStorage: TupleStorage {
  private let records: [StoredTuple]

  init(_ moment: String, in file: String) throws {
    let lines = try String(contentsOfFile: file, encoding: .utf8).split(separator: "\n")
    records = try lines.filter { $0.hasPrefix(moment) }.map { line in
      let words = line.split(separator: "\t", omittingEmptySubsequences: false).map(String.init)
      let version = try #require(TupleVersion(words[3]))
      return StoredTuple(
        Tuple(key: Array(words[1].utf8), value: Array(words[2].utf8), version: version),
        isTombstone: words[4] == "true")
    }
  }

  func load() -> LoadedTuples { LoadedTuples(tuples: records) }
  func save(_ tuples: [StoredTuple], forgetting keys: [[UInt8]], sharedAt: TupleClock) {}
  func close() {}
}

@Suite("Marks, records and offers of 0.5.0 open completely", .timeLimit(.minutes(5)))
struct ReleasedMarksTests {
  private let copy: ReleasedCopy

  init() throws { copy = try ReleasedCopy() }

  private func file(_ name: String) -> String { copy.file("da3d6380/" + name) }

  @Test func `the marks have their header and rows, and the messages name their run`() throws {
    let directory = try SnapshotDirectory(file("killed"))
    let bytes = try #require(try directory.loadMarks())
    let marks = try #require(DeliveryMarks(bytes))
    let header = DeliveryMarks.Header(
      run: 0x0c9d_2269_349c_0059, previous: 0x7a54_f8f7_ba34_bf8b, boot: 0x3e90_e73b_cf36_5e49,
      joinedAt: 0x8b_8426)
    #expect(marks.header == header)
    #expect(marks.rows.map(\.origin) == [0x516e_f850_fdd5_de01, 0x4a22_f9f3_f910_73c2])
    #expect(marks.rows.map(\.handedOver) == [6, .max])
    let messages = try #require(try directory.loadMessages().stored)
    #expect(messages.run == header.run && messages.killedFor == nil)
  }

  @Test func `a store and both kinds of backup have the tuples and the removed keys`() throws {
    let backups = try ["backup", "streamed"].map { try TupleBackup.read(file($0)) }
    for loaded in try backups + [copy.store("da3d6380/returned")] {
      #expect(loaded.damage == nil && loaded.findings.damaged == 0)
      let versions = ["1764105808476.0@5d9e94443917cf85", "1764105808755.65535@ffffffffffffffff"]
      #expect(loaded.tuples.map { "\($0.tuple.version)" } == versions)
      #expect(loaded.removedKeys.map(\.number) == [156, 218])
    }
  }

  @Test func `an offer names its store by the hash of the store's text, and has the same bytes`() throws {
    let tuples = try copy.store("da3d6380/hosts").tuples.map(\.tuple)
    let records = try tuples.map { try $0.decoded(as: RoleRecord.self) }
    #expect(records.map(\.store) == ["52e5e680a535fbc5", "e4d158116d2ac485"].map { KeyPlacement.hash($0) })
    #expect(try records.map { try BinaryCoding.encode($0) } == tuples.map(\.value))
  }

  @Test func `the removed keys in a store of the user remove a tuple that a member brings back`() async throws
  {
    let network = MemoryNetwork()
    let keeper = try await GossipNode(
      .init(tupleStorage: try RecordedStorage("after", in: file("records")), network: network))
    try await keeper.join()
    let old = try await GossipNode(
      .init(tupleStorage: try RecordedStorage("before", in: file("records")), network: network))
    #expect(await old.tuples.count == 2)
    try await old.join(keeper.localEndpoint.text)
    #expect(await eventually { await old.tuples.text("gone") == nil })
    for node in [old, keeper] {
      #expect(await node.tuples.count == 1)
      #expect(await node.tuples.text("kept") == "still there")
    }
    for node in [old, keeper] { await node.leave() }
  }

  @Test(.enabled(if: access("/usr/bin/redis-cli", X_OK) == 0, "there is no redis-cli: make test-tools"))
  func `an agent takes the password, and has the same tag, topics and form of positions`() throws {
    let (socket, redis) = (copy.file("agent.sock"), copy.file("redis.sock"))
    let agent = try WatchedAgent(
      ["--redis", "unix:" + redis, "--redis-password", file("password")], control: socket)
    try #require(agent.connects())
    let tags = try RunningProgram(["tags", "--json", "--agent", socket]).finish().output
    #expect(try tags == String(contentsOfFile: file("redis-tags"), encoding: .utf8))
    let recorded = try Data(contentsOf: URL(filePath: file("heard"))).split(separator: 10).map {
      try JSONReader.read(Array($0)[...])
    }
    let positions = recorded.compactMap { $0["position"]?.text }
    #expect(positions.count == 3 && positions.compactMap { ListenPosition($0)?.description } == positions)
    let topics = recorded.compactMap { $0["topic"]?.text }
    let other = try WatchedAgent(topics.flatMap { ["--topic", $0] }, join: try agent.address())
    try #require(other.connects())
    for command in [["publish", "chat", "größe"], ["spublish", "orders", "42"]] {
      let words = ["-s", redis, "-a", "for-tests_alone-0123"] + command
      #expect(try RunningProgram(words, program: URL(filePath: "/usr/bin/redis-cli")).finish().code == 0)
    }
    #expect(other.wait { $0.compactMap { $0["topic"]?.text } == topics })
    for program in [other, agent] {
      program.signal(SIGTERM)
      #expect(program.finish().code == 0)
    }
  }
}
