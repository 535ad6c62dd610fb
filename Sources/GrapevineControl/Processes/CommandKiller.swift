// Kills a shell command from another thread, for a program that is about to exit.

import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Kills the running command with its child processes, and prevents further ones.
///
/// Commands start under its lock. Otherwise the program could exit just after a start, and leave that command running.
package final class CommandKiller: Sendable {
  private let state: Mutex<(group: pid_t?, isKilled: Bool)> = Mutex((nil, false))

  package init() {}

  /// Whether `killAll()` was called.
  package var isKilled: Bool { state.withLock { $0.isKilled } }

  /// When this returns, every command has received SIGKILL, and no other will start.
  package func killAll() {
    state.withLock { state in
      state.isKilled = true
      if let group = state.group { kill(-group, SIGKILL) }
    }
  }

  /// Calls `start`, which returns the new process group, unless `killAll()` was called.
  func admit(_ start: () throws(SystemFailure) -> pid_t) throws(SystemFailure) {
    try state.withLock { state throws(SystemFailure) in
      if !state.isKilled { state.group = try start() }
    }
  }

  /// Forgets the process group of a command that has ended, because the system may reuse its number.
  func didEnd() { state.withLock { $0.group = nil } }
}
