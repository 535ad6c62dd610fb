// The table of states, and the statement for each kind of request.
//
// The first four columns are those that the manual of 0.5.0 gave, so its statements keep working beside these. `empty` repeats whether
// the value is NULL: an index on the value would prevent heap-only updates (https://www.postgresql.org/docs/current/storage-hot.html).

import Grapevine

/// The SQL for one table.
struct StateTable {
  /// The quoted name with its schema, and the bare name.
  private let table: String
  private let name: String

  /// Lets one of the hosts that start together change the tables at a time. The number is "GVST" in ASCII.
  static var lock: String { "SELECT pg_advisory_xact_lock(1196839764)" }

  init(_ text: String) throws(PostgresStateStore.Failure) {
    let parts: [Substring] = text.split(separator: ".", omittingEmptySubsequences: false)
    // The names of its indexes must fit into 63 bytes.
    guard parts.count <= 2, parts.allSatisfy({ 1...55 ~= $0.count }),
      text.utf8.allSatisfy("abcdefghijklmnopqrstuvwxyz0123456789_.".utf8.contains)
    else {
      throw PostgresStateStore.Failure(
        "\(text.excerpt.debugDescription) is no name for the table: use up to 55 lowercase letters, digits and underscores"
      )
    }
    (table, name) = (parts.map { "\"\($0)\"" }.joined(separator: "."), String(parts[parts.count - 1]))
  }

  /// Returns the names of the table's columns and indexes.
  var inspection: Query {
    Query(
      """
      SELECT attname FROM pg_attribute WHERE attrelid = to_regclass('\(table)') UNION ALL
      SELECT relname FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE indrelid = to_regclass('\(table)')
      """)
  }

  /// Returns the statement that lets a user work with the table.
  func grant(to user: String) -> String {
    let quoted: String = user.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined()
    return "GRANT SELECT, INSERT, UPDATE, DELETE ON \(table) TO \"\(quoted)\""
  }

  /// Returns the statements that add what `inspection` has not found.
  func statements(toComplete found: Set<String>) throws(PostgresFault) -> [String] {
    guard found.isEmpty || found.isSuperset(of: ["role", "name", "claim", "value"]) else {
      throw PostgresFault("the table \(table) has other data: give PostgresStateStore another `table`", .fail)
    }
    let steps: [(Set<String>, String)] = [
      (
        ["role"],
        "CREATE TABLE IF NOT EXISTS \(table) (role text, name text, claim bigint NOT NULL DEFAULT 1, value json, PRIMARY KEY (role, name))"
      ),
      (
        ["save", "alarm", "empty"],
        "ALTER TABLE \(table) ADD IF NOT EXISTS save bigint NOT NULL DEFAULT 0, ADD IF NOT EXISTS alarm timestamptz(3), "
          + "ADD IF NOT EXISTS empty boolean NOT NULL DEFAULT false"
      ),
      (
        ["\(name)_alarms"],
        "CREATE INDEX IF NOT EXISTS \"\(name)_alarms\" ON \(table) (role, alarm, name) WHERE alarm IS NOT NULL"
      ),
      (
        ["\(name)_empty"], "CREATE INDEX IF NOT EXISTS \"\(name)_empty\" ON \(table) (role, name) WHERE empty"
      ),
    ]
    return steps.filter { !found.isSuperset(of: $0.0) }.map(\.1)
  }
}

// Requests. Each result has the position of its request, and the fields of a `StateRow`.
extension StateTable {
  private static var alarm: String { "(extract(epoch FROM alarm) * 1000)::bigint" }

  /// Returns the queries for requests of one kind.
  ///
  /// `SKIP LOCKED` does not see a row that another transaction has inserted, and a claim would wait for that transaction. So claims wait
  /// for the table as usual, and for rows only briefly. The time is chosen here: the other keys wait meanwhile.
  func queries(for batch: [PendingRequest]) -> [Query] {
    let query = Query(text(for: batch[0].request), rows: batch.map(Self.fields))
    guard case .claim = batch[0].request else { return [query] }
    return [Query("LOCK \(table) IN ROW EXCLUSIVE MODE"), Query("SET LOCAL lock_timeout = '2ms'"), query]
  }

  /// Returns the server's own time for a list of due alarms, from its last row. Old row versions make a list dear, as during a dump.
  static func listTime(in rows: [ResultRow]) -> Duration {
    rows.last?.number(0) == 0 ? .microseconds(rows.last?.number(2) ?? 0) : .zero
  }

  /// Returns the rows of each request; nil for a request whose row was locked.
  static func answers(in rows: [ResultRow], count: Int) -> [[StateRow]?] {
    var answers = [[StateRow]?](repeating: [], count: count)
    for row in rows {
      guard let position = row.number(0), 1...Int64(count) ~= position else { continue }
      guard let claim = row.number(2) else {
        answers[Int(position) - 1] = nil
        continue
      }
      let alarm: AlarmTime? = row.number(4).map { AlarmTime(milliseconds: $0) }
      answers[Int(position) - 1]?.append(
        StateRow(name: row.text(1) ?? "", claim: claim, value: row.bytes(3), alarm: alarm))
    }
    return answers
  }

  private static func fields(of pending: PendingRequest) -> [[UInt8]?] {
    func fields(_ numbers: Int64?...) -> [[UInt8]?] {
      [Array(pending.key.role.utf8), Array(pending.key.name.utf8)]
        + numbers.map { $0.map { Array(String($0).utf8) } }
    }
    return switch pending.request {
    // Each attempt draws anew. A late copy could otherwise create a removed row again, with a claim that an instance has.
    case .claim: fields(StateRow.drawClaim())
    case .save(let row, let keepsAlarm):
      fields(row.claim, pending.number, keepsAlarm ? 1 : 0, row.alarm?.milliseconds) + [row.value]
    case .remove(let claim): fields(claim)
    case .listDue(let from, let before): fields(from.milliseconds, before.milliseconds)
    case .listEmpty: fields()
    }
  }

  private func text(for request: RowRequest) -> String {
    let isClaimed: String = "NOT locked AND (s.role, s.name, s.claim) = (b.role, b.name, b.claim::bigint)"
    return switch request {
    case .claim:
      write(
        """
        INSERT INTO \(table) AS s (role, name, claim, empty) SELECT role, name, claim::bigint, true FROM b WHERE NOT locked ORDER BY 1, 2
        ON CONFLICT (role, name) DO UPDATE SET claim = s.claim + 1, save = 0 RETURNING role, name, claim, value, alarm
        """, returning: "done.claim, value::text, \(Self.alarm) FROM done JOIN b USING (role, name)")
    case .save:
      write(
        """
        UPDATE \(table) s SET value = b.value::json, save = b.save::bigint, empty = b.value IS NULL AND s.claim >= \(StateRow.leastRemovable),
          alarm = CASE WHEN keeps = '1' THEN s.alarm ELSE to_timestamp(b.alarm::float8 / 1000) END
        FROM b WHERE \(isClaimed) AND s.save <= b.save::bigint RETURNING position
        """, columns: ["save", "keeps", "alarm", "value"])
    case .remove:
      write(
        "DELETE FROM \(table) s USING b WHERE \(isClaimed) AND s.claim >= \(StateRow.leastRemovable) AND value IS NULL RETURNING position"
      )
    case .listDue:
      """
      (SELECT 1, name, 0, NULL, \(Self.alarm) FROM \(table)
      WHERE role = $1[1] AND (alarm, name) >= (to_timestamp($3[1]::float8 / 1000), $2[1]) AND alarm < to_timestamp($4[1]::float8 / 1000)
      ORDER BY alarm, name LIMIT \(StateRow.pageSize))
      UNION ALL SELECT 0, NULL, (extract(epoch FROM clock_timestamp() - now()) * 1000000)::bigint, NULL, NULL
      """
    case .listEmpty:
      "SELECT 1, name, claim FROM \(table) WHERE role = $1[1] AND name >= $2[1] AND empty AND value IS NULL ORDER BY name LIMIT \(StateRow.pageSize)"
    }
  }

  /// Wraps a change of the batch `b`. A row that another transaction has locked returns no claim, and holds up no other row.
  private func write(_ change: String, columns: [String] = [], returning: String = "0, NULL, 0 FROM done")
    -> String
  {
    let names: [String] = ["role", "name", "claim"] + columns
    let row: String = "SELECT true FROM \(table) s WHERE (s.role, s.name) = (u.role, u.name)"
    return """
      WITH b AS MATERIALIZED (
        SELECT u.*, coalesce(NOT (\(row) FOR NO KEY UPDATE SKIP LOCKED), (\(row)), false) AS locked
        FROM unnest(\(names.indices.map { "$\($0 + 1)" }.joined(separator: ", "))) WITH ORDINALITY u(\(names.joined(separator: ", ")), position)),
      done AS (\(change))
      SELECT position, NULL, \(returning) UNION ALL SELECT position, NULL, NULL, NULL, NULL FROM b WHERE locked
      """
  }
}
