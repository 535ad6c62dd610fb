// Where the state of entities and jobs is kept.

/// A database that all hosts of a role share. It counts the claims of each key, and accepts saves only with the latest one.
///
/// Each function must be atomic, and return only once its change is durable. A store keeps values of any type: besides the state
/// of each key, it gets two texts for each role, by which hosts recognise it. ``checkConformance()`` tests a store of your own.
public protocol StateStore: Sendable {
  /// Counts a new claim of a key, also of one that the store has never seen.
  ///
  /// - Returns: A number that no earlier claim of the key had, and the value that was saved last; nil before the first save.
  func claim<Value: Codable & Sendable>(_ key: StateKey, as type: Value.Type) async throws
    -> (claim: Int64, value: Value?)

  /// Replaces the value of a key, if `claim` is its latest claim.
  ///
  /// - Returns: False when the key has been claimed since, and nothing has changed.
  /// - Throws: Any error, when it is unknown whether the value was saved.
  func save<Value: Codable & Sendable>(_ value: Value, at key: StateKey, claim: Int64) async throws -> Bool
}

/// The address of a value in a store. Addresses are compared byte by byte.
public struct StateKey: Hashable, Sendable, CustomStringConvertible {
  /// `entities/KIND` or `jobs/KEY`; `stores` for the texts by which hosts recognise the store.
  public let role: String
  /// The key of the entity or the job.
  public let name: String

  /// Creates an address.
  public init(role: String, name: String) { (self.role, self.name) = (role, name) }

  /// Returns whether both parts have the same bytes.
  public static func == (left: StateKey, right: StateKey) -> Bool {
    ExactKey(left.role) == ExactKey(right.role) && ExactKey(left.name) == ExactKey(right.name)
  }

  /// Both parts, such as `entities/Room/lobby`.
  public var description: String { "\(role)/\(name)" }
}

/// Decodes stored values, which may contain references to actors.
package enum StateCoding {
  /// The context of the node for which the present task claims a key.
  @TaskLocal static var context: CodingContext?

  package static var userInfo: [CodingUserInfoKey: any Sendable] { context?.entries() ?? [:] }

  package static func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws(CodingFailure)
    -> Value
  {
    try BinaryCoding.decode(type, from: bytes[...], context: context)
  }
}
