// A store of states that a test can stall, break and watch.

public import Grapevine
import Synchronization

/// A store in memory with faults on demand.
public final class FaultyStateStore: StateStore {
  /// What the store does with calls.
  public enum Mode: Sendable {
    case working
    /// Saves wait for another mode, also when they are cancelled.
    case stalled
    /// All calls throw.
    case down
  }

  /// The error while it is down.
  public struct Down: Error {}

  /// The rows.
  public let rows: MemoryStateStore
  private let state = Mutex((mode: Mode.working, saves: 0))

  /// Creates a store that works. Stores with the same rows are the hosts' ways to one database.
  public init(rows: MemoryStateStore = MemoryStateStore()) { self.rows = rows }

  /// What it does now.
  public var mode: Mode {
    get { state.withLock { $0.mode } }
    set { state.withLock { $0.mode = newValue } }
  }

  /// The saves of entities and jobs that have begun.
  public var saves: Int { state.withLock { $0.saves } }

  /// Claims a key, unless the store is down.
  public func claim<Value: Codable & Sendable>(_ key: StateKey, as type: Value.Type) throws
    -> (claim: Int64, value: Value?)
  {
    guard mode != .down else { throw Down() }
    return try rows.claim(key, as: type)
  }

  /// Saves a value after a random delay, so that saves which run together overtake each other.
  public func save<Value: Codable & Sendable>(_ value: Value, at key: StateKey, claim: Int64) async throws
    -> Bool
  {
    if key.role != "stores" { state.withLock { $0.saves += 1 } }
    await Task {
      repeat { try? await Task.sleep(for: .microseconds(Int.random(in: 0...2_000))) } while mode == .stalled
    }.value
    guard mode != .down else { throw Down() }
    return try rows.save(value, at: key, claim: claim)
  }
}
