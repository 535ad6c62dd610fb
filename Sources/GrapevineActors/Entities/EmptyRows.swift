// Removes the rows of unknown and deleted keys whose instances could not do that, as after a crash.

import Grapevine

/// The sweeps of one host. Each host removes the rows of its own keys, unless an instance needs the claim.
struct EmptyRows {
  let store: RoleStore
  let host: EntityHost

  /// The time between two sweeps. Chosen here: an empty row harms nobody meanwhile.
  private static var pause: Duration { .seconds(60) }

  func run() async {
    // The next sweep repeats a sweep that has failed, and `StoreWatch` hears of the failure.
    while await Task.pause(for: Self.pause), !store.role.hasEnded { try? await sweep() }
  }

  func sweep() async throws {
    var pages = RowPages(of: store)
    while let rows = try await pages.next() {
      try await withThrowingDiscardingTaskGroup { group in
        // An instance that starts after this look has a later claim.
        for row in rows where store.role.isOwner(of: row.name) && !host.hasInstance(of: row.name) {
          group.addTask { _ = try await store.run(.remove(claim: row.claim), at: row.name) }
        }
      }
    }
  }
}
