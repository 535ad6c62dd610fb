// Tests a store against the contract of `StateStore`.

import GrapevineCore

extension StateStore {
  /// Tests this store: the order of claims, refused saves, exact keys and values, and calls that overlap.
  ///
  /// Run it on a database for tests: it leaves about twenty rows, in roles that begin with `checks/`. It cannot see whether a commit is
  /// durable, or whether a driver repeats statements.
  ///
  /// - Throws: `ConfigurationError` that names the broken rule; the store's errors.
  public func checkConformance() async throws {
    let check = ConformanceCheck(store: self)
    try await check.checkClaims()
    try await check.checkKeys()
    try await check.checkOverlap()
  }
}

private struct ConformanceCheck {
  private struct Sample: Codable, Equatable {
    var text: String = "'\"\\\n\u{1f347}"
    var numbers: [Int64] = [.min, .max]
    var fraction: Double = 0.1
    var absent: Int?
  }

  let store: any StateStore
  private let role: String = "checks/\(UInt64.random(in: 0...UInt64.max))"

  private func require(_ holds: Bool, _ rule: String) throws(ConfigurationError) {
    guard holds else { throw ConfigurationError(description: "the store breaks its contract: \(rule)") }
  }

  private func claim<Value: Codable & Sendable>(_ key: StateKey, as type: Value.Type) async throws -> (
    claim: Int64, value: Value?
  ) {
    try await withStoreTimeout(RoleRules().storeTimeout) { try await store.claim(key, as: type) }
  }

  private func save(_ value: some Codable & Sendable, at key: StateKey, claim: Int64) async throws -> Bool {
    try await withStoreTimeout(RoleRules().storeTimeout) {
      try await store.save(value, at: key, claim: claim)
    }
  }

  func checkClaims() async throws {
    let key = StateKey(role: role, name: "claims")
    let (first, none): (Int64, Sample?) = try await claim(key, as: Sample.self)
    try require(none == nil, "the first claim of a key must return no value")
    let second: Int64 = try await claim(key, as: Sample.self).claim
    try require(second != first, "each claim must return a new number, also before the first save")
    for value in [Sample(absent: 1), Sample(), Sample()] {
      try await require(
        save(value, at: key, claim: second),
        "each save with the latest claim must return true, also of an equal value")
    }
    try await require(
      !save(Sample(absent: 2), at: key, claim: first), "a save with an earlier claim must return false")
    try await require(
      claim(key, as: Sample.self).value == Sample(),
      "a claim must return exactly the value of the last accepted save")
  }

  func checkKeys() async throws {
    let long = String(repeating: "k", count: 1_023)
    let names: [String] = [
      "a", "A", "a ", "a\0b", "", "\u{e9}", "e\u{301}", "e", "'; --", "%", "\\", "b/c", long + "1",
      long + "2",
    ]
    var stored: [StateKey] = []
    for key in names.map({ StateKey(role: role, name: $0) })
      + ["a", "c"].map({ StateKey(role: role + "/b", name: $0) })
    {
      // A store may refuse a key.
      guard let found = try? await claim(key, as: Int.self) else { continue }
      let rule: String =
        "the key \(key.name.prefix(16).debugDescription) must be stored byte by byte beside its role, or be refused"
      try require(found.value == nil, rule)
      try await require(save(stored.count, at: key, claim: found.claim), rule)
      stored.append(key)
    }
    for (index, key) in stored.enumerated() {
      try await require(claim(key, as: Int.self).value == index, "a save must change no other key")
    }
  }

  /// Lets several tasks add to one counter, as instances do that overlap.
  func checkOverlap() async throws {
    let key = StateKey(role: role, name: "overlap")
    var (claims, accepted): ([Int64], Int) = ([], 0)
    for _ in 0..<10 {
      try await withThrowingTaskGroup(of: (claim: Int64, isAccepted: Bool).self) { group in
        for _ in 0..<8 {
          group.addTask {
            await Task.pause(for: .microseconds(Int.random(in: 0...5_000)))
            let found: (claim: Int64, value: Int?) = try await claim(key, as: Int.self)
            return (found.claim, try await save((found.value ?? 0) + 1, at: key, claim: found.claim))
          }
        }
        for try await attempt in group {
          claims.append(attempt.claim)
          if attempt.isAccepted { accepted += 1 }
        }
      }
    }
    try require(Set(claims).count == claims.count, "claims that overlap must return different numbers")
    try await require(
      claim(key, as: Int.self).value == accepted, "a claim and a save must each be one atomic step")
  }
}
