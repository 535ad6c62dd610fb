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
/// The store has one connection, on a thread of its own. Waiting claims share a statement, and so do waiting saves. After a lost
/// connection, the store repeats a statement until its callers are cancelled, as by `RoleRules.storeTimeout`.
public final class PostgresStateStore: StateStore {
  /// The database, a key or a value cannot be used.
  public struct Failure: Error, CustomStringConvertible {
    /// The cause and the remedy.
    public let description: String
    /// Whether a key or a value was rejected, so that nothing has changed.
    let isRejection: Bool

    init(_ description: String, isRejection: Bool = false) {
      (self.description, self.isRejection) = (description, isRejection)
    }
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
    queue = RequestQueue(
      PostgresSession(address: try ServerAddress(connection), table: try StateTable(table)))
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
  package var delayCause: String? { queue.delayCause }
  package var listTime: Duration { queue.listTime }

  package var valueCheck: ((any Encodable) throws -> Void)? {
    { value in
      do { try ValueWalk(JSONCheck()).encode(value) } catch  where !(error is Failure) {
        _ = try self.encode(value)
      }
    }
  }

  package func isRejection(_ error: any Error) -> Bool { (error as? Failure)?.isRejection == true }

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
      throw Failure(
        "the update is dropped, since JSON cannot hold its value: " + "\(error)".excerpt, isRejection: true)
    }
    guard json.count <= Self.valueLimit else {
      throw Failure(
        "the update is dropped, since its value has \(json.count) bytes as JSON; \(Self.valueLimit) are allowed",
        isRejection: true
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

/// Finds what JSON may be unable to hold, without the cost of writing it.
private struct JSONCheck: ValueVisitor {
  /// The encoder is to decide, and to name the place.
  private struct Doubt: Error {}

  var depth: Int = 0

  /// Chosen here: near the 512 levels of Foundation's JSON.
  private static var safeDepth: Int { 500 }

  func inner(_ key: (some CodingKey)?) -> JSONCheck { JSONCheck(depth: depth + 1) }

  func visit<Value>(_ value: Value) throws -> Bool {
    func exactly<Number>(_ type: Number.Type) -> Number? { Value.self == type ? value as? Number : nil }
    guard depth < Self.safeDepth, exactly(Double.self)?.isFinite != false,
      exactly(Float.self)?.isFinite != false
    else { throw Doubt() }
    // The encoder writes a bare NaN, which the server rejects.
    guard exactly(Decimal.self)?.isNaN != true else {
      throw PostgresStateStore.Failure(
        "the update is dropped, since JSON cannot hold its value: a Decimal is NaN, as after a division by 0")
    }
    return Value.self != Decimal.self && Value.self != Data.self && Value.self != UUID.self
      && Value.self != URL.self
  }
}
