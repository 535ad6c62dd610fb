// Tells stores apart, with their two functions alone: the first host of a role saves a random text, and the others read it.

import GrapevineCore

extension StateStore {
  /// The attempts to save the text, which hosts that start together take from each other. Chosen here: the pauses between
  /// them then add up to several seconds.
  private static var identityAttempts: Int { 24 }

  /// Returns the number that all hosts of a role read from this store, and none from another.
  ///
  /// - Throws: The store's errors; `ConfigurationError` when it does not keep the promise of `save`.
  package func identity(for role: String, within limit: Duration) async throws -> UInt64 {
    let key: StateKey = StateKey(role: "stores", name: role)
    for attempt in 1...Self.identityAttempts {
      if let text = try await withStoreTimeout(limit, { try await identity(at: key) }) {
        return KeyPlacement.hash(text)
      }
      try await Task.sleep(for: .milliseconds(Int.random(in: 1...20 * attempt)))
    }
    throw ConfigurationError(
      description:
        "the store refuses every save: its `save` must return true for the number of the latest claim")
  }

  /// Reads or saves the text; nil when another host has claimed the key meanwhile.
  private func identity(at key: StateKey) async throws -> String? {
    let (claim, saved): (Int64, String?) = try await claim(key, as: String.self)
    let text: String = saved ?? MemberID(UInt64.random(in: 1...UInt64.max)).description
    guard try await !save(text, at: key, claim: claim &- 1) else {
      throw ConfigurationError(
        description:
          "the store has accepted a save with an outdated claim, so it could lose updates: its `save` must compare the claim"
      )
    }
    guard saved == nil else { return saved }
    return try await save(text, at: key, claim: claim) ? text : nil
  }
}
