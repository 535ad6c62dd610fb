// `grapevine tuples hold`: a tuple that lasts as long as a command.
//
// This process becomes the command, so its id, signals, terminal and exit code are the command's. A detached copy keeps the
// connection to the agent, and ends with that process.

import CGrapevineProcess
import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevinePlatform

/// Writes a tuple, and runs a command.
enum HoldCall {
  /// Returns only when the command could not be started.
  static func run(_ call: TuplesCall) -> Int32 {
    // A mistyped command must not replace the tuple of a running one.
    if let name = call.command.first, let error = obstacle(to: name) { return refuse(name, error) }
    let fatal: [Int32] = Signals.ofWriting.filter { !Signals.isIgnored($0) }
    Signals.ignoreThoseOfWriting()
    do throws(ControlFailure) {
      try call.readiness.wait(for: call.agent)
      if let check = call.check { try CheckedHold.run(call, check) }
      var holder = TupleHolder(call, try call.value())
      try holder.acquire()
      let (process, end): (pid_t, Int32) = (getpid(), gv_open_own_process())
      let result: Int32 = gv_fork_detached()
      guard result >= 0 else {
        throw ControlFailure("cannot start the process that holds the tuple", error: -result)
      }
      if result == 0 { keep(&holder, while: process, end: end) }
    } catch {
      TupleHolder.log("\(error)")
      return ExitCode.failure
    }
    for number in fatal { signal(number, SIG_DFL) }
    return execute(call.command)
  }

  /// Returns why a command cannot be run; nil if the search of execvp(3) finds it, or uses the system's default path.
  private static func obstacle(to name: String) -> Int32? {
    let variable: String? = getenv("PATH").map {
      RawText.text(Array(UnsafeRawBufferPointer(start: $0, count: strlen($0))))
    }
    guard let search = name.contains("/") ? "" : variable else { return nil }
    var error: Int32 = ENOENT
    guard !name.isEmpty else { return error }
    for folder in search.split(separator: ":", omittingEmptySubsequences: false) {
      let path: String = folder.isEmpty ? name : "\(folder)/\(name)"
      let found: Int32 = RawText.withCString(path) { file in
        var status = stat()
        guard stat(file, &status) == 0, access(file, X_OK) == 0 else { return errno }
        return status.st_mode & S_IFMT == S_IFREG ? 0 : EACCES
      }
      if found == 0 { return nil }
      if found == EACCES || name.contains("/") { error = found }
    }
    return error
  }

  /// Replaces this process by a command.
  private static func execute(_ command: [String]) -> Int32 {
    let words: [UnsafeMutablePointer<CChar>?] = command.map { RawText.withCString($0) { strdup($0) } } + [nil]
    let error: Int32 = RawText.withCString(command[0]) { execvp($0, words) == 0 ? 0 : errno }
    return refuse(command[0], error)
  }

  /// Reports a command that cannot be run. The exit codes are those of POSIX's `env`.
  private static func refuse(_ name: String, _ error: Int32) -> Int32 {
    TupleHolder.log("\(ControlFailure("\(quoted(name)) cannot be run", error: error))")
    return error == ENOENT ? 127 : 126
  }

  /// Holds the tuple until a process has ended.
  ///
  /// - Parameter end: Becomes readable then; -1 where the process must be polled.
  private static func keep(_ holder: inout TupleHolder, while process: pid_t, end: Int32) -> Never {
    // A service manager signals all of its processes, and the command may continue.
    for number in [SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2] { signal(number, SIG_IGN) }
    let nothing: Int32 = open("/dev/null", O_RDWR)
    for descriptor: Int32 in [0, 1] { dup2(nothing, descriptor) }
    while holder.maintain(), !holder.wait(for: end), end >= 0 || kill(process, 0) == 0 || errno != ESRCH {}
    _exit(0)
  }
}
