// `PostgresStateStore` against Debian's server.

import Foundation
import GrapevineActors
import GrapevinePostgres
import TestSupport
import Testing

@testable import Grapevine

#if os(Linux)
  @Suite(
    .timeLimit(.minutes(5)),
    .enabled(if: PostgresServer.isUnpacked, "PostgreSQL is not unpacked: make test-tools"))
  final class PostgresStoreTests: Sendable {
    private let server: PostgresServer
    private let store: PostgresStateStore
    private let key = StateKey(role: "r", name: "k")

    init() throws {
      server = try PostgresServer()
      store = try PostgresStateStore(server.address)
    }

    deinit { server.stop() }

    private func write(_ value: Int, at name: String, in store: PostgresStateStore) async throws -> Bool {
      let key = StateKey(role: "r", name: name)
      return try await store.save(value, at: key, claim: store.claim(key, as: Int.self).claim)
    }

    private func refusal(_ address: String, table: String = "states") async -> String {
      do { return "\(try await PostgresStateStore(address, table: table).claim(key, as: Int.self))" } catch {
        return "\(error)"
      }
    }

    /// Stops the server's process for the store's connection.
    private func freezeConnection() throws -> pid_t {
      let row = try server.query("SELECT pid FROM pg_stat_activity WHERE application_name = 'grapevine'")
      let process = try #require(row.first.flatMap { pid_t($0) })
      kill(process, SIGSTOP)
      return process
    }

    @Test(arguments: [false, true]) func `the store keeps the contract, also through PgBouncer`(
      isPooled: Bool
    ) async throws {
      let bouncer = isPooled ? try server.startBouncer() : nil
      defer { bouncer?.send(SIGKILL) }
      let store = try PostgresStateStore(server.address + (isPooled ? " port=6432" : ""))
      try await store.checkConformance()
      try await checkRows(of: store)
    }

    @Test func `a restart and a crash of the database fail no call, and lose or double no update`()
      async throws
    {
      let (system, log) = (try await Pair.system(), Log())
      let rooms = try await system.tallies(in: store)
      try await withThrowingTaskGroup(of: Void.self) { group in
        for index in 0..<8 {
          group.addTask {
            for count in 1... {
              try #require(try await rooms["k\(index)"].post() == count)
              log.add("post")
              // The next call loads the value again.
              if count % 3 == 0 { try await rooms["k\(index)"].close() }
              if log.entries.contains("end") { return }
            }
          }
        }
        for mode in ["fast", "immediate", "end"] {
          #expect(await log.gets("post", times: log.entries.count + 50))
          log.add(mode)
          guard mode != "end" else { break }
          server.stop(mode)
          try server.start()
        }
        try await group.waitForAll()
      }
      let sum = try server.query(
        "SELECT sum((value->>'posts')::int) FROM states WHERE role = 'entities/rooms'")
      #expect(sum == ["\(log.entries.count - 3)"])
      await system.node.leave()
    }

    @Test func `a connection that hangs costs one timeout, and its late save changes nothing`()
      async throws
    {
      let claim = try await store.claim(key, as: Int.self).claim
      try server.query(
        """
        CREATE SEQUENCE saves; CREATE FUNCTION counted() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM nextval('saves'); RETURN NULL; END$$;
        CREATE TRIGGER counted AFTER UPDATE ON states EXECUTE FUNCTION counted()
        """)
      let frozen = try freezeConnection()
      defer { kill(frozen, SIGCONT) }
      await #expect(throws: StoreTimeout.self) {
        try await withStoreTimeout(.seconds(3)) { try await self.store.save(1, at: self.key, claim: claim) }
      }
      for value in 1...3 { #expect(try await store.save(value, at: key, claim: claim)) }
      kill(frozen, SIGCONT)
      #expect(await eventually { kill(frozen, 0) != 0 })
      #expect(try server.query("SELECT value, last_value >= 4 FROM states, saves") == ["3", "t"])
    }

    @Test func `a large save keeps its connection while the server is slow`() async throws {
      let claim = try await store.claim(key, as: String.self).claim
      let frozen = try freezeConnection()
      async let isSaved = store.save(String(repeating: "x", count: 5 << 20), at: key, claim: claim)
      try await Task.sleep(for: .seconds(4))
      kill(frozen, SIGCONT)
      #expect(try await isSaved)
      #expect(
        try server.query("SELECT pid FROM pg_stat_activity WHERE application_name = 'grapevine'") == [
          "\(frozen)"
        ])
    }

    @Test func `a repeated save that finds a later claim may have counted`() async throws {
      let claim = try await store.claim(key, as: Int.self).claim
      server.stop("fast")
      try server.start()
      try server.query("UPDATE states SET claim = claim + 1")
      await #expect(throws: PostgresStateStore.Failure.self) {
        try await store.save(1, at: key, claim: claim)
      }
    }

    @Test func `waiting saves share statements, and a rejected value or a locked row holds up no other`()
      async throws
    {
      #expect(try await write(0, at: "locked", in: store))
      try server.query("ALTER TABLE states ADD CHECK (value::text <> '13')")
      let other = try server.session()
      other.say("BEGIN; SELECT name FROM states FOR UPDATE;\n")
      try #require(other.line(with: "locked") != nil)
      async let waiting = write(1, at: "locked", in: store)
      let failed = await withTaskGroup(of: Int?.self) { group in
        for value in 0..<1_000 {
          group.addTask {
            (try? await self.write(value, at: "\(value)", in: self.store)) == true ? nil : value
          }
        }
        return await group.reduce(into: [Int]()) { if let value = $1 { $0.append(value) } }
      }
      #expect(failed == [13])
      #expect(try server.query("SELECT count(DISTINCT xmin::text) < 900 FROM states") == ["t"])
      other.sayNoMore()
      #expect(try await waiting)
    }

    @Test func `rows of an open import hold up no other key, and load after its commit`() async throws {
      _ = try await store.claim(key, as: Int.self)
      let other = try server.session()
      other.say(
        "BEGIN; INSERT INTO states (role, name, value) SELECT 'r', i, '7' FROM generate_series(0, 99, 2) i; SELECT 'open';\n"
      )
      try #require(other.line(with: "open") != nil)
      try await withThrowingTaskGroup(of: Int.self) { group throws in
        for index in 0..<100 {
          group.addTask {
            try await self.store.claim(StateKey(role: "r", name: "\(index)"), as: Int.self).value ?? 0
          }
        }
        for _ in 0..<50 { #expect(try await group.next() == 0) }
        #expect(try await write(1, at: "later", in: store))
        other.say("COMMIT;\n")
        for _ in 0..<50 { #expect(try await group.next() == 7) }
      }
      other.sayNoMore()
    }

    @Test func `the check of an update finds each kind of NaN, and a rejected save has not counted`()
      async throws
    {
      let check = try #require(store.valueCheck)
      for value in [
        ["a": [1, Decimal.nan]], [Float?.some(.infinity)], [Date(timeIntervalSince1970: .nan): 1],
      ] as [any Encodable] {
        #expect(throws: PostgresStateStore.Failure.self) { try check(value) }
      }
      try check(["NaN": [Decimal(1) / 3]])
      let system = try await Pair.system()
      let room = try await system.tallies(in: store)["a"]
      try server.query("ALTER TABLE states ADD CHECK (value->>'rating' <> '13')")
      let error = await #expect(throws: StateError.self) { try await room.rate(13) }
      #expect(error?.mayHaveCounted == false)
      #expect(try await room.post() == 1)
      await system.node.leave()
    }

    @Test func `a number that JSON cannot hold fails only its own update, and references load again`()
      async throws
    {
      let system = try await Pair.system()
      let rooms = try await system.tallies(in: store)
      async let numbers = posts(50, to: rooms["a"])
      #expect(await failure { try await rooms["a"].rate(.nan) }?.description.contains("JSON") == true)
      #expect(try await numbers == Array(1...50))
      try await rooms["b"].befriend(rooms["a"])
      try await rooms["b"].close()
      #expect(try await rooms["b"].askFriend() == 50)
      await system.node.leave()
    }

    @Test func `hosts that start together create one table, whatever the default isolation is`() async throws
    {
      try server.query(
        "ALTER DATABASE postgres SET default_transaction_isolation = 'serializable'; CREATE SCHEMA shop")
      try await withThrowingDiscardingTaskGroup { group in
        for _ in 0..<4 {
          group.addTask {
            try await PostgresStateStore(self.server.address, table: "shop.order").checkConformance()
          }
        }
      }
    }

    @Test func `errors name the cause and the remedy, and never the password`() async throws {
      try server.query(
        "REVOKE CREATE ON SCHEMA public FROM public; CREATE USER app; CREATE TABLE towns (name text)")
      #expect(await refusal(server.address, table: "towns").contains("has other data"))
      #expect(await refusal(server.address, table: "a;b").contains("no name for the table"))
      #expect(await refusal(server.address + " user=nobody").contains("does not exist"))
      try server.query("CREATE DATABASE old ENCODING 'EUC_JP' TEMPLATE template0")
      #expect(await refusal(server.address + " dbname=old").contains("UTF8"))
      let unread = await refusal("postgresql://app:secret%zz@/x")
      #expect(unread.contains("connection string") && !unread.contains("secret"))
      let statements = try #require(
        await refusal(server.address + " user=app").split(separator: "owner run: ").last)
      try server.query(String(statements))
      #expect(try await write(1, at: "a", in: PostgresStateStore(server.address + " user=app")))
    }

    @Test func `a new store waits for a server that has no free connection`() async throws {
      try server.query("CREATE USER app CONNECTION LIMIT 0; GRANT CREATE ON SCHEMA public TO app")
      async let isWritten = write(1, at: "a", in: PostgresStateStore(server.address + " user=app"))
      try await Task.sleep(for: .seconds(1))
      try server.query("ALTER USER app CONNECTION LIMIT -1")
      #expect(try await isWritten)
    }

    @Test func `alarms ring from the table, and waiting alarms start no entity`() async throws {
      _ = try await store.claim(key, as: Int.self)
      try server.query(
        """
        INSERT INTO states (role, name, value, alarm) SELECT 'entities/bells', i, '0', now() + (i > 1200)::int * interval '1 day'
        FROM generate_series(1, 50000) i
        """)
      let system = try await Pair.system()
      try await system.bells(in: store, Log())
      #expect(
        try await eventually {
          try server.query("SELECT count(*) FROM states WHERE role = 'entities/bells' AND alarm IS NULL") == [
            "1200"
          ]
        })
      #expect(await system.statistics.entities == 1_200 && store.listTime > .zero)
      await system.node.leave()
    }
  }
#endif
