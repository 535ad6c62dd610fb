// Decides what follows an error of PostgreSQL: another attempt, smaller batches, or a failure.

import Grapevine
import GrapevineCore
import GrapevinePlatform

/// The connections of one store, one after the other.
struct PostgresSession {
  private let address: String
  private let table: StateTable
  private var connection: PostgresConnection?
  private var hasTable: Bool = false
  private var hasConnected: Bool = false
  private var retries = Retry()
  /// The silence after which a connection counts as lost. It follows the last statement's time, so that a slow server can finish.
  private var silence: Duration = PostgresConnection.leastSilence

  /// The first and the longest pause after an error. Chosen here: a restart of the server adds little to its own time.
  private static var pauses: (first: Nanoseconds, longest: Nanoseconds) { (10_000_000, 500_000_000) }
  /// The bytes that a second of silence may be spent on, in buffers and in the server. Chosen here: 1 Mbit/s.
  private static var leastRate: Int { 125_000 }
  /// The pause for a row that another transaction has locked. Chosen here: a few commits.
  private static var lockPause: Duration { .milliseconds(25) }

  init(address: String, table: StateTable) { (self.address, self.table) = (address, table) }

  /// Makes one attempt, and returns why requests are still open after it.
  mutating func run(_ batch: [PendingRequest]) -> String? {
    do {
      try prepare(for: batch)
      try send(batch[...])
      retries = Retry()
      return batch.allSatisfy(\.isOver)
        ? nil : "another transaction has locked a row: pg_stat_activity names it"
    } catch {
      if error.remedy == .reconnect { connection = nil }
      if error.remedy == .reconnect || error.remedy == .retry {
        usleep(UInt32(retries.next(timeout: Self.pauses.first, limit: Self.pauses.longest) / 1_000))
      } else {
        for request in batch { request.fail(PostgresStateStore.Failure(error.text)) }
      }
      return error.text
    }
  }

  private mutating func prepare(for batch: [PendingRequest]) throws(PostgresFault) {
    if connection == nil { (connection, hasConnected) = (try connect(), true) }
    guard !hasTable else { return }
    // These encodings map several characters to one (https://www.postgresql.org/docs/current/multibyte.html names all).
    if let encoding = connection?.serverEncoding, encoding.hasPrefix("EUC_") {
      throw PostgresFault(
        "a database in \(encoding) cannot store all keys exactly: create one with ENCODING 'UTF8'", .fail)
    }
    let found: [String] = try transact([table.inspection], for: batch[...]).compactMap { $0.text(0) }
    let missing: [String] = try table.statements(toComplete: Set(found))
    do {
      if !missing.isEmpty {
        _ = try transact(([StateTable.lock] + missing).map { Query($0) }, for: batch[...])
      }
    } catch {
      guard error.remedy == .fail else {
        throw PostgresFault(error.text, error.remedy == .split ? .retry : error.remedy)
      }
      throw PostgresFault(
        "\(error.text). Let the database's owner run: \((missing + [table.grant(to: connection?.user ?? "")]).joined(separator: "; "));",
        .fail)
    }
    hasTable = true
  }

  /// Connects. A running server that refuses the store's first connection shows a wrong setting, which no further attempt corrects.
  private func connect() throws(PostgresFault) -> PostgresConnection {
    do { return try PostgresConnection(address) } catch {
      guard !hasConnected, !PostgresConnection.isDown(address) else { throw error }
    }
    do { return try PostgresConnection(address) } catch { throw PostgresFault(error.text, .fail) }
  }

  /// Runs requests in one statement. When the server rejects a key or a value, the halves run apart.
  private mutating func send(_ batch: ArraySlice<PendingRequest>) throws(PostgresFault) {
    do {
      let rows: [ResultRow] = try transact([table.query(for: batch)], for: batch)
      for (request, answer) in zip(batch, StateTable.answers(in: rows, count: batch.count)) {
        if let answer { request.answer(answer) } else { request.postpone(by: Self.lockPause) }
      }
    } catch {
      if error.remedy == .reconnect { for request in batch { request.didLoseAnswer() } }
      guard error.remedy == .split else { throw error }
      guard batch.count > 1 else {
        return batch[batch.startIndex].fail(PostgresStateStore.Failure(error.text))
      }
      try send(batch.prefix(batch.count / 2))
      try send(batch.dropFirst(batch.count / 2))
    }
  }

  private mutating func transact(_ queries: [Query], for batch: ArraySlice<PendingRequest>)
    throws(PostgresFault) -> [ResultRow]
  {
    let (start, limit): (ContinuousClock.Instant, Duration) = (
      .now, silence + .seconds(batch.reduce(0) { $0 + $1.byteCount }) / Self.leastRate
    )
    defer { silence = max(PostgresConnection.leastSilence, start.duration(to: .now) * 2) }
    guard let connection else { throw PostgresFault("there is no connection", .reconnect) }
    return try connection.transact(queries) { $0 >= limit || batch.allSatisfy(\.isOver) }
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
    case fail
  }

  let text: String
  let remedy: Remedy

  init(_ text: String, _ remedy: Remedy) { (self.text, self.remedy) = (text, remedy) }

  /// - Parameter code: The SQLSTATE (https://www.postgresql.org/docs/current/errcodes-appendix.html); nil for an error of libpq.
  init(message: String, code: String?) {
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
