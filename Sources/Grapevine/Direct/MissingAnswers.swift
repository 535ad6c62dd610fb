// The members from which a request gets no reply.

import GrapevineCore
import Synchronization

/// Records who did not reply to one request. The node's thread writes; any thread reads.
final class MissingAnswers: Sendable {
  private let state: Mutex<(members: Set<StableID>, failures: [StableID: String])> = Mutex(([], [:]))

  var members: [StableID] { state.withLock { $0.members.sorted() } }
  var failures: [StableID: String] { state.withLock { $0.failures } }

  /// Records a member that the request no longer waits for, with the reason if its handler has failed.
  func add(_ member: StableID, failure: String? = nil) {
    state.withLock { state in
      state.members.insert(member)
      if let failure { state.failures[member] = failure }
    }
  }

  /// Removes a member that has replied after all.
  func remove(_ member: StableID) {
    state.withLock { state in
      state.members.remove(member)
      state.failures[member] = nil
    }
  }
}
