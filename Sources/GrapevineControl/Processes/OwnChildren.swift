// Child processes that have an owner, and orphans that have none.

import GrapevinePlatform
import Synchronization

/// The processes that this one has started and will wait for.
package enum OwnChildren {
  private static let processes = Mutex<Set<pid_t>>([])

  /// Starts a process; `start` returns an error number and its id.
  package static func start(_ start: () -> (error: Int32, pid: pid_t)) -> (error: Int32, pid: pid_t) {
    // Under the lock: a short-lived one must not pass for an orphan.
    processes.withLock { processes in
      let started = start()
      if started.error == 0 { processes.insert(started.pid) }
      return started
    }
  }

  /// Notes that a process was waited for.
  package static func didEnd(_ process: pid_t) {
    processes.withLock { _ = $0.remove(process) }
  }

  /// Reaps all other children, so that they do not remain zombies.
  ///
  /// The system reports one dead child at a time, and a child of our own stays until its owner has waited for
  /// it.
  package static func reapOrphans() {
    #if os(Linux)
      // Bounded, since an owner may be blocked.
      for _ in 0..<Self.patience {
        var details = siginfo_t()
        guard waitid(P_ALL, 0, &details, WEXITED | WNOHANG | WNOWAIT) == 0, details.process > 0 else {
          return
        }
        let dead = details.process
        let isOwn = processes.withLock { processes in
          guard !processes.contains(dead) else { return true }
          var status: Int32 = 0
          waitpid(dead, &status, WNOHANG)
          return false
        }
        if isOwn { _ = poll(nil, 0, pause) }
      }
    #endif
  }

  /// Milliseconds for an owner to reap its child. Chosen here: owners poll nearly as often.
  private static let pause: Int32 = 20
  /// The most dead children handled for one signal. Chosen here; the next signal handles the rest.
  private static let patience = 100
}

#if os(Linux)
  extension siginfo_t {
    /// The process that it is about: `si_pid`.
    package var process: pid_t {
      #if canImport(Glibc)
        _sifields._kill.si_pid
      #else
        __si_fields.__si_common.__first.__piduid.si_pid
      #endif
    }
  }
#endif
