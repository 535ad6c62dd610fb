// A store as one host of a role uses it.

import GrapevineCore
import Synchronization

/// Loads, saves and lists the keys of a role, each within `RoleRules.storeTimeout`.
package final class RoleStore: Sendable {
  /// Whether a user's store can load an `InspectedValue` in place of the role's type.
  private enum Inspection { case impossible, untried, working }

  package let role: GossipRole
  let rules: RoleRules
  let store: any StateStore
  /// The same store if it is a shipped one.
  let rows: (any RowStore)?
  private let inspection: Mutex<Inspection> = Mutex(.impossible)
  private let hasFailed: Atomic<Bool> = Atomic(false)

  package init(_ store: any StateStore, of role: GossipRole, _ rules: RoleRules) {
    (self.store, rows, self.role, self.rules) = (store, store as? any RowStore, role, rules)
  }

  /// Whether the store has alarms, and removes rows.
  package var hasRows: Bool { rows != nil }
  package var listTime: Duration { rows?.listTime ?? .zero }
  package var sharingFault: String? { rows?.sharingFault }

  func didFindDecoder() { inspection.withLock { $0 = .untried } }

  /// Returns whether a call of the store has failed since the last time.
  func takeFailure() -> Bool { hasFailed.exchange(false, ordering: .relaxed) }

  /// Runs a call of the store within the timeout, and wakes the `StoreWatch` when it fails.
  func bounded<Output: Sendable>(_ call: @escaping @Sendable () async throws -> Output) async throws -> Output
  {
    guard !role.hasCrashed else { throw CancellationError() }
    do { return try await withStoreTimeout(rules.storeTimeout, call) } catch {
      if !hasFailed.exchange(true, ordering: .relaxed) { role.changes.open() }
      throw error is StoreTimeout ? StoreTimeout(limit: rules.storeTimeout, cause: rows?.delayCause) : error
    }
  }

  /// Gives a notice about a key.
  func report(_ kind: Notice.Kind, about name: String) {
    role.reportKey(Notice(kind, name: key(name).description))
  }

  private func key(_ name: String) -> StateKey { StateKey(role: role.name, name: name) }
}

// Loading.
extension RoleStore {
  private typealias Loaded<Value: Codable & Sendable> = (
    claim: Int64, found: InspectedValue<Value>?, alarm: AlarmTime?
  )

  /// Claims a key, and returns its content. When the task is cancelled, it throws once no claim is under way.
  ///
  /// - Throws: The store's errors; `ConfigurationError` when the value does not fit the type.
  func claim<Value: Codable & Sendable>(_ name: String, initial: Value) async throws -> (
    Int64, StateContent<Value>
  ) {
    let loaded: Loaded<Value> = try await StateCoding.$context.withValue(role.coding) {
      do {
        return try await load(key(name))
      } catch  where error is CodingFailure || error is DecodingError {
        throw ConfigurationError(
          description:
            "the stored state of \(key(name).description.debugDescription) is no \(Value.self) (\(error)): make new fields optional, and declare new cases of enums on all hosts before you use them"
        )
      }
    }
    if let found = loaded.found { try checkFields(of: found, at: key(name)) }
    return (loaded.claim, StateContent(loaded.found?.value, alarm: loaded.alarm, initial: initial))
  }

  /// Sends a claim, and waits for its result or its timeout even if the task is cancelled meanwhile.
  ///
  /// A cancelled claim may still land. After the next owner's claim, it would make that owner's save fail.
  private func send<Output: Sendable>(claim: @escaping @Sendable () async throws -> Output) async throws
    -> Output
  {
    try Task.checkCancellation()
    let output: Output = try await Task { try await bounded(claim) }.value
    try Task.checkCancellation()
    return output
  }

  private func load<Value>(_ key: StateKey) async throws -> Loaded<Value> {
    if let rows {
      let row: StateRow = try await send { try await rows.claimRow(key, first: StateRow.drawClaim()) }
      return (
        row.claim, try row.value.map { try rows.decode(InspectedValue<Value>.self, from: $0) }, row.alarm
      )
    }
    let known: Inspection = inspection.withLock { $0 }
    if known != .impossible {
      let (claim, found): (Int64, InspectedValue<Value>?) = try await send { [store] in
        try await store.claim(key, as: InspectedValue<Value>.self)
      }
      if found != nil { inspection.withLock { $0 = .working } }
      // A store may choose its table by the type, so nil counts only once the store has returned a value in this way.
      if found != nil || known == .working { return (claim, found, nil) }
    }
    let (claim, value): (Int64, Value?) = try await send { [store] in
      try await store.claim(key, as: Value.self)
    }
    return (claim, value.map(InspectedValue.init(unchecked:)), nil)
  }

  private func checkFields<Value>(of found: InspectedValue<Value>, at key: StateKey)
    throws(ConfigurationError)
  {
    guard let lost = found.lostFields else {
      return role.reportKey(
        Notice(
          .fieldsUnchecked, name: key.description,
          cause: "BinaryCoding must be able to encode the value, in at most \(BinaryCoding.depthMax) levels"))
    }
    guard !lost.isEmpty else { return }
    let names: String = lost.sorted().joined(separator: ", ").excerpt
    throw ConfigurationError(
      description:
        "the stored state of \(key.description.debugDescription) has fields that \(Value.self) would erase (\(names.debugDescription)): "
        + "deploy the version that declares them, or conform their type to StoredValue and list them in droppedFields"
    )
  }
}

// Saving and listing.
extension RoleStore {
  /// Saves the content of a key, and returns nil when the store has accepted it.
  func save<Value: Codable>(_ content: StateContent<Value>, at name: String, claim: Int64) async
    -> StateError?
  {
    do {
      let isAccepted: Bool = try await bounded { [self] in
        guard let rows else { return try await store.save(content.value, at: key(name), claim: claim) }
        return try await !rows.run(content.request(claim: claim, for: rows), at: key(name)).isEmpty
      }
      return isAccepted ? nil : .refused
    } catch {
      return StateError(mayHaveCounted: rows?.isRejection(error) != true, cause: "\(error)".excerpt)
    }
  }

  /// Runs a request; a user's store returns no rows.
  package func run(_ request: RowRequest, at name: String) async throws -> [StateRow] {
    guard let rows else { return [] }
    return try await bounded { try await rows.run(request, at: self.key(name)) }
  }
}
