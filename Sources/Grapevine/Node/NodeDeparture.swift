// The end of a node: it leaves when the program asks for that, releases the node, or exits.
//
// `broadcast` and `publish` return once a write is queued, so a node that just stopped would lose writes that it had confirmed.

import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Hands over a node's messages and tuples, saves its files and frees its thread. It can outlive its `GossipNode`.
actor NodeDeparture {
  private enum Stage: UInt8, AtomicRepresentable { case running, hasLeft, hasLogged }

  private let client: NodeClient
  private let loop: EventLoop
  private let seat: UnixSeat?
  /// How long an exiting process waits for the node.
  private let exitTimeout: Duration
  private let stage: Atomic<Stage> = Atomic(.running)
  private var task: Task<Void, Never>?

  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  init(of client: NodeClient, on loop: EventLoop, seat: UnixSeat?) {
    (self.client, self.loop, self.seat) = (client, loop, seat)
    let core: Configuration = client.driver.node.configuration
    // Leaving has its own timeouts, so this one only matters if the node's thread or its disk hangs.
    exitTimeout = core.leaveLimit + (core.tuples?.handoverTimeout ?? .zero) + .seconds(5)
  }

  deinit { Self.living.withLock { $0[ObjectIdentifier(self)] = nil } }

  /// Returns when the node has left. Later calls wait for the first.
  func leave() async {
    if task == nil { task = Task(executorPreference: loop) { await self.finish() } }
    await task?.value
  }

  /// Leaves in the background if the node is a member. Any other node stops at once, so that its port is free again.
  nonisolated func didReleaseNode() {
    guard client.readiness.isMember else {
      loop.stop()
      return client.finish()
    }
    Task(executorPreference: loop) { await self.abandon() }
  }

  /// Leaves without the program's help, which may no longer run. Entities and jobs stop as they would in a crash.
  private func abandon() async {
    client.roles.didCrash()
    client.roles.finish()
    await leave()
  }

  private func finish() async {
    client.logLastTuples()
    await withCheckedContinuation { client.leave($0) }
    if let keeper = client.driver.keeper, !client.hasCrashed {
      await client.waitForReaders()
      if let messages = client.driver.lastMessages() {
        await keeper.finish(client.driver.lastSnapshot(), messages)
      }
    }
    await client.driver.tupleKeeper?.writer.finish()
    if !client.hasCrashed { client.driver.saveLog() }
    client.driver.keeper?.place.close()
    await loop.stopAndWait()
    client.closeTransport()
    seat?.release()
    client.logDiskFailures()
    stage.store(.hasLeft, ordering: .releasing)
    await client.log?.finish()
    stage.store(.hasLogged, ordering: .releasing)
  }
}

// Leaving when the process exits.
extension NodeDeparture {
  private struct Entry {
    weak var departure: NodeDeparture?
    /// A child of `fork` inherits the entries, but not the nodes' threads.
    let process: pid_t = getpid()
  }

  private static let living: Mutex<[ObjectIdentifier: Entry]> = {
    atexit { NodeDeparture.leaveAll() }
    return Mutex([:])
  }()

  /// Makes the node leave when the program returns from `main` or calls `exit`.
  nonisolated func leaveAtExit() {
    Self.living.withLock { $0[ObjectIdentifier(self)] = Entry(departure: self) }
  }

  /// Makes all nodes leave at once, and blocks until they have left.
  private static func leaveAll() {
    let entries: [Entry] = living.withLock { Array($0.values) }.filter { $0.process == getpid() }
    // A node cannot run while its own thread calls `exit`.
    let nodes: [NodeDeparture] = entries.compactMap(\.departure).filter {
      !$0.loop.isCurrent && $0.stage.load(ordering: .acquiring) != .hasLogged
    }
    for node in nodes { Task(executorPreference: node.loop) { await node.abandon() } }
    wait(for: nodes, toReach: .hasLeft, timeout: nodes.map(\.exitTimeout).max() ?? .zero)
    // The logger itself may have called `exit`.
    wait(for: nodes, toReach: .hasLogged, timeout: .seconds(1))
  }

  private static func wait(for nodes: [NodeDeparture], toReach goal: Stage, timeout: Duration) {
    let end: Instant = MonotonicClock.now() + timeout.asNanoseconds
    for node in nodes {
      while node.stage.load(ordering: .acquiring).rawValue < goal.rawValue, MonotonicClock.now() < end {
        usleep(500)
      }
    }
  }
}
