// The state of entities and jobs in a file that all hosts share.

import CGrapevineSQLite
public import Grapevine
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// A `StateStore` in a file of SQLite, for hosts that all open that one file.
///
/// They may be processes of one machine, or its containers that mount the folder, or share a network filesystem whose locks work. A host with another file, or
/// with a copy, is refused. Values are CBOR. The claims and saves that wait share one transaction, on a thread of the store.
public final class SQLiteStateStore: StateStore, RowStore {
  /// The file cannot be used.
  public struct Failure: Error, CustomStringConvertible {
    /// The file, the cause and the remedy.
    public let description: String

    fileprivate init(_ fault: StoreFault, path: String) {
      let cause: String? =
        switch fault.code {
        // SQLITE_READONLY_DBMOVED, which Swift does not import (https://sqlite.org/rescode.html#readonly_dbmoved).
        case SQLITE_READONLY | 4 << 8: "was deleted or replaced while it was open: restart all hosts"
        case let code where code & 0xff == SQLITE_BUSY:
          "stays locked by another process, such as a host that is paused: resume or end that one. `lslocks` names it"
        case _ where fault.isDamage: "\(fault.text); restore it from a backup, or name a file of its own"
        default: nil
        }
      description = cause.map { "the state store \(path) \($0)" } ?? "\(fault.error(path, "state store"))"
    }
  }

  private typealias Call = (
    request: StateFile.Request, caller: CheckedContinuation<[StateRow], any Error>
  )

  package let sharingFault: String?
  private let path: String
  private let file: Mutex<StateFile>
  /// The calls that wait; nil while no thread runs.
  private let queue: Mutex<[Call]?> = Mutex(nil)

  /// Microseconds between two transactions, in which another process can lock the file. Chosen here: two of its attempts.
  private static var turnPause: UInt32 { 2_000 }

  /// Opens a file, and creates it if need be. It waits for about 8 s while another process has locked the file.
  ///
  /// - Parameter path: Always that of a file, also when it is `:memory:`. Tests can use `MemoryStateStore`.
  public init(path: String) throws(Failure) {
    self.path = path
    do { file = Mutex(try StateFile(path)) } catch { throw Failure(error, path: path) }
    sharingFault = file.withLock { $0.sharingFault }.map { "the state store \(path) \($0)" }
  }

  /// Counts a new claim of a key, and returns it with the saved value.
  public func claim<Value: Codable & Sendable>(_ key: StateKey, as type: Value.Type) async throws
    -> (claim: Int64, value: Value?)
  {
    let row: StateRow = try await claimRow(key, first: 1)
    return (row.claim, try row.value.map { try decode(type, from: $0) })
  }

  /// Replaces the value of a key, and returns false unless `claim` is its latest claim.
  public func save<Value: Codable & Sendable>(_ value: Value, at key: StateKey, claim: Int64) async throws
    -> Bool
  {
    try await !run(.save(StateRow(claim: claim, value: encode(value)), keepsAlarm: true), at: key).isEmpty
  }

  package func run(_ step: RowRequest, at key: StateKey) async throws -> [StateRow] {
    try await withCheckedThrowingContinuation { caller in
      let request: StateFile.Request = (step, key)
      let isIdle: Bool = queue.withLock { queue in
        guard queue?.append((request, caller)) == nil else { return false }
        queue = [(request, caller)]
        return true
      }
      if isIdle, startThread(name: "grapevine-state", stackBytes: 256 << 10, serve) != 0 { serve() }
    }
  }

  /// Runs the calls that wait, until none is left.
  @Sendable private func serve() {
    while let calls = queue.withLock({
      $0?.isEmpty == false ? exchange(&$0, with: []) : exchange(&$0, with: nil)
    }),
      !calls.isEmpty
    {
      let requests: [StateFile.Request] = calls.map(\.request)
      do throws(StoreFault) {
        let rows: [[StateRow]] = try file.withLock { file throws(StoreFault) in try file.run(requests) }
        for (call, row) in zip(calls, rows) { call.caller.resume(returning: row) }
      } catch {
        for call in calls { call.caller.resume(throwing: Failure(error, path: path)) }
      }
      usleep(Self.turnPause)
    }
  }
}
