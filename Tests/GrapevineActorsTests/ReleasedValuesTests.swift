// Terms and addresses of actors that a released library wrote, in Tests/Released. Programs keep them in tuples and databases.

import Foundation
import Grapevine
import GrapevineActors
import TestSupport
import Testing

@Suite("Stored terms and addresses of 0.4.0 keep their meaning", .timeLimit(.minutes(5)))
struct ReleasedValuesTests {
  private static let run = MemberID(0x2073_1f26_2f1b_d2ce)
  /// In the order in which they began.
  private static let terms = ["term/lobby", "term/küche", "term/nightly"]

  /// Returns a recorded value, after checking that its text, CBOR and JSON are those of the present code.
  private func recorded<Value: Codable & Equatable & CustomStringConvertible>(
    _ name: String, as type: Value.Type
  ) throws -> Value {
    let file = Repository.root.appending(path: "Tests/Released/2a138f97/values")
    let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
    let words = try #require(lines.first { $0.hasPrefix(name + "\t") }).split(separator: "\t").map(
      String.init)
    let binary = Array(try #require(Data(base64Encoded: words[2])))
    let value = try BinaryCoding.decode(type, from: binary)
    #expect(value.description == words[1])
    #expect(try BinaryCoding.encode(value) == binary)
    #expect(try BinaryCoding.encode(JSONDecoder().decode(type, from: Data(words[3].utf8))) == binary)
    return value
  }

  @Test func `terms have the same forms and the same order`() throws {
    let terms = try Self.terms.map { try recorded($0, as: OwnerTerm.self) }
    #expect(terms.map(\.number) == [0x19ab_369d_f690_0001, 0x19ab_369d_f690_0002, 0x19ab_369e_0340_0001])
    #expect(terms.allSatisfy { $0.run == Self.run })
    #expect(terms[0] < terms[1] && terms[1] < terms[2])
  }

  @Test func `the first term of a new cluster exceeds the stored ones, also as text`() async throws {
    let node = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await node.join()
    let (terms, input) = AsyncStream<OwnerTerm>.makeStream()
    let job = Task {
      defer { input.finish() }
      try await node.runAsOwner(of: "nightly") { input.yield($0) }
    }
    let first = await terms.first { _ in true }
    job.cancel()
    try await job.value
    await node.leave()
    let term = try #require(first)
    for stored in try Self.terms.map({ try recorded($0, as: OwnerTerm.self) }) {
      #expect(stored < term && stored.description < term.description)
    }
  }

  @Test func `addresses name the same actors and entities`() async throws {
    let ids = try ["actor", "instance/lobby", "instance/küche", "entity/lobby"].map {
      try recorded($0, as: GossipActorID.self)
    }
    #expect(ids.dropLast().allSatisfy { $0.run == Self.run })
    let node = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await node.join()
    let rooms = try await GossipActorSystem(node).entities(Service.self, as: "Room")
    #expect(try ["lobby", "küche", "lobby"].map { try rooms[$0].id } == Array(ids.dropFirst()))
    await node.leave()
  }
}
