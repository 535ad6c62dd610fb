// The memory of a handler of tuples: for each key, the input of its last command.
//
// A command's start is on the disk before the command runs. So whatever ends the agent, and whatever its store loses, the next run
// knows each key whose command may differ from the map.

import Grapevine
import Synchronization

/// What a handler has applied, and which keys have commands under way. It outlasts a reload.
final class AppliedTuples: Sendable {
  private struct State {
    var values: AppliedFile.Values
    /// The number of each key's commands that are queued or running.
    var pending: [[UInt8]: Int] = [:]
    var failedCount: Int

    init(values: AppliedFile.Values) { (self.values, failedCount) = (values, values.count { $1.hasFailed }) }
  }

  /// The failed keys beyond which the failure for a tuple's end is only logged, since the map does not bound those keys. Chosen
  /// here: some 10 MB.
  private static let failureLimit: Int = 100_000

  private let state: Mutex<State>
  /// Nil without a data directory. Its lock precedes that of `state`, which never waits for the disk.
  private let file: Mutex<AppliedFile?>
  private let ends = BackPressure()

  /// Reads a file, or else writes the given values to it.
  init(_ given: AppliedFile?, adopting values: AppliedFile.Values?) {
    var file: AppliedFile? = given
    if let values { file?.rewrite(values) }
    state = Mutex(State(values: values ?? file?.read() ?? [:]))
    self.file = Mutex(file)
  }

  /// The keys whose last command may have had a value.
  var keys: [[UInt8]] { state.withLock { Array($0.values.keys) + $0.pending.keys } }

  /// The number of keys whose last command has failed.
  var failedCount: Int { state.withLock { $0.failedCount } }

  /// Waits until a key has no command, and fewer than `limit` keys have one.
  ///
  /// - Returns: The input of the key's last command; nil when the task is cancelled.
  nonisolated(nonsending) func waitForTurn(of key: [UInt8], limit: Int) async -> AppliedValue? {
    while case let epoch = ends.epoch, !Task.isCancelled {
      let last: AppliedValue? = state.withLock {
        $0.pending[key] == nil && $0.pending.count < limit ? $0.values[key] ?? AppliedValue() : nil
      }
      if let last { return last }
      await ends.wait(epoch)
    }
    return nil
  }

  func didQueue(_ key: [UInt8]) { state.withLock { $0.pending[key, default: 0] += 1 } }

  /// Ends the turn that `didQueue` has begun.
  func didEnd(_ key: [UInt8]) {
    state.withLock { $0.pending[key] = $0.pending[key].flatMap { $0 > 1 ? $0 - 1 : nil } }
    ends.open()
  }

  /// Records that a command has failed, which leaves its key unapplied.
  func recordFailure(of value: AppliedValue, at key: [UInt8]) {
    let isKept: Bool = value.digest != 0 || failedCount < Self.failureLimit
    record(isKept ? AppliedValue(digest: value.failedDigest, end: value.end) : AppliedValue(), at: key)
  }

  /// Records that a command starts, or with no starts that it has exited. It waits for the disk.
  func record(_ value: AppliedValue, at key: [UInt8]) {
    file.withLock { file in
      let count: Int = state.withLock { state in
        state.failedCount += (value.hasFailed ? 1 : 0) - (state.values[key]?.hasFailed == true ? 1 : 0)
        state.values[key] = value == AppliedValue() ? nil : value
        return state.values.count
      }
      file?.append(value, at: key, count: count) { state.withLock { $0.values } }
    }
  }

  func rename(to name: String) { file.withLock { $0?.move(to: name) } }

  /// Retries a write that has failed.
  func finish() { file.withLock { if $0?.hasFailed == true { $0?.rewrite(state.withLock { $0.values }) } } }
}
