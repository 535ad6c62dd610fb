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
    var listTime: Duration = .zero
  }

  private let state: Mutex<State> = Mutex(State())
  private let session: Mutex<PostgresSession>
  private let numbers: Atomic<Int64> = Atomic(0)

  /// The most requests of a batch, and the bytes at which it ends. Chosen here: a statement then takes tens of milliseconds.
  private static var batchLimit: (count: Int, bytes: Int) { (1_000, 4 << 20) }

  init(_ session: consuming sending PostgresSession) { self.session = Mutex(session) }

  var delayCause: String? { state.withLock { $0.delayCause } }
  var listTime: Duration { state.withLock { $0.listTime } }

  /// Queues a request, and waits for its rows. A cancelled request is not sent again.
  func run(_ request: RowRequest, at key: StateKey) async throws -> [StateRow] {
    let pending = PendingRequest(request, at: key, number: numbers.add(1, ordering: .relaxed).newValue)
    let (rows, serverTime): PendingRequest.Answer = try await withTaskCancellationHandler {
      try await withCheckedThrowingContinuation { caller in
        pending.attach(caller)
        submit(pending)
      }
    } onCancel: {
      pending.fail(CancellationError())
    }
    if serverTime > .zero { state.withLock { $0.listTime += serverTime } }
    return rows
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

  /// Runs batches. The halves of a batch that a row has spoilt take turns with the other requests, until that row is alone.
  private func serve() {
    var suspects: [[PendingRequest]] = []
    while let batch = takeBatch(mayEnd: suspects.isEmpty) {
      if !batch.isEmpty { run(batch, &suspects) }
      let now: ContinuousClock.Instant = .now
      if let index = suspects.firstIndex(where: { $0[0].isDue(at: now) }) {
        let open: [PendingRequest] = suspects.remove(at: index).filter { !$0.isOver }
        if !open.isEmpty { run(open, &suspects) }
      } else if batch.isEmpty {
        // Only postponed requests are left.
        usleep(2_000)
      }
    }
  }

  private func run(_ batch: [PendingRequest], _ suspects: inout [[PendingRequest]]) {
    let fault: PostgresFault? = session.withLock { $0.run(batch) }
    let open: [PendingRequest] = batch.filter { !$0.isOver }
    if fault?.concernsRows != true {
      state.withLock { $0.requests.insert(contentsOf: open, at: 0) }
    } else if open.count > 1 {
      suspects.insert(
        contentsOf: [Array(open[..<(open.count / 2)]), Array(open[(open.count / 2)...])], at: 0)
    } else if !open.isEmpty {
      suspects.append(open)
    }
    state.withLock {
      if fault != nil || $0.requests.isEmpty && suspects.isEmpty { $0.delayCause = fault?.text }
    }
  }

  /// Removes the oldest request that is due, and the requests of its kind for other keys; nil when the thread is to end.
  private func takeBatch(mayEnd: Bool) -> [PendingRequest]? {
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
      state.hasThread = !mayEnd || !batch.isEmpty || !state.requests.isEmpty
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
