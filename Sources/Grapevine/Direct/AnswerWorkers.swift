// The workers of `answerQuestions`: when to add one, and which to cancel.

import Synchronization

/// Tracks the question of each worker. While one is idle, nothing else runs.
final class AnswerWorkers: Sendable {
  enum Demand {
    /// All workers are busy, and there is room for another.
    case worker
    /// All are busy, and there is none: their questions are to be checked.
    case check
  }

  private struct Worker {
    let dismissal: AsyncStream<Never>.Continuation
    var question: UInt64?
    var isDismissed: Bool = false
  }

  private struct State {
    var workers: [Int: Worker] = [:]
    var lastNumber: Int = 0
    /// The workers that run or were demanded, and those of them without a question.
    var count: Int = 1
    var idle: Int = 1
    var isChecking: Bool = false
  }

  /// The time between two checks. Chosen here: a small share of the time that askers wait.
  static var checkInterval: Duration { .milliseconds(100) }

  let demands: AsyncStream<Demand>
  private let demand: AsyncStream<Demand>.Continuation
  private let limit: Int
  private let state: Mutex<State> = Mutex(State())

  init(limit: Int) {
    self.limit = limit
    (demands, demand) = AsyncStream.makeStream()
    demand.yield(.worker)
  }

  /// Runs a worker, and cancels it when it is dismissed.
  func run(_ work: @escaping @Sendable (Int) async -> Void) async {
    let (dismissed, dismissal) = AsyncStream<Never>.makeStream()
    let number: Int = state.withLock { state in
      state.lastNumber += 1
      state.workers[state.lastNumber] = Worker(dismissal: dismissal)
      return state.lastNumber
    }
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await work(number) }
      group.addTask { for await _ in dismissed {} }
      await group.next()
      group.cancelAll()
    }
  }

  func begin(_ question: UInt64, by worker: Int) {
    let next: Demand? = state.withLock { state in
      state.workers[worker]?.question = question
      state.idle -= 1
      guard state.idle == 0 else { return nil }
      guard state.count < limit else { return exchange(&state.isChecking, with: true) ? nil : .check }
      (state.count, state.idle) = (state.count + 1, 1)
      return .worker
    }
    if let next { demand.yield(next) }
  }

  /// Records the end of a handler. Returns false when the worker was dismissed; another one replaces it.
  func end(by worker: Int) -> Bool {
    let isDismissed: Bool = state.withLock { state in
      state.idle += 1
      state.workers[worker]?.question = nil
      return state.workers[worker]?.isDismissed == true && state.workers.removeValue(forKey: worker) != nil
    }
    if isDismissed { demand.yield(.worker) }
    return !isDismissed
  }

  /// Dismisses the workers of questions that are not awaited. Returns false, and dismisses none, once a worker is idle.
  func dismiss(unless isAwaited: (UInt64) -> Bool) -> Bool {
    let dismissals: [AsyncStream<Never>.Continuation]? = state.withLock { state in
      state.isChecking = state.idle == 0
      guard state.isChecking else { return nil }
      let abandoned: [Int: Worker] = state.workers.filter { $1.question.map(isAwaited) == false }
      for number in abandoned.keys { state.workers[number]?.isDismissed = true }
      return abandoned.values.map(\.dismissal)
    }
    for dismissal in dismissals ?? [] { dismissal.finish() }
    return dismissals != nil
  }

  /// Ends the demands, since no question follows.
  func finish() { demand.finish() }
}
