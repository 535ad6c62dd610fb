// One connection of libpq. A transaction is one pipeline, and so takes one round trip
// (https://www.postgresql.org/docs/current/libpq-pipeline-mode.html). Nothing outlives a transaction, as PgBouncer requires.

import CGrapevinePostgres
import GrapevinePlatform

/// An open connection. One thread at a time uses it, and blocks meanwhile.
final class PostgresConnection {
  private typealias Strings = UnsafePointer<UnsafePointer<CChar>?>

  private let handle: OpaquePointer

  /// The shortest silence that ends a connection. Chosen here: a second attempt fits into `RoleRules.storeTimeout`.
  static var leastSilence: Duration { .seconds(3) }

  /// The server stops waiting for a lock before the store gives the connection up, and releases its locks when the store is gone. Commits
  /// are durable, and lookups use an index while a new table has no statistics,
  /// whatever the server's default is (https://www.postgresql.org/docs/current/runtime-config.html).
  private static let opening: [Query] = [
    Query("BEGIN ISOLATION LEVEL READ COMMITTED"),
    Query(
      """
      SELECT set_config('lock_timeout', '2s', true), set_config('tcp_user_timeout', '10s', true), set_config('enable_seqscan', 'off', true),
        set_config('jit', 'off', true), set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true)
      """),
  ]

  /// Checks the form of a connection string. libpq's own message is left out, since it may quote the password.
  static func check(_ address: String) throws(PostgresStateStore.Failure) {
    guard !address.utf8.contains(0), let options = PQconninfoParse(address, nil) else {
      throw PostgresStateStore.Failure(
        "libpq cannot read the connection string: write postgresql://USER@HOST/DATABASE or host=HOST user=USER dbname=DATABASE, "
          + "check the names of its options, and escape special characters")
    }
    PQconninfoFree(options)
  }

  /// Returns whether the server is unreachable, starting or stopping.
  static func isDown(_ address: String) -> Bool {
    [PQPING_REJECT, PQPING_NO_RESPONSE].contains(withParameters(of: address) { PQpingParams($0, $1, 1) })
  }

  /// The address overrides the parameters before `dbname`, and not those after it (libpq-connect.html, `PQconnectdbParams`). The timeout is
  /// chosen here: TLS and a password take about seven round trips.
  private static func withParameters<Result>(of address: String, _ body: (Strings, Strings) -> Result)
    -> Result
  {
    let names: [String] = [
      "connect_timeout", "target_session_attrs", "fallback_application_name", "dbname", "client_encoding",
    ]
    let values: [String] = [
      getenv("PGCONNECT_TIMEOUT") == nil ? "8" : "",
      getenv("PGTARGETSESSIONATTRS") == nil ? "read-write" : "", "grapevine", address, "UTF8",
    ]
    let copies: [[UnsafePointer<CChar>?]] = [names, values].map {
      $0.map { UnsafePointer(strdup($0)) } + [nil]
    }
    defer { for copy in copies.joined() { free(UnsafeMutablePointer(mutating: copy)) } }
    return body(copies[0], copies[1])
  }

  init(_ address: String) throws(PostgresFault) {
    guard let handle = Self.withParameters(of: address, { PQconnectdbParams($0, $1, 1) }) else {
      throw PostgresFault("libpq has no memory", .retry)
    }
    self.handle = handle
    guard PQstatus(handle) == CONNECTION_OK, PQsetnonblocking(handle, 1) == 0,
      PQenterPipelineMode(handle) == 1
    else { throw fault }
    // libpq would print "already exists, skipping" to standard error.
    PQsetNoticeProcessor(handle, { _, _ in }, nil)
  }

  deinit { PQfinish(handle) }

  var user: String { String(cString: PQuser(handle)) }
  var serverEncoding: String? { PQparameterStatus(handle, "server_encoding").map { String(cString: $0) } }

  private var fault: PostgresFault {
    PostgresFault(message: String(cString: PQerrorMessage(handle)), code: nil)
  }

  /// Runs queries in a transaction, and returns the rows of the last query after the commit.
  ///
  /// - Parameter givesUp: Asked with the length of each silence from `leastSilence` on.
  func transact(_ queries: [Query], givesUp: (Duration) -> Bool) throws(PostgresFault) -> [ResultRow] {
    do { return try run(Self.opening + queries + [Query("COMMIT")], givesUp) } catch {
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
        return rows
      default:
        failure = Self.fault(in: result)
        if let failure, failure.remedy == .reconnect { throw failure }
      }
    }
    throw fault
  }

  /// Reads `PG_DIAG_MESSAGE_PRIMARY` and `PG_DIAG_SQLSTATE`. The other fields may quote stored values.
  private static func fault(in result: OpaquePointer) -> PostgresFault {
    func field(_ letter: Unicode.Scalar) -> String? {
      PQresultErrorField(result, Int32(letter.value)).map { String(cString: $0) }
    }
    return PostgresFault(
      message: field("M") ?? String(cString: PQresultErrorMessage(result)), code: field("C"))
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
      } else if case let silence = activeAt.duration(to: .now), silence >= Self.leastSilence, givesUp(silence)
      {
        throw PostgresFault("PostgreSQL was silent for \(silence.components.seconds) s", .reconnect)
      }
    }
  }
}
