// The loop's thread: it sleeps, runs jobs, steps the client, and sleeps again.

import GrapevineCore
import Synchronization

/// Whether new work must wake the loop with the doorbell.
enum WakeState {
  /// The loop sleeps or is about to: ring.
  static let asleep: UInt8 = 0
  /// The loop works and will look at the queue once more before it sleeps.
  static let awake: UInt8 = 1
  /// As `awake`, and there is something new to look at.
  static let called: UInt8 = 2
}

/// A job for the loop's thread.
struct LoopJob {
  let job: UnownedJob
  /// Whether it belongs to an actor on the loop, and not to a task that prefers the loop.
  let isOfActor: Bool

  init(_ job: UnownedJob, isOfActor: Bool) { (self.job, self.isOfActor) = (job, isOfActor) }
}

/// State that the loop, its thread and its callers share.
final class LoopState: @unchecked Sendable {
  enum Phase { case running, stopping, finishing, ended }

  /// Work that callers add under the lock.
  struct Queue {
    var jobs: [LoopJob] = []
    weak var client: (any EventLoopClient)?
    var phase = Phase.running
    /// Tasks that wait until the descriptors are closed; nil once they are.
    var closeWaiters: [CheckedContinuation<Void, Never>]? = []
  }

  let name: String
  let poller: Poller
  let queue = Mutex(Queue())
  let owner = Atomic<UInt>(0)
  let wakeState = Atomic<UInt8>(WakeState.awake)
  /// Held during each turn, and by a thread that stands in for the loop's.
  let working = Mutex<Void>(())

  init(name: String) throws(TransportError) {
    self.name = name
    poller = try Poller()
  }

  func wake() {
    if wakeState.exchange(WakeState.called, ordering: .acquiringAndReleasing) == WakeState.asleep {
      poller.ring()
    }
  }

  func requestStop() {
    queue.withLock { if $0.phase == .running { $0.phase = .stopping } }
    wake()
  }

  /// Resumes a task once the descriptors are closed.
  func whenClosed(_ waiter: CheckedContinuation<Void, Never>) {
    if queue.withLock({ $0.closeWaiters?.append(waiter) }) == nil { waiter.resume() }
  }

  /// Closes the descriptors, and resumes the tasks that wait for it.
  func close() {
    poller.close()
    for waiter in queue.withLock({ $0.closeWaiters.take() }) ?? [] { waiter.resume() }
  }
}

/// The loop's thread, with the state that only it touches.
final class LoopThread: @unchecked Sendable {
  private let state: LoopState
  private weak var loop: EventLoop?
  @exclusivity(unchecked) private var wait = EventLoopWait()
  @exclusivity(unchecked) private var spare: [LoopJob] = []
  /// Whether the last turn began with a look at the descriptor.
  @exclusivity(unchecked) private var hasLooked = true

  /// Jobs that an emptied array keeps room for. Chosen here: a burst beyond it frees its memory.
  private static let capacityLimit = 4_096

  init(state: LoopState, loop: EventLoop) {
    self.state = state
    self.loop = loop
  }

  func run() {
    state.owner.store(currentThread(), ordering: .relaxed)
    var ready = Poller.Ready()
    while state.working.withLock({ _ in turn(ready) }) { ready = sleep() }
  }

  /// Runs the jobs and steps the client; false when the loop has ended.
  ///
  /// Only in here the thread holds the loop and the client, never while it sleeps.
  private func turn(_ ready: Poller.Ready) -> Bool {
    guard let loop else {
      // The loop was released, so there are no jobs either.
      state.close()
      state.owner.store(0, ordering: .relaxed)
      return false
    }
    var work = Work()
    repeat { take(&work, of: loop) } while work.hasJobs && work.rounds < Self.roundLimit
    guard work.isRunning else {
      loop.finish()
      return false
    }
    guard let client = work.client else {
      wait = EventLoopWait()
      return true
    }
    if ready.readable || ready.writable || work.isNew || wait.deadline <= MonotonicClock.now() {
      let before = wait
      wait = client.step(readable: ready.readable, writable: ready.writable)
      // Also when it stays the same, because another descriptor may be watched by now.
      if wait.isUnusual || before.isUnusual {
        state.poller.setInterest(readable: wait.wantsReadable, writable: wait.wantsWritable)
      }
    }
    return true
  }

  /// The work that a turn found in the queue.
  private struct Work {
    var client: (any EventLoopClient)?
    var isRunning = true
    var hasJobs = false
    /// Whether there were jobs or calls of `wake`.
    var isNew = false
    var rounds = 0
  }

  /// Rounds of jobs in a turn. A task that changes its executor makes a job of each change, which is not worth a step of the
  /// client. Chosen here: several changes for a message, and the client's turn is still soon.
  private static let roundLimit = 16

  /// Empties the queue, and runs its jobs.
  private func take(_ work: inout Work, of loop: EventLoop) {
    // Cleared before the queue is read, so that later work wakes the loop again.
    let wasCalled =
      state.wakeState.exchange(WakeState.awake, ordering: .acquiringAndReleasing) == WakeState.called
    (work.client, work.isRunning) = state.queue.withLock { queue in
      swap(&queue.jobs, &spare)
      return (queue.client, queue.phase == .running)
    }
    work.rounds += 1
    work.hasJobs = !spare.isEmpty
    if wasCalled || work.hasJobs { work.isNew = true }
    guard work.hasJobs else { return }
    loop.runAll(&spare)
    if spare.capacity > Self.capacityLimit { spare = [] }
  }

  /// Waits for the descriptor, the doorbell or the deadline. When there is work already, it looks at the descriptor only
  /// every second time: often the last turn made the work itself, such as a message for a task.
  private func sleep() -> Poller.Ready {
    let maySleep = state.wakeState.compareExchange(
      expected: WakeState.awake, desired: WakeState.asleep, ordering: .acquiringAndReleasing
    ).exchanged
    hasLooked = maySleep || !hasLooked
    guard maySleep else { return hasLooked ? state.poller.wait(nanoseconds: 0) : Poller.Ready() }
    guard wait.deadline != .never else { return state.poller.wait(nanoseconds: nil) }
    return state.poller.wait(nanoseconds: wait.deadline.since(MonotonicClock.now()))
  }
}

extension EventLoop {
  /// Runs the jobs in order and empties the array.
  func runAll(_ jobs: inout [LoopJob]) {
    let serial = asUnownedSerialExecutor()
    let task = asUnownedTaskExecutor()
    for entry in jobs {
      if entry.isOfActor {
        entry.job.runSynchronously(isolatedTo: serial, taskExecutor: task)
      } else {
        entry.job.runSynchronously(on: task)
      }
    }
    jobs.removeAll(keepingCapacity: true)
  }

  /// Runs the jobs that are queued after the stop, until none is left; then the thread ends.
  func finish() {
    state.owner.store(currentThread(), ordering: .relaxed)
    state.close()
    var jobs: [LoopJob] = []
    while true {
      let isEmpty = state.queue.withLock { queue in
        queue.client = nil
        swap(&queue.jobs, &jobs)
        guard jobs.isEmpty else { return false }
        // Before the lock is released: the next thread to finish writes itself here.
        state.owner.store(0, ordering: .relaxed)
        queue.phase = .ended
        return true
      }
      if isEmpty { return }
      runAll(&jobs)
    }
  }
}
