// The signals of an agent, and their meaning.

import GrapevineControl
import GrapevineConsole
import GrapevinePlatform

/// Waits for signals on the main thread.
struct AgentSignals {
  /// The request that a signal stands for.
  enum Request: Equatable {
    /// Leave the cluster and exit.
    case leave
    /// Reload the files.
    case reload
    /// Write the counters to the log.
    case count
    /// Send a heartbeat: no signal was received within the interval.
    case pulse
  }

  private static let numbers = [SIGINT, SIGTERM, SIGHUP, SIGUSR1]

  /// Whether the agent started on a terminal that may close. With `nohup` it outlives the terminal.
  private let endsWithTerminal = JobControl.hasTerminal && !Signals.isIgnored(SIGHUP)
  /// Whether the agent is a container's first process, which inherits all orphans there and must reap them.
  private let reapsOrphans = getpid() == 1

  /// The timeout of a wait for a signal; nil for none.
  private let pulse: Duration?

  /// Blocks the signals in this thread and in those it starts from now on; call it before starting any.
  init(pulse: Duration? = nil) {
    self.pulse = pulse
    // If it is ignored, the system discards the exit status of children (waitpid(2)).
    signal(SIGCHLD, SIG_DFL)
    Signals.block(Self.numbers + JobControl.stops + (reapsOrphans ? [SIGCHLD] : []))
  }

  /// Waits for the next request.
  func next() -> Request {
    while true {
      let (number, sender) = wait()
      switch number {
      case 0: return .pulse
      case SIGINT, SIGTERM: return .leave
      case SIGHUP: return isFromClosedTerminal(sender) ? .leave : .reload
      case SIGUSR1: return .count
      case SIGCHLD: OwnChildren.reapOrphans()
      default: continue
      }
    }
  }

  /// Whether a SIGHUP means that the terminal was closed: the kernel sends it to the shell, and the shell to
  /// its jobs.
  ///
  /// An agent that outlived its terminal may still be asked to reload by somebody else.
  private func isFromClosedTerminal(_ sender: pid_t?) -> Bool {
    guard endsWithTerminal, !JobControl.hasTerminal else { return false }
    return sender == nil || sender == getsid(0) || sender == getppid()
  }

  /// Returns the next signal, or 0 on timeout, and the process that sent it; nil for the kernel.
  private func wait() -> (number: Int32, sender: pid_t?) {
    var set = Signals.set(Self.numbers + (reapsOrphans ? [SIGCHLD] : []))
    #if os(Linux)
      var details = siginfo_t()
      var time = timespec(pulse ?? .zero)
      let number = pulse == nil ? sigwaitinfo(&set, &details) : sigtimedwait(&set, &details, &time)
      guard number >= 0 || errno != EAGAIN else { return (0, nil) }
      return (number, details.si_code == SI_USER ? details.process : nil)
    #else
      var number: Int32 = 0
      _ = sigwait(&set, &number)
      return (number, nil)
    #endif
  }
}

#if os(Linux)
  extension timespec {
    fileprivate init(_ duration: Duration) {
      let (seconds, attoseconds) = duration.components
      self.init(tv_sec: Int(seconds), tv_nsec: Int(attoseconds / 1_000_000_000))
    }
  }
#endif
