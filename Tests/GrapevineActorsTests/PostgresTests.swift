// The statements of the manual, as its pages have them, on Debian's PostgreSQL.

import Foundation
import Grapevine
import GrapevineActors
import GrapevinePostgres
import TestSupport
import Testing

#if os(Linux)
  /// The statements of a page, each by the comment above it.
  private func statements(in page: String) -> [String: String] {
    let parts = Repository.blocks("sql", in: page).joined(separator: "\n").split(separator: "-- ")
    return Dictionary(
      uniqueKeysWithValues: parts.map { (String($0.prefix { $0 != "\n" }), String($0.drop { $0 != "\n" })) })
  }

  /// The store that the manual of 0.5.0 gave.
  private struct PostgresStore: StateStore {
    let server: PostgresServer
    let (claim, save): (String, String)

    func claim<Value: Codable>(_ key: StateKey, as type: Value.Type) throws -> (claim: Int64, value: Value?) {
      let row = try server.query(claim, key.role, key.name)
      return (
        try #require(Int64(row[0])),
        row[1].isEmpty ? nil : try JSONDecoder().decode(type, from: Data(row[1].utf8))
      )
    }

    func save<Value: Codable>(_ value: Value, at key: StateKey, claim: Int64) throws -> Bool {
      let json = String(decoding: try JSONEncoder().encode(value), as: UTF8.self)
      return try !server.query(save, key.role, key.name, "\(claim)", json).isEmpty
    }
  }

  @Suite(
    .timeLimit(.minutes(5)),
    .enabled(if: PostgresServer.isUnpacked, "PostgreSQL is not unpacked: make test-tools"))
  struct PostgresTests {
    private let page = statements(in: "stored-state.md").merging(statements(in: "faults.md")) { $1 }

    private func sql(_ name: String) throws -> String { try #require(page[name], "no statement '\(name)'") }

    @Test func `hosts with the released statements and with the shipped store share a table in a deploy`()
      async throws
    {
      let server = try PostgresServer()
      defer { server.stop() }
      try server.query(sql("table"))
      let store = PostgresStore(server: server, claim: try sql("claim"), save: try sql("save"))
      let (old, stranger) = (try await Pair.system(), try await Pair.system())
      let rooms = try await old.tallies(in: store)
      #expect(try await posts(8, to: rooms["it's new"]) == Array(1...8))
      // As the other side of a partition does.
      #expect(try await stranger.tallies(in: store)["it's new"].post() == 9)
      await #expect(throws: StateError.refused) { try await rooms["it's new"].post() }
      let new = try await Pair.system(joining: old)
      let moved = try await new.tallies(in: PostgresStateStore(server.address))
      for index in 0..<8 {
        #expect(try await [rooms["k\(index)"].post(), moved["k\(index)"].post()] == [1, 2])
      }
      await old.node.leave()
      #expect(try await moved["it's new"].post() == 10)
      for index in 0..<8 { #expect(try await moved["k\(index)"].post() == 3) }
      for system in [new, stranger] { await system.node.leave() }
    }

    @Test func `the released statements erase no alarm, and their rows keep their claims`() async throws {
      let server = try PostgresServer()
      defer { server.stop() }
      try server.query(sql("table"))
      let old = PostgresStore(server: server, claim: try sql("claim"), save: try sql("save"))
      try await checkBesideRelease(PostgresStateStore(server.address), old)
    }

    @Test func `rows with terms move to stored state in a deploy, and old hosts cannot write them again`()
      async throws
    {
      let server = try PostgresServer()
      defer { server.stop() }
      for name in ["table with terms", "table"] { try server.query(sql(name)) }
      let (claim, save) = (try sql("claim with a term"), try sql("save with a term"))
      let (early, late) = ("0019000000000001-00000000000000aa", "7fffffffffffffff-ffffffffffffffff")
      #expect(try server.query(claim, "lobby", early) == ["0"])
      #expect(try server.query(save, "lobby", early, "41") == ["41"])
      let system = try await Pair.system()
      let moving = PostgresStore(server: server, claim: try sql("claim while moving"), save: try sql("save"))
      let rooms = try await system.tallies(in: moving)
      #expect(try await [rooms["lobby"].post(), rooms["new"].post()] == [42, 1])
      for key in ["lobby", "new"] {
        #expect(try server.query(save, key, early, "99") == [] && server.query(claim, key, late) == [])
      }
      try await rooms["lobby"].close()
      #expect(try await rooms["lobby"].post() == 43)
      #expect(try await system.tallies(in: moving, as: "others")["lobby"].post() == 1)
      try server.query(claim, "idle", early)
      try server.query(save, "idle", early, "7")
      try server.query(sql("move the rest"))
      await system.node.leave()
      let last = try await Pair.system()
      let moved = try await last.tallies(in: PostgresStateStore(server.address))
      #expect(try await [moved["lobby"].post(), moved["idle"].post()] == [44, 8])
      await last.node.leave()
    }
  }
#endif
