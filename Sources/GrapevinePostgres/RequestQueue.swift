// Gathers the requests that wait into batches, and runs these on a thread.

import Grapevine
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// The requests of one store, the oldest first. Its thread runs only while there are some.
final class RequestQueue: Sendable {
  private struct State {
    var requests: [PendingRequest] = []
    var hasThread: Bool = false
    var delayCause: String?
  }

  private let state: Mutex<State> = Mutex(State())
  private let session: Mutex<PostgresSession>
  private let numbers: Atomic<Int64> = Atomic(0)

  /// The most requests of a batch, and the bytes at which it ends. Chosen here: a statement then takes tens of milliseconds.
  private static var batchLimit: (count: Int, bytes: Int) { (1_000, 4 << 20) }

  init(_ session: consuming sending PostgresSession) { self.session = Mutex(session) }

  var delayCause: String? { state.withLock { $0.delayCause } }

  /// Queues a request, and waits for its rows. A cancelled request is not sent again.
  func run(_ request: RowRequest, at key: StateKey) async throws -> [StateRow] {
    let pending = PendingRequest(request, at: key, number: numbers.add(1, ordering: .relaxed).newValue)
    return try await withTaskCancellationHandler {
      try await withCheckedThrowingContinuation { caller in
        pending.attach(caller)
        submit(pending)
      }
    } onCancel: {
      pending.fail(CancellationError())
    }
  }

  private func submit(_ request: PendingRequest) {
    let hasThread: Bool = state.withLock { state in
      state.requests.append(request)
      if !state.hasThread {
        state.hasThread = startThread(name: "grapevine-pg", stackBytes: 1 << 20) { self.serve() } == 0
      }
      return state.hasThread
    }
    if !hasThread {
      request.fail(
        PostgresStateStore.Failure("the store cannot start its thread: raise the limit of threads"))
    }
  }

  private func serve() {
    while let batch = takeBatch() {
      guard !batch.isEmpty else {
        // Only postponed requests are left.
        usleep(2_000)
        continue
      }
      let cause: String? = session.withLock { $0.run(batch) }
      state.withLock { state in
        state.requests.insert(contentsOf: batch.filter { !$0.isOver }, at: 0)
        if cause != nil || state.requests.isEmpty { state.delayCause = cause }
      }
    }
  }

  /// Removes the oldest request that is due, and the requests of its kind for other keys; nil when the thread is to end.
  private func takeBatch() -> [PendingRequest]? {
    let now: ContinuousClock.Instant = .now
    return state.withLock { state in
      var (batch, keys, bytes): ([PendingRequest], Set<StateKey>, Int) = ([], [], 0)
      state.requests.removeAll { pending in
        guard batch.count < Self.batchLimit.count, bytes < Self.batchLimit.bytes else { return false }
        if pending.isOver { return true }
        guard batch.first?.request.sharesStatement(with: pending.request) ?? true, pending.isDue(at: now),
          keys.insert(pending.key).inserted
        else { return false }
        batch.append(pending)
        bytes += pending.byteCount
        return true
      }
      state.hasThread = !batch.isEmpty || !state.requests.isEmpty
      return state.hasThread ? batch : nil
    }
  }
}

extension RowRequest {
  fileprivate func sharesStatement(with other: RowRequest) -> Bool {
    switch (self, other) {
    case (.claim, .claim), (.save, .save), (.remove, .remove): true
    default: false
    }
  }
}
