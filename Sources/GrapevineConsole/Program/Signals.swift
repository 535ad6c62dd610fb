// The signals that ask a program to exit. They have no handlers: every thread blocks them, and one waits or
// polls for them.

import GrapevinePlatform

/// SIGINT, SIGTERM, and SIGHUP unless the program was started with that ignored, as by `nohup`.
package enum Signals {
  /// Blocks them in this thread and in those it starts from now on; call it before starting any.
  ///
  /// SIGUSR1 and SIGUSR2 are blocked too. They ask most programs for nothing, and would end them.
  ///
  /// - Parameter more: Others to block as well.
  package static func block(_ more: [Int32] = []) {
    var set = set(requests + [SIGUSR1, SIGUSR2] + timer + more)
    pthread_sigmask(SIG_BLOCK, &set, nil)
  }

  /// Signals that end a process that writes, unless it ignores them: then `write` fails with EPIPE where the reader is
  /// gone, and with EFBIG at the process's limit for files (setrlimit(2), RLIMIT_FSIZE).
  package static let ofWriting = [SIGPIPE, SIGXFSZ]

  /// Makes `write` return errors instead of ending the process.
  package static func ignoreThoseOfWriting() { for number in ofWriting { signal(number, SIG_IGN) } }

  /// Waits for the next of them and returns its number.
  package static func wait() -> Int32 {
    var set = set(requests)
    var number: Int32 = 0
    while sigwait(&set, &number) != 0 {}
    return number
  }

  /// Waits for the next of them; returns nil on timeout.
  package static func wait(limit: Duration) -> Int32? { wait(for: requests, limit) }

  /// Waits for a second signal while the program exits; returns nil on timeout.
  ///
  /// SIGHUP does not count: a terminal that closes may send it twice, itself and by the shell.
  package static func waitForSecond(limit: Duration) -> Int32? {
    let begin = ContinuousClock.now
    while let number = wait(for: [SIGINT, SIGTERM], limit) {
      if .now - begin > echo { return number }
    }
    return nil
  }

  /// The time within which a repeated signal counts as the same one. Chosen here: `timeout` sends each twice
  /// at once, to the program and to its process group (coreutils, timeout.c), and pressing a key twice is
  /// slower.
  private static var echo: Duration { .milliseconds(80) }

  private static func wait(for numbers: [Int32], _ limit: Duration) -> Int32? {
    var set = set(numbers + timer)
    #if os(Linux) && !GRAPEVINE_PORTABLE
      var time = timespec(tv_sec: Int(limit.components.seconds), tv_nsec: 0)
      while true {
        let number = sigtimedwait(&set, nil, &time)
        if number > 0 { return number }
        if errno != EINTR { return nil }
      }
    #else
      let (seconds, begin) = (max(1, limit.components.seconds), ContinuousClock.now)
      var number: Int32 = 0
      alarm(UInt32(clamping: seconds))
      defer { alarm(0) }
      // An earlier wait may have left its alarm pending.
      while sigwait(&set, &number) != 0 || number == SIGALRM && .now - begin < .seconds(seconds) / 2 {}
      return number == SIGALRM ? nil : number
    #endif
  }

  /// The signal that ends a wait where there is no sigtimedwait(2), as on Darwin.
  #if os(Linux) && !GRAPEVINE_PORTABLE
    private static let timer: [Int32] = []
  #else
    private static let timer: [Int32] = [SIGALRM]
  #endif

  /// Returns the pending signal; nil when there is none.
  package static func pending() -> Int32? {
    var set = sigset_t()
    guard sigpending(&set) == 0 else { return nil }
    return requests.first { sigismember(&set, $0) == 1 }
  }

  private static let requests = [SIGINT, SIGTERM] + (isIgnored(SIGHUP) ? [] : [SIGHUP])

  /// Whether the process was started with a signal ignored.
  package static func isIgnored(_ number: Int32) -> Bool {
    var action = sigaction()
    guard sigaction(number, nil, &action) == 0 else { return false }
    #if canImport(Glibc)
      let handler = action.__sigaction_handler.sa_handler
    #elseif canImport(Musl)
      let handler = action.__sa_handler.sa_handler
    #else
      let handler = action.__sigaction_u.__sa_handler
    #endif
    return unsafeBitCast(handler, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
  }

  /// Returns a set of these signals.
  package static func set(_ numbers: [Int32]) -> sigset_t {
    var set = sigset_t()
    sigemptyset(&set)
    for number in numbers { sigaddset(&set, number) }
    return set
  }
}
