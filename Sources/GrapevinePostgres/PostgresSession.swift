// Decides what follows an error of PostgreSQL: another attempt, smaller batches, or a failure.

import Grapevine
import GrapevineCore
import GrapevinePlatform

/// The connections of one store, one after the other.
struct PostgresSession {
  private var address: ServerAddress
  private let table: StateTable
  private let mark: Int64 = .random(in: 1 << 32 ... .max)
  private var connection: PostgresConnection?
  /// Whether `admit` has accepted the connection.
  private var isAdmitted: Bool = false
  private var hasTable: Bool = false
  private var hasConnected: Bool = false
  private var retries = Retry()

  /// The first and the longest pause after an error. Chosen here: a restart of the server adds little to its own time.
  private static var pauses: (first: Nanoseconds, longest: Nanoseconds) { (10_000_000, 500_000_000) }
  /// The pauses for a locked row that was skipped, and after a lock timeout, which the server logs. Chosen here: a few commits, and many.
  private static var lockPauses: (skipped: Duration, timedOut: Duration) {
    (.milliseconds(25), .milliseconds(250))
  }

  init(address: ServerAddress, table: StateTable) { (self.address, self.table) = (address, table) }

  /// Makes one attempt, and returns why requests are still open after it.
  mutating func run(_ batch: [PendingRequest]) -> PostgresFault? {
    do {
      try prepare(for: batch)
      try send(batch.filter { !$0.isOver })
      retries = Retry()
      return batch.allSatisfy(\.isOver) ? nil : PostgresFault(PostgresFault.lockText, .retry)
    } catch {
      if error.remedy == .reconnect {
        if connection != nil, !isAdmitted || connection?.hangs == true { address.avoidHost() }
        if !isAdmitted { address.didMissPrimary() }
        (connection, isAdmitted) = (nil, false)
      }
      switch error.remedy {
      case .reconnect, .retry:
        usleep(UInt32(retries.next(timeout: Self.pauses.first, limit: Self.pauses.longest) / 1_000))
      case .split where batch.count > 1, .wait where batch.count > 1: break
      case .wait: batch[0].postpone(by: Self.lockPauses.timedOut)
      case .split, .fail: for request in batch { request.reject(error) }
      }
      return error
    }
  }

  private mutating func prepare(for batch: [PendingRequest]) throws(PostgresFault) {
    if connection == nil { (connection, hasConnected) = (try connect(), true) }
    if !isAdmitted { try admit(for: batch) }
    guard !hasTable else { return }
    // These encodings map several characters to one (https://www.postgresql.org/docs/current/multibyte.html names all).
    if let encoding = connection?.serverEncoding, encoding.hasPrefix("EUC_") {
      throw PostgresFault(
        "a database in \(encoding) cannot store all keys exactly: create one with ENCODING 'UTF8'", .fail)
    }
    let found: [String] = try transact([table.inspection], for: batch).compactMap { $0.text(0) }
    let missing: [String] = try table.statements(toComplete: Set(found))
    do {
      if !missing.isEmpty {
        _ = try transact(([StateTable.lock] + missing).map { Query($0) }, for: batch)
      }
    } catch {
      guard error.remedy == .fail else {
        throw PostgresFault(error.text, error.concernsRows ? .retry : error.remedy)
      }
      throw PostgresFault(
        "\(error.text). Let the database's owner run: \((missing + [table.grant(to: connection?.user ?? "")]).joined(separator: "; "));",
        .fail)
    }
    hasTable = true
  }

  /// Connects. A running server that refuses the store's first connection shows a wrong setting, which no further attempt corrects.
  private mutating func connect() throws(PostgresFault) -> PostgresConnection {
    do { return try PostgresConnection(&address, mark: mark) } catch {
      guard !hasConnected, !address.skipsStandbys, address.isRefused else { throw error }
      throw PostgresFault(error.text, .fail)
    }
  }

  /// Checks that a new connection can write, and ends the transactions of former connections.
  ///
  /// A backend that waits for a standby does not notice a closed socket. `pg_locks` has the halves of the mark in two columns
  /// (https://www.postgresql.org/docs/current/view-pg-locks.html).
  private mutating func admit(for batch: [PendingRequest]) throws(PostgresFault) {
    let former: String =
      "FROM pg_locks WHERE locktype = 'advisory' AND (classid::bigint << 32 | objid::bigint) = \(mark) AND pid <> pg_backend_pid()"
    let found: ResultRow? = try transact(
      [Query("SELECT current_setting('transaction_read_only'), count(*) \(former)")], for: batch
    ).first
    guard found?.text(0) == "off", let count = found?.number(1) else {
      throw PostgresFault(
        "PostgreSQL is read-only: name the primary in the connection string, or promote a standby", .reconnect
      )
    }
    do {
      if count > 0 { _ = try transact([Query("SELECT pg_terminate_backend(pid) \(former)")], for: batch) }
    } catch {
      if error.remedy == .reconnect { throw error }
    }
    // The user may lack that privilege, and a backend may hang in its disk. One such backend need not stop the host.
    guard count < 2 else {
      throw PostgresFault(
        "PostgreSQL has not ended this store's earlier transactions: pg_stat_activity shows their waits",
        .retry)
    }
    isAdmitted = true
    address.didFindPrimary()
  }

  /// Runs requests in one statement.
  private mutating func send(_ batch: [PendingRequest]) throws(PostgresFault) {
    guard !batch.isEmpty else { return }
    do {
      let rows: [ResultRow] = try transact(table.queries(for: batch), for: batch)
      for (request, answer) in zip(batch, StateTable.answers(in: rows, count: batch.count)) {
        if let answer {
          request.answer(answer, serverTime: StateTable.listTime(in: rows))
        } else {
          request.postpone(by: Self.lockPauses.skipped)
        }
      }
    } catch {
      if error.remedy == .reconnect { for request in batch { request.didLoseAnswer() } }
      throw error
    }
  }

  /// Waits for a living server for as long as any of the callers would. Beyond that, a proxy may hang, which TCP does not show.
  private func transact(_ queries: [Query], for batch: [PendingRequest]) throws(PostgresFault) -> [ResultRow]
  {
    guard let connection else { throw PostgresFault("there is no connection", .reconnect) }
    return try connection.transact(queries) { silence in batch.allSatisfy { $0.hasEnded(within: silence) } }
  }
}

/// An error of the server or of the connection.
struct PostgresFault: Error {
  enum Remedy {
    /// The transaction may have been committed. Repeat it on a new connection.
    case reconnect
    case retry
    /// One of the rows is at fault.
    case split
    /// Another transaction has one of the rows, or the table.
    case wait
    case fail
  }

  let text: String
  let remedy: Remedy

  static var lockText: String {
    "another transaction has locked the row or the table: pg_stat_activity names it"
  }

  /// Whether a part of the batch may succeed.
  var concernsRows: Bool { remedy == .split || remedy == .wait }

  init(_ text: String, _ remedy: Remedy) { (self.text, self.remedy) = (text, remedy) }

  /// - Parameter code: The SQLSTATE (https://www.postgresql.org/docs/current/errcodes-appendix.html); nil for an error of libpq.
  init(message: String, code: String?) {
    guard code != "55P03" else {
      (text, remedy) = (Self.lockText, .wait)
      return
    }
    text = "PostgreSQL: " + message.excerpt.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    remedy =
      switch code?.prefix(2) {
      // 25 includes a primary that has become a read-only replica.
      case nil, "08", "25", "57", "58": .reconnect
      case "40", "53", "55": .retry
      case "22", "23", "54", "P0": .split
      default: .fail
      }
  }
}
