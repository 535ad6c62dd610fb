// The statements of Docs/state.md, as the page has them, on Debian's PostgreSQL.

import Foundation
import Grapevine
import GrapevineActors
import TestSupport
import Testing

#if os(Linux)
  /// A server on a socket in a temporary folder.
  private final class Postgres: Sendable {
    struct Failure: Error { let text: String }

    private static let unpacked = Repository.root.appending(path: ".build/postgresql/usr").path
    static let version = try? FileManager.default.contentsOfDirectory(atPath: unpacked + "/lib/postgresql")
      .max()

    private let folder: TemporaryDirectory
    private var programs: String { folder.file("usr/lib/postgresql/\(Self.version ?? "")/bin") }

    init() throws {
      folder = try TemporaryDirectory(mode: 0o777)
      // The server refuses to run as root, and another user may not be able to read the checkout.
      try FileManager.default.copyItem(atPath: Self.unpacked, toPath: folder.file("usr"))
      let data = folder.file("data")
      try run(
        "initdb", "--no-sync", "--auth=trust", "--encoding=UTF8", "--no-locale", "--username=test", data)
      let options = "-c listen_addresses= -c fsync=off -k \(folder.path)"
      try run("pg_ctl", "start", "--wait", "-D", data, "-l", folder.file("log"), "-o", options)
    }

    func stop() {
      _ = try? run("pg_ctl", "stop", "--mode=immediate", "-D", folder.file("data"))
      folder.remove()
    }

    @discardableResult
    private func run(_ name: String, _ arguments: String...) throws -> String {
      let user = getuid() == 0 ? ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] : []
      let command = ["--chdir=/"] + user + ["\(programs)/\(name)"] + arguments
      let (output, error, code) = try RunningProgram(command, program: URL(filePath: "/usr/bin/env")).finish()
      guard code == 0 else { throw Failure(text: error) }
      return output
    }

    /// Runs a statement with parameters, and returns the columns of its row; none without a row.
    @discardableResult
    func query(_ statement: String, _ parameters: String...) throws -> [String] {
      let values = parameters.map { "'\($0.replacing("'", with: "''"))'" }.joined(separator: ", ")
      let text = parameters.isEmpty ? statement : "PREPARE s AS \(statement) EXECUTE s(\(values));"
      let output = try run(
        "psql", "-qAtX", "-F\t", "-h", folder.path, "-U", "test", "-d", "postgres", "-c", text)
      return output.isEmpty
        ? [] : output.dropLast().split(separator: "\t", omittingEmptySubsequences: false).map(String.init)
    }
  }

  /// The statements of a page, each by the comment above it.
  private func statements(in page: String) -> [String: String] {
    let parts = Repository.blocks("sql", in: page).joined(separator: "\n").split(separator: "-- ")
    return Dictionary(
      uniqueKeysWithValues: parts.map { (String($0.prefix { $0 != "\n" }), String($0.drop { $0 != "\n" })) })
  }

  /// The store of the page's Swift sample.
  private struct PostgresStore: StateStore {
    let server: Postgres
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
    .enabled(if: Postgres.version != nil, "PostgreSQL is not unpacked: make test-tools"))
  struct PostgresTests {
    private let page = statements(in: "state.md")

    private func sql(_ name: String) throws -> String { try #require(page[name], "no statement '\(name)'") }

    @Test func `the statements keep state through a deploy, and refuse an old instance`() async throws {
      let server = try Postgres()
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
      let moved = try await new.tallies(in: store)
      await old.node.leave()
      #expect(try await moved["it's new"].post() == 10)
      for system in [new, stranger] { await system.node.leave() }
    }

    @Test func `rows with terms move to stored state in a deploy, and old hosts cannot write them again`()
      async throws
    {
      let server = try Postgres()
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
      let moved = try await last.tallies(
        in: PostgresStore(server: server, claim: sql("claim"), save: sql("save")))
      #expect(try await [moved["lobby"].post(), moved["idle"].post()] == [44, 8])
      await last.node.leave()
    }
  }
#endif
