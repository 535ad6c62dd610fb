// The rows of the shipped stores, and the check for stores of users.

import Foundation
import Grapevine
import GrapevineStore
import Synchronization
import TestSupport
import Testing

/// Checks alarms, lists and removals.
func checkRows(of store: any RowStore) async throws {
  let (key, start, time) = (
    StateKey(role: "r", name: "a"), StateKey(role: "r", name: ""), AlarmTime(milliseconds: 1_800_000_000_001)
  )
  func save(_ value: Int?, _ alarm: AlarmTime?, _ claim: Int64) async throws -> Bool {
    try await !store.run(
      StateContent(value, alarm: alarm, initial: 0).request(claim: claim, for: store), at: key
    ).isEmpty
  }
  func due(before end: AlarmTime) async throws -> [AlarmTime?] {
    try await store.run(.listDue(from: AlarmTime(milliseconds: 0), before: end), at: start).map(\.alarm)
  }
  let old = try await store.claimRow(key, first: StateRow.drawClaim()).claim
  #expect(try await store.run(.listEmpty, at: start).map(\.claim) == [old])
  #expect(try await save(1, time, old))
  _ = try await store.run(.remove(claim: old), at: key)
  #expect(try await due(before: time) == [])
  #expect(try await due(before: time + .milliseconds(1)) == [time])
  let row = try await store.claimRow(key, first: StateRow.drawClaim())
  #expect(row.alarm == time && row.value != nil)
  #expect(try await [save(nil, nil, old), save(nil, nil, row.claim)] == [false, true])
  for (claim, left) in [(old, 1), (row.claim, 0)] {
    _ = try await store.run(.remove(claim: claim), at: key)
    #expect(try await store.run(.listEmpty, at: start).count == left)
  }
  let again = try await store.claimRow(key, first: StateRow.drawClaim())
  #expect(again.value == nil && again.alarm == nil)
  let last = AlarmTime(secondsSince1970: .infinity)
  #expect(
    try await [save(2, nil, old), save(2, nil, row.claim), save(2, last, again.claim)] == [
      false, false, true,
    ])
  #expect(try await store.claimRow(key, first: 1).alarm == last)
}

/// Checks a store beside one that claims and saves as 0.5.0 does.
func checkBesideRelease(_ store: any RowStore, _ released: any StateStore) async throws {
  let (key, time) = (StateKey(role: "old", name: "a"), AlarmTime.now)
  #expect(try await released.claim(key, as: Int.self).claim == 1)
  #expect(try await store.claimRow(key, first: StateRow.drawClaim()).claim == 2)
  _ = try await store.run(StateContent(1, alarm: time, initial: 0).request(claim: 2, for: store), at: key)
  #expect(try await released.save(2, at: key, claim: released.claim(key, as: Int.self).claim))
  #expect(try await store.claimRow(key, first: StateRow.drawClaim()).alarm == time)
  _ = try await store.run(StateContent(nil, initial: 0).request(claim: 4, for: store), at: key)
  _ = try await store.run(.remove(claim: 4), at: key)
  #expect(try await released.claim(key, as: Int.self) == (5, nil))
}

/// A store of a user, which keeps instances without encoding them.
final class InstanceStore: StateStore {
  enum Flaw: CaseIterable { case ignoresClaims, foldsCase, repeatsClaims }

  private let rows = Mutex<[StateKey: (claim: Int64, value: (any Sendable)?)]>([:])
  private let flaw: Flaw?

  init(_ flaw: Flaw? = nil) { self.flaw = flaw }

  private func place(_ key: StateKey) -> StateKey {
    flaw == .foldsCase ? StateKey(role: key.role, name: key.name.lowercased()) : key
  }

  func claim<Value: Codable & Sendable>(_ key: StateKey, as type: Value.Type) -> (claim: Int64, value: Value?)
  {
    rows.withLock { rows in
      rows[place(key), default: (0, nil)].claim += flaw == .repeatsClaims ? 0 : 1
      let row = rows[place(key), default: (0, nil)]
      if let value = row.value, !(value is Value) { Issue.record("\(key) is claimed as \(type)") }
      return (row.claim, row.value as? Value)
    }
  }

  func save<Value: Codable & Sendable>(_ value: Value, at key: StateKey, claim: Int64) -> Bool {
    rows.withLock { rows in
      guard rows[place(key)]?.claim == claim || flaw == .ignoresClaims else { return false }
      rows[place(key)]?.value = value
      return true
    }
  }
}

@Suite(.timeLimit(.minutes(5)))
struct RowStoreTests {
  @Test(arguments: [false, true]) func `the stores in memory and in SQLite keep the contract`(isFile: Bool)
    async throws
  {
    let folder = try TemporaryDirectory()
    defer { folder.remove() }
    let store: any RowStore = isFile ? try SQLiteStateStore(path: folder.file("state")) : MemoryStateStore()
    try await store.checkConformance()
    try await checkRows(of: store)
    try await checkBesideRelease(store, store)
  }

  @Test(arguments: InstanceStore.Flaw.allCases) func `the check finds a flawed store`(
    flaw: InstanceStore.Flaw
  ) async throws {
    try await InstanceStore().checkConformance()
    await #expect(throws: ConfigurationError.self) { try await InstanceStore(flaw).checkConformance() }
  }

  @Test(
    .enabled(
      if: FileManager.default.fileExists(atPath: "/usr/bin/sqlite3"), "sqlite3 is missing: make test-tools"))
  func `the manual's backup is whole while a host saves`() async throws {
    let folder = try TemporaryDirectory()
    defer { folder.remove() }
    let (store, key) = (
      try SQLiteStateStore(path: folder.file("state.sqlite")), StateKey(role: "r", name: "a")
    )
    let (large, saves) = (StateKey(role: "r", name: "large"), Log())
    #expect(try await store.save(pattern(10 << 20), at: large, claim: store.claim(large, as: Int.self).claim))
    let claim = try await store.claim(key, as: Int.self).claim
    let host = Task {
      while !Task.isCancelled, try await store.save(saves.entries.count + 1, at: key, claim: claim) {
        saves.add("")
      }
    }
    try #require(await saves.gets("", times: 5))
    let line = try #require(
      Repository.blocks("sh", in: "stored-state.md").first { $0.hasPrefix("sqlite3") })
    let backup = try RunningProgram(
      ["-c", "cd \(folder.path) && \(line)"], program: URL(filePath: "/bin/sh")
    ).finish()
    host.cancel()
    try await host.value
    #expect(backup.code == 0, "\(backup.error)")
    let copy = try SQLiteStateStore(path: folder.file("backup.sqlite"))
    #expect(try await copy.claim(key, as: Int.self).value ?? 0 >= 5)
    #expect(try await copy.claim(large, as: [UInt8].self).value?.count == 10 << 20)
  }
}
