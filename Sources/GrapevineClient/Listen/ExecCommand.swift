// The command of `grapevine listen --exec`, which must not outlive the listener.

import GrapevineControl
import GrapevineConsole
import GrapevinePlatform
import Synchronization

/// Runs a command for one message at a time, until another thread stops it.
final class ExecCommand: Sendable {
  private struct State {
    var isRunning: Bool = false
    var isStopped: Bool = false
  }

  /// How long the listener waits for a running command when it stops. The agent waits as long for its handlers.
  static let stopLimit: Duration = .seconds(5)

  private let command: String
  private let state: Mutex<State> = Mutex(State())
  private let killer = CommandKiller()

  init(_ command: String) { self.command = command }

  /// Runs the command with a message, unless the listener is stopping.
  ///
  /// - Returns: False if the listener must exit, because it is stopping or its output was closed.
  func run(_ message: ListenedMessage) -> Bool {
    let mayStart: Bool = state.withLock { state in
      state.isRunning = !state.isStopped
      return state.isRunning
    }
    guard mayStart else { return false }
    var isRead: Bool = true
    let end: ShellRun.End = ShellRun(command: command, environment: message.variables).run(
      message.payload, killer: killer, take: { isRead = isRead && Standard.write($0, to: 1) })
    let isStopped: Bool = state.withLock { state in
      state.isRunning = false
      return state.isStopped
    }
    if let fault = end.fault {
      ListenOutput.warn(
        killer.isKilled
          ? "the command of --exec was killed, because it was still running at shutdown"
          : "the command of --exec failed: \(fault)")
    }
    return isRead && !isStopped
  }

  /// Starts no further command. Returns whether one is running.
  func stop() -> Bool {
    state.withLock { state in
      state.isStopped = true
      return state.isRunning
    }
  }

  /// Kills the running command and its child processes.
  func killRunning() { killer.killAll() }
}
