import Foundation
import Grapevine
import TestSupport
import Testing

@Suite("Identifiers in applications", .timeLimit(.minutes(5)))
struct IdentifierTests {
  struct Started: Codable, Equatable {
    var run: MemberID
    var member: StableID
    var address: Endpoint
  }

  @Test func `ids and addresses are coded as the texts that agents print`() throws {
    let started = Started(
      run: MemberID(.max), member: StableID(name: "web"), address: try Endpoint("[::1]:7946"))
    let json = #"{"run":"ffffffffffffffff","member":"\#(started.member)","address":"[::1]:7946"}"#
    #expect(try JSONDecoder().decode(Started.self, from: Data(json.utf8)) == started)
    #expect(try BinaryCoding.decode(Started.self, from: BinaryCoding.encode(started)) == started)
  }

  @Test(arguments: ["", "7", "0000000000000000", "+000000000000001", "000000000000000g", "localhost:80"])
  func `a text that is no id and no numeric address is refused`(text: String) {
    let json = Data("\"\(text)\"".utf8)
    #expect(throws: DecodingError.self) { try JSONDecoder().decode(MemberID.self, from: json) }
    #expect(throws: DecodingError.self) { try JSONDecoder().decode(Endpoint.self, from: json) }
  }

  @Test func `members fit into sets, and a watch has them before its changes`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let own = try #require(await cluster.founder.members.own)
    #expect(await Set(cluster.founder.members.all + [own]) == [own])
    var watch = await cluster.founder.members.watch().makeAsyncIterator()
    let web = try await cluster.start("web")
    #expect(await [watch.next(), watch.next()] == [.present(own), .upToDate])
    guard case .changed(let event) = await watch.next() else { throw CancellationError() }
    #expect(event.change == .joined && event.member.run == web.identity)
  }
}
