// One connection of libpq. A transaction is one pipeline, and so takes one round trip
// (https://www.postgresql.org/docs/current/libpq-pipeline-mode.html). Nothing outlives a transaction, as PgBouncer requires.

import CGrapevinePostgres
import GrapevinePlatform

/// An open connection. One thread at a time uses it, and blocks meanwhile.
final class PostgresConnection {
  private let handle: OpaquePointer
  private let opening: [Query]
  /// Whether a commit has stopped waiting for its synchronous standby.
  private var isUnreplicated: Bool = false
  /// Whether all callers have given up a statement.
  private(set) var hangs: Bool = false

  /// The server stops waiting for a lock before the callers give up, and releases its locks when the store is gone. Commits are durable,
  /// warnings arrive, and lookups use an index while a new table has no statistics, whatever the server's default is
  /// (https://www.postgresql.org/docs/current/runtime-config.html).
  private static let settings: String = """
    set_config('lock_timeout', '2s', true), set_config('tcp_user_timeout', '10s', true), set_config('enable_seqscan', 'off', true),
    set_config('jit', 'off', true), set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true),
    set_config('client_min_messages', 'warning', true)
    """

  /// - Parameter mark: Each transaction shares this advisory lock, by which a later connection finds its backend, also behind a pooler.
  init(_ address: inout ServerAddress, mark: Int64) throws(PostgresFault) {
    guard let handle = address.connect() else { throw PostgresFault("libpq has no memory", .retry) }
    self.handle = handle
    opening = [
      Query("BEGIN ISOLATION LEVEL READ COMMITTED"),
      Query("SELECT \(Self.settings), pg_advisory_xact_lock_shared(\(mark))"),
    ]
    guard PQstatus(handle) == CONNECTION_OK, PQsetnonblocking(handle, 1) == 0,
      PQenterPipelineMode(handle) == 1
    else { throw fault }
    // A cancelled wait for the standby succeeds with a warning that has no code of its own, and a translated text (PostgreSQL's
    // syncrep.c). `PG_DIAG_SOURCE_FUNCTION` identifies the warning. libpq would print all notices to standard error.
    PQsetNoticeReceiver(
      handle,
      { owner, notice in
        guard let owner, field("R", of: notice) == "SyncRepWaitForLSN" else { return }
        Unmanaged<PostgresConnection>.fromOpaque(owner).takeUnretainedValue().isUnreplicated = true
      }, Unmanaged.passUnretained(self).toOpaque())
  }

  deinit { PQfinish(handle) }

  var user: String { String(cString: PQuser(handle)) }
  var serverEncoding: String? { PQparameterStatus(handle, "server_encoding").map { String(cString: $0) } }

  private var fault: PostgresFault {
    PostgresFault(message: String(cString: PQerrorMessage(handle)), code: nil)
  }

  /// Runs queries in a transaction, and returns the rows of the last query after the commit.
  ///
  /// - Parameter givesUp: Asked ten times a second with the length of a silence.
  func transact(_ queries: [Query], givesUp: (Duration) -> Bool) throws(PostgresFault) -> [ResultRow] {
    do { return try run(opening + queries + [Query("COMMIT")], givesUp) } catch {
      if error.remedy != .reconnect { _ = try run([Query("ROLLBACK")], givesUp) }
      throw error
    }
  }

  private func run(_ queries: [Query], _ givesUp: (Duration) -> Bool) throws(PostgresFault) -> [ResultRow] {
    guard queries.allSatisfy({ $0.send(on: handle) }), PQpipelineSync(handle) == 1 else { throw fault }
    var (rows, failure): ([ResultRow], PostgresFault?) = ([], nil)
    while PQstatus(handle) == CONNECTION_OK {
      try waitForResult(givesUp)
      // Nil ends the results of each query.
      guard let result = PQgetResult(handle) else { continue }
      defer { PQclear(result) }
      switch PQresultStatus(result) {
      case PGRES_TUPLES_OK: rows = ResultRow.all(in: result)
      case PGRES_COMMAND_OK, PGRES_PIPELINE_ABORTED: break
      case PGRES_PIPELINE_SYNC:
        if let failure { throw failure }
        guard isUnreplicated else { return rows }
        throw PostgresFault(
          "PostgreSQL has not waited for its synchronous standby: see pg_stat_replication", .reconnect)
      default:
        failure = Self.fault(in: result)
        if let failure, failure.remedy == .reconnect { throw failure }
      }
    }
    throw fault
  }

  /// Reads `PG_DIAG_MESSAGE_PRIMARY` and `PG_DIAG_SQLSTATE`. The other fields may quote stored values.
  private static func fault(in result: OpaquePointer) -> PostgresFault {
    PostgresFault(
      message: field("M", of: result) ?? String(cString: PQresultErrorMessage(result)),
      code: field("C", of: result))
  }

  /// Sends and receives until `PQgetResult` would not block (https://www.postgresql.org/docs/current/libpq-async.html).
  private func waitForResult(_ givesUp: (Duration) -> Bool) throws(PostgresFault) {
    var activeAt: ContinuousClock.Instant = .now
    // A flush may receive too, so it comes first.
    while case let unsent = PQflush(handle), PQisBusy(handle) == 1 {
      guard unsent >= 0 else { throw fault }
      var socket = pollfd(
        fd: PQsocket(handle), events: Int16(unsent == 1 ? POLLIN | POLLOUT : POLLIN), revents: 0)
      if poll(&socket, 1, 100) > 0 {
        guard PQconsumeInput(handle) == 1 else { throw fault }
        activeAt = .now
      } else if case let silence = activeAt.duration(to: .now), givesUp(silence) {
        hangs = true
        throw PostgresFault(
          "PostgreSQL was silent for \(silence.components.seconds) s: look for a wait in pg_stat_activity, or for a proxy that hangs",
          .reconnect)
      }
    }
  }
}

private func field(_ letter: Unicode.Scalar, of result: OpaquePointer?) -> String? {
  PQresultErrorField(result, Int32(letter.value)).map { String(cString: $0) }
}
