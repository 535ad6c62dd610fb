// Tells stores apart, with their two functions alone: the first host of a role saves a random text, and the others read it.

import GrapevineCore

/// A text that shows whether a store decodes its values. A store for tests may keep the instances instead.
private struct CodingProbe: Codable, Sendable {
  let isDecoded: Bool

  init() { isDecoded = false }
  init(from decoder: any Decoder) { isDecoded = true }
  func encode(to encoder: any Encoder) throws { try "probe".encode(to: encoder) }
}

extension RoleStore {
  /// The attempts to save a text, which hosts that start together take from each other. Chosen here: the pauses between
  /// them then add up to several seconds.
  private static var attempts: Int { 24 }

  private var identityKey: StateKey { StateKey(role: "stores", name: role.name) }

  /// Returns the number that all hosts of the role read from this store, and none from another.
  ///
  /// - Throws: The store's errors; `ConfigurationError` when it does not keep the promise of `save`.
  package func identify() async throws -> UInt64 {
    let text: String = try await contend { try await self.readIdentity() }
    do {
      if rows == nil, try await contend({ try await self.probeCoding() }) { didFindDecoder() }
    } catch  where !(error is StoreTimeout) && !Task.isCancelled {
      // The store of a released program may accept only texts and its own type.
      role.report(
        Notice(.fieldsUnchecked, name: role.name, cause: "the store must accept any Codable type: \(error)"))
    }
    if let fault = rows?.sharingFault { role.report(Notice(.storeUnshared, name: role.name, cause: fault)) }
    return KeyPlacement.hash(text)
  }

  /// Makes one claim, to see whether the store accepts writes.
  func probe() async throws {
    _ = try await bounded { try await self.store.claim(self.identityKey, as: String.self).claim }
  }

  private func contend<Output: Sendable>(_ attempt: @escaping @Sendable () async throws -> Output?)
    async throws -> Output
  {
    for count in 1...Self.attempts {
      if let output = try await bounded(attempt) { return output }
      try await Task.sleep(for: .milliseconds(Int.random(in: 1...20 * count)))
    }
    throw ConfigurationError(
      description:
        "the store refuses every save: its `save` must return true for the number of the latest claim")
  }

  /// Reads or saves the text; nil when another host has claimed the key meanwhile.
  private func readIdentity() async throws -> String? {
    let (claim, saved): (Int64, String?) = try await store.claim(identityKey, as: String.self)
    let text: String = saved ?? MemberID(UInt64.random(in: 1...UInt64.max)).description
    if rows == nil, try await store.save(text, at: identityKey, claim: claim &- 1) {
      throw ConfigurationError(
        description:
          "the store has accepted a save with an outdated claim, so it could lose updates: its `save` must compare the claim"
      )
    }
    guard saved == nil else { return saved }
    return try await store.save(text, at: identityKey, claim: claim) ? text : nil
  }

  /// Returns whether the store decodes its values; nil when another host has claimed the probe meanwhile.
  private func probeCoding() async throws -> Bool? {
    let key = StateKey(role: "stores", name: "coding/" + role.name)
    let (claim, saved): (Int64, CodingProbe?) = try await store.claim(key, as: CodingProbe.self)
    guard saved == nil else { return saved?.isDecoded }
    guard try await store.save(CodingProbe(), at: key, claim: claim) else { return nil }
    return try await store.claim(key, as: CodingProbe.self).value?.isDecoded ?? false
  }
}
