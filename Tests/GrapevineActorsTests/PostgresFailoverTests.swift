// `PostgresStateStore` with a primary and a standby.

import Foundation
import GrapevinePostgres
import TestSupport
import Testing

@testable import Grapevine

#if os(Linux)
  @Suite(
    .timeLimit(.minutes(5)),
    .enabled(if: PostgresServer.isUnpacked, "PostgreSQL is not unpacked: make test-tools"))
  final class PostgresFailoverTests: Sendable {
    private let primary: PostgresServer
    private let standby: PostgresServer
    private let key = StateKey(role: "r", name: "k")

    init() throws {
      primary = try PostgresServer()
      standby = try PostgresServer(following: primary)
      try primary.set("synchronous_standby_names", "*")
      // The setting holds for commits once the checkpointer has read it.
      try primary.query("CHECKPOINT")
    }

    deinit { for server in [primary, standby] { server.stop() } }

    private func backends(where condition: String = "wait_event = 'SyncRep'") throws -> [String] {
      try primary.query(
        "SELECT string_agg(pid::text, E'\\t') FROM pg_stat_activity WHERE \(condition) HAVING count(*) > 0")
    }

    /// Waits until exactly one commit waits for the standby, and that is another commit than before.
    private func waitForCommit(after former: [String] = []) async throws -> [String] {
      var found: [String] = []
      try #require(
        try await eventually {
          found = try backends()
          return found.count == 1 && found != former
        })
      return found
    }

    @Test func `a commit of four seconds is acknowledged on its own connection`() async throws {
      let store = try PostgresStateStore(primary.address + " options=-csynchronous_commit=remote_apply")
      let claim = try await store.claim(key, as: Int.self).claim
      let before = try backends(where: "application_name = 'grapevine'")
      try standby.query("SELECT pg_wal_replay_pause()")
      async let isSaved = store.save(1, at: key, claim: claim)
      #expect(try await waitForCommit() == before)
      try await Task.sleep(for: .seconds(4))
      try standby.query("SELECT pg_wal_replay_resume()")
      #expect(try await isSaved)
      #expect(try backends(where: "application_name = 'grapevine'") == before)
    }

    @Test func `a cancelled commit is not acknowledged, and is repeated on the promoted standby`()
      async throws
    {
      let store = try PostgresStateStore(
        primary.address + " host=\(primary.host),\(standby.host) options=-cclient_min_messages=error")
      let claim = try await store.claim(key, as: Int.self).claim
      standby.stop("fast")
      async let isSaved = store.save(1, at: key, claim: claim)
      let first = try await waitForCommit()
      try primary.query("SELECT pg_cancel_backend(\(first[0]))")
      _ = try await waitForCommit(after: first)
      primary.stop()
      try standby.start()
      try standby.query("SELECT pg_promote()")
      #expect(try await isSaved)
      #expect(try standby.query("SELECT value FROM states") == ["1"])
    }

    @Test(arguments: [false, true])
    func `commits that callers have given up leave no backends, also behind PgBouncer`(isPooled: Bool)
      async throws
    {
      let bouncer = isPooled ? try primary.startBouncer() : nil
      defer { bouncer?.send(SIGKILL) }
      let store = try PostgresStateStore(primary.address + (isPooled ? " port=6432" : ""))
      _ = try await store.claim(key, as: Int.self)
      standby.stop("fast")
      var waiting: [String] = []
      for index in 0..<4 {
        let call = Task { try await store.claim(StateKey(role: "r", name: "\(index)"), as: Int.self) }
        waiting = try await waitForCommit(after: waiting)
        call.cancel()
      }
      try standby.start()
      try await store.checkConformance()
    }

    @Test func `a lost connection returns to its host, although another host accepts writes`() async throws {
      try primary.set("synchronous_standby_names", "")
      try standby.query("SELECT pg_promote()")
      let store = try PostgresStateStore(primary.address + " host=\(primary.host),\(standby.host)")
      let claim = try await store.claim(key, as: Int.self).claim
      try primary.query(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'grapevine'")
      #expect(try await store.save(1, at: key, claim: claim))
    }

    @Test func `the store finds the promoted standby although both PgBouncers greet as before`() async throws
    {
      let bouncers = try [primary, standby].map { try $0.startBouncer() }
      defer { for bouncer in bouncers { bouncer.send(SIGKILL) } }
      let reader = try PostgresStateStore(standby.address + " port=6432")
      async let early = reader.claim(StateKey(role: "r", name: "early"), as: Int.self)
      try #require(await eventually { reader.delayCause?.contains("is read-only") == true })
      let store = try PostgresStateStore(primary.address + " host=\(primary.host),\(standby.host) port=6432")
      let claim = try await store.claim(key, as: Int.self).claim
      try primary.set("default_transaction_read_only", "on")
      try standby.query("SELECT pg_promote()")
      #expect(try await store.save(1, at: key, claim: claim))
      #expect(try await early.value == nil)
      #expect(try standby.query("SELECT value FROM states WHERE name = 'k'") == ["1"])
    }
  }
#endif
