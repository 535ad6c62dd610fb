// The state of entities and jobs in a table of PostgreSQL.

public import Grapevine

// Tables that 0.5.0 has filled contain Foundation's JSON.
#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// A `StateStore` in PostgreSQL, with values as JSON.
///
/// ```swift
/// import GrapevinePostgres
///
/// let store = try PostgresStateStore("postgresql://shop@db.example/shop?sslmode=verify-full")
/// ```
///
/// The store has one connection, on a thread of its own. Waiting claims share a statement, and so do waiting saves. After a lost or silent
/// connection, the store repeats a statement until its callers are cancelled, as by `RoleRules.storeTimeout`.
public final class PostgresStateStore: StateStore {
  /// The database, a key or a value cannot be used.
  public struct Failure: Error, CustomStringConvertible {
    /// The cause and the remedy.
    public let description: String

    init(_ description: String) { self.description = description }
  }

  private let queue: RequestQueue

  /// The longest value, as JSON. Chosen here: each save writes the whole value.
  private static var valueLimit: Int { 64 << 20 }

  /// Creates a store. Its first use connects, and creates or extends the table.
  ///
  /// - Parameters:
  ///   - connection: A [connection string](https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-CONNSTRING) of libpq, which
  ///     also reads its variables and its password file.
  ///   - table: Up to 55 lowercase letters, digits and underscores, after an optional schema and a dot.
  public init(_ connection: String, table: String = "states") throws(Failure) {
    try PostgresConnection.check(connection)
    queue = RequestQueue(PostgresSession(address: connection, table: try StateTable(table)))
  }

  /// Counts a new claim of a key, and returns it with the saved value.
  public func claim<Value: Codable & Sendable>(_ key: StateKey, as type: Value.Type) async throws
    -> (claim: Int64, value: Value?)
  {
    let row: StateRow = try await claimRow(key, first: StateRow.drawClaim())
    return (row.claim, try row.value.map { try decode(type, from: $0) })
  }

  /// Replaces the value of a key, and returns false unless `claim` is its latest claim.
  public func save<Value: Codable & Sendable>(_ value: Value, at key: StateKey, claim: Int64) async throws
    -> Bool
  {
    try await !run(.save(StateRow(claim: claim, value: encode(value)), keepsAlarm: true), at: key).isEmpty
  }
}

extension PostgresStateStore: RowStore {
  package var refusesValues: Bool { true }
  package var delayCause: String? { queue.delayCause }

  package func run(_ request: RowRequest, at key: StateKey) async throws -> [StateRow] {
    // https://www.postgresql.org/docs/current/datatype-character.html
    guard !key.role.utf8.contains(0), !key.name.utf8.contains(0) else {
      throw Failure("PostgreSQL stores no key with the character NUL: escape that character")
    }
    return try await queue.run(request, at: key)
  }

  package func encode<Value: Encodable>(_ value: Value) throws -> [UInt8] {
    let json: Data
    do { json = try JSONEncoder().encode(value) } catch {
      throw Failure("the update is dropped, since JSON cannot hold its value: " + "\(error)".excerpt)
    }
    guard json.count <= Self.valueLimit else {
      throw Failure(
        "the update is dropped, since its value has \(json.count) bytes as JSON; \(Self.valueLimit) are allowed"
      )
    }
    return Array(json)
  }

  package func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws -> Value {
    let decoder = JSONDecoder()
    decoder.userInfo = StateCoding.userInfo
    return try decoder.decode(type, from: Data(bytes))
  }
}
