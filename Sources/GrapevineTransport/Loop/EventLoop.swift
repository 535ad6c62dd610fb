// One thread that does everything a node needs: it waits for datagrams and for the one deadline, runs the
// jobs of its actor and of tasks, and steps its client after them.
//
// Because socket, timer and actor share the thread, the state they share needs no locks, and no thread has to be
// woken between receiving a batch and sending the answers. Another thread that has work appends it to a queue and
// rings a doorbell, but only if the loop sleeps (`WakeState`); a busy loop is never interrupted.
//
// The thread holds the loop only while it works and the client only while it steps, both weakly otherwise. So
// a program that drops its last reference leaves no thread, no descriptor and no memory behind.

import GrapevineCore
import Synchronization

/// The client of an event loop: usually a node with its transport.
package protocol EventLoopClient: AnyObject, Sendable {
  /// Does the work that is due, without waiting, and returns the conditions for the next call. Called on the loop's
  /// thread.
  ///
  /// It is called when the watched descriptor became ready, after jobs ran, after `wake()`, and when the
  /// deadline passed. It may be called without any of these, so it must check for itself which work is due.
  ///
  /// - Parameters:
  ///   - readable: The watched descriptor has something to receive or an error to report.
  ///   - writable: The watched descriptor accepts bytes again; only true after `wantsWritable` was asked for.
  func step(readable: Bool, writable: Bool) -> EventLoopWait
}

/// The conditions for a client's next step.
package struct EventLoopWait: Equatable, Sendable {
  /// When to step at the latest, on the clock of `MonotonicClock`; `Instant.never` when nothing is due.
  package var deadline: Instant
  /// Whether to step as soon as the watched descriptor is writable.
  package var wantsWritable: Bool
  /// Whether to step as soon as the watched descriptor is readable; if not, arriving datagrams wait in the system.
  package var wantsReadable: Bool

  /// Creates a wait; by itself it is for a readable descriptor, jobs and `wake()` alone.
  package init(deadline: Instant = .never, wantsWritable: Bool = false, wantsReadable: Bool = true) {
    self.deadline = deadline
    self.wantsWritable = wantsWritable
    self.wantsReadable = wantsReadable
  }

  /// Whether it asks for anything but the usual: reading alone.
  var isUnusual: Bool { wantsWritable || !wantsReadable }
}

/// A thread over epoll or kqueue that drives one client and can be the executor of an actor or a task.
///
/// After `stop`, the loop watches and steps nothing any more, but jobs still run: one at a time and in
/// order, on a thread that lives as long as there are any. So callers of an actor that has stopped its loop
/// never hang.
package final class EventLoop: SerialExecutor, TaskExecutor, @unchecked Sendable {
  let state: LoopState
  /// The jobs of a node's actor are shallow, and only the pages in use occupy memory.
  private static let stackBytes: Int = 256 << 10

  /// Starts the thread.
  ///
  /// - Parameter name: The thread's name for debuggers; the first 15 bytes count.
  /// - Throws: `TransportError.system` when the process may have no more descriptors or threads.
  package init(name: String = "grapevine") throws(TransportError) {
    state = try LoopState(name: name)
    let thread = LoopThread(state: state, loop: self)
    let error = startThread(name: name, stackBytes: Self.stackBytes) { thread.run() }
    guard error == 0 else {
      state.poller.close()
      throw .system(call: "pthread_create", error: error)
    }
  }

  deinit {
    state.requestStop()
  }

  /// Steps the client whenever the descriptor is readable; replaces a descriptor watched before.
  ///
  /// The descriptor must stay open until the loop has stopped or watches another.
  ///
  /// - Throws: `TransportError.system` when the descriptor cannot be watched or the loop has stopped.
  package func watch(_ descriptor: Int32) throws(TransportError) {
    try state.poller.watch(descriptor)
  }

  /// Makes `client` the one that the loop steps, and steps it soon; replaces the one before.
  ///
  /// The loop does not keep the client alive: it is stepped as long as another reference to it exists.
  package func attach(_ client: any EventLoopClient) {
    state.queue.withLock { $0.client = client }
    state.wake()
  }

  /// Schedules a step of the client. From any thread, cheap, and many calls make one step.
  package func wake() { state.wake() }

  /// Does a little of the client's work on the caller's thread, which saves a sleeping loop's wake-up. It never waits for a turn.
  ///
  /// - Parameter body: Runs between two turns, or not at all. The client is stepped unless it returns true.
  package func standIn(_ body: (any EventLoopClient) -> Bool) {
    guard state.wakeState.load(ordering: .relaxed) == WakeState.asleep,
      let client = state.queue.withLock({ $0.client }),
      state.working.withLockIfAvailable({ _ in body(client) }) == true
    else { return state.wake() }
  }

  /// Ends the loop after its current turn and releases its thread and descriptors. From any thread, also
  /// the loop's own; returns at once, and calling it again does nothing.
  package func stop() { state.requestStop() }

  /// Stops the loop, and returns when its descriptors are closed.
  package func stopAndWait() async {
    await withCheckedContinuation { continuation in
      stop()
      state.whenClosed(continuation)
    }
  }

  /// Whether the caller runs on the loop's thread.
  package var isCurrent: Bool { state.owner.load(ordering: .relaxed) == currentThread() }

  // MARK: Executor

  /// Runs the job of an actor on the loop's thread, or after the end of the loop on one of its own; from any thread.
  package func enqueue(_ job: consuming ExecutorJob) { add(LoopJob(UnownedJob(job), isOfActor: true)) }

  /// The same for the job of a task that prefers the loop.
  ///
  /// It belongs to no actor. Run as the actor's, a task would change its executor, and so make another job, after each
  /// call that it waits for.
  @_implements(TaskExecutor,enqueue(_:))
  package func enqueueTask(_ job: consuming ExecutorJob) { add(LoopJob(UnownedJob(job), isOfActor: false)) }

  private func add(_ job: LoopJob) {
    let mustStart = state.queue.withLock { queue in
      queue.jobs.append(job)
      guard queue.phase == .ended else { return false }
      queue.phase = .finishing
      return true
    }
    guard mustStart else { return state.wake() }
    // The loop has ended: later jobs run on a thread of their own.
    let error = startThread(name: state.name, stackBytes: Self.stackBytes) { self.finish() }
    if error != 0 { finish() }
  }

  /// The loop as the executor of an actor, for its `unownedExecutor`; the actor must keep the loop alive.
  package func asUnownedSerialExecutor() -> UnownedSerialExecutor { UnownedSerialExecutor(ordinary: self) }

  /// Traps when the caller is not on the loop's thread.
  package func checkIsolated() {
    precondition(isCurrent, "expected to run on the event loop's thread")
  }

  /// Whether the caller is on the loop's thread.
  package func isIsolatingCurrentContext() -> Bool? { isCurrent }
}
