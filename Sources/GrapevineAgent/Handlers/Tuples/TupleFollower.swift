// Runs the command of `--on tuple:` for each key whose tuple differs from the input of its last command.
//
// No change waits in a queue that could drop it: the follower reads the map at the pace of its commands.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Compares the map with a handler's memory, until its task is cancelled.
struct TupleFollower: Sendable {
  let node: GossipNode
  let scope: TupleScope
  let handler: Handler
  let applied: AppliedTuples
  let limits: HandlerLimits

  /// The time after which a follower that has not caught up skips the states that are over. Chosen here: quick commands see every
  /// state of a burst.
  private static let lagLimit: Nanoseconds = 1_000_000_000

  /// - Parameter readiness: Finishes when the agent is ready.
  func run(_ readiness: BackPressure) async {
    await withDiscardingTaskGroup { group in
      if !readiness.isFinished { group.addTask { while await follow(isReady: false) {} } }
      await readiness.wait(0)
      group.cancelAll()
    }
    while await follow(isReady: true) {}
  }

  /// Walks through the map and its changes, and returns whether the walk has fallen behind and must start again.
  ///
  /// - Parameter isReady: Whether the map is whole. Until then only changes count: the store may lag behind the commands.
  private func follow(isReady: Bool) async -> Bool {
    var pieces = TuplePieces(of: node, scope, .tuples(renewals: false))
    var behindAt: Instant = MonotonicClock.now() + Self.lagLimit
    while !Task.isCancelled {
      // A few tuples, so that a slow command gets recent values.
      let piece: TuplePieces.Piece = await pieces.next(bytes: 1_024)
      guard !piece.isOverrun else { return true }
      for step in piece.steps {
        switch step {
        case .present(let record):
          if isReady { await apply(record.tuple, at: record.tuple.key, as: .published, behindAt: behindAt) }
        case .upToDate: if isReady { await applyEnds(behindAt: behindAt) }
        case .changed(let kind, let record):
          let tuple: Tuple? = kind == .published ? record.tuple : nil
          await apply(tuple, at: record.tuple.key, as: kind, behindAt: behindAt, repairs: false)
        }
      }
      // It runs on the node's thread.
      await Task.yield()
      guard piece.isLevel, piece.steps.isEmpty else { continue }
      guard await pieces.awaitChange() else { break }
      behindAt = MonotonicClock.now() + Self.lagLimit
    }
    return false
  }

  /// Runs the command for the tuples that have ended unseen.
  private func applyEnds(behindAt: Instant) async {
    for key in applied.keys where !Task.isCancelled {
      if await node.tuples.tuple(TupleKey(key)) == nil {
        await apply(nil, at: key, as: nil, behindAt: behindAt)
      }
      await Task.yield()
    }
  }

  /// Waits for a command that has outlived an earlier run, and returns false when the task is cancelled.
  private func waitForExit(of process: pid_t) async -> Bool {
    // A command leads a process group. Another program may have that number by now, so the wait ends, and nothing is killed.
    let end: Instant = MonotonicClock.now() + limits.time
    while Self.isRunning(process), MonotonicClock.now() < end {
      guard await Task.pause(for: .milliseconds(50)) else { return false }
    }
    return true
  }

  /// Whether the leader of a process group runs, and is no zombie.
  static func isRunning(_ process: pid_t) -> Bool {
    guard process > 0, process != getpid(), getpgid(process) == process, kill(process, 0) == 0 else {
      return false
    }
    return !ChildProcess.isZombie(process)
  }

  /// - Parameters:
  ///   - behindAt: From when the key's present state takes the place of the given one.
  ///   - repairs: Whether a command that has failed for this state runs again.
  private func apply(
    _ given: Tuple?, at key: [UInt8], as change: TupleChangeKind?, behindAt: Instant, repairs: Bool = true
  ) async {
    guard let last = await applied.waitForTurn(of: key, limit: limits.count),
      await waitForExit(of: last.process)
    else { return }
    let tuple: Tuple? = MonotonicClock.now() < behindAt ? given : await node.presentTuple(TupleKey(key))
    // The change that has ended the tuple follows in the walk, and names the cause.
    guard tuple != nil || given == nil else { return }
    let kind: TupleChangeKind? = tuple == nil ? change : .published
    var value: AppliedValue =
      tuple.map { AppliedValue($0, for: handler.option, run: node.identity.value) }
      ?? AppliedValue(end: kind ?? last.end)
    let hasFailed: Bool = last.digest == value.failedDigest
    guard last.digest != value.digest || last.starts > 0, repairs || !hasFailed else { return }
    if last.digest == value.digest { value.starts = last.starts }
    guard value.starts < CommandSpool.startLimit else { return handler.reportInterrupted() }
    var variables = EventVariables(event: "tuple")
    (variables.key, variables.change, variables.isRepeated) = (
      RawText.text(key), "\(kind ?? last.end)", value.starts > 0 || hasFailed
    )
    handler.queue(HandlerEvent(variables: variables, input: .copied(tuple?.value ?? []), value: value))
  }
}

extension AppliedValue {
  /// - Parameter run: The agent's run. An ephemeral tuple is new in each run.
  init(_ tuple: Tuple, for option: HandlerOption, run: UInt64) {
    self.init(
      digest: tuple.value.withUnsafeBytes(option.digest) ^ (tuple.isEphemeral ? run & ~1 : 0),
      end: tuple.isEphemeral ? .departed : tuple.expiresAt == nil ? .removed : .expired)
  }
}

extension HandlerOption {
  /// Returns an odd hash of a value. An edited command has other hashes, and so runs for all tuples.
  fileprivate func digest(of value: UnsafeRawBufferPointer) -> UInt64 {
    (TopicFilter.hash(value) ^ AppliedValue.hash(command.utf8)) << 1 | 1
  }
}

extension HandlerEvent {
  /// The key of an event of a tuple.
  var key: [UInt8] { RawText.bytes(of: variables.key ?? "") }

  /// Returns what its command applies. The spool of 0.6.0 has such events without a `value`.
  func applied(by option: HandlerOption) -> AppliedValue {
    value ?? AppliedValue(digest: variables.change == "published" ? input.withUnsafeBytes(option.digest) : 0)
  }
}
