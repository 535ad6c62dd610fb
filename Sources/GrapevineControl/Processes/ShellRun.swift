// One run of a shell command: its input, its output and its end.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Runs a shell command and waits for it, on a thread that may block.
package struct ShellRun {
  let command: String
  /// Variables besides those of this process.
  let environment: [String: String]
  /// The command's timeout; nil for none.
  let patience: Nanoseconds?
  /// Bytes of output after which the command is killed.
  let outputLimit: Int
  /// Whether its standard error counts as output; otherwise it shares this process's standard error.
  let joinsErrors: Bool

  package init(
    command: String, environment: [String: String] = [:], patience: Nanoseconds? = nil,
    outputLimit: Int = .max, joinsErrors: Bool = false
  ) {
    self.command = command
    self.environment = environment
    self.patience = patience
    self.outputLimit = outputLimit
    self.joinsErrors = joinsErrors
  }

  /// A shell prefix that restores the limit of open files that this process started with (POSIX, `ulimit`;
  /// dash(1), -S).
  private static var limit: String { OpenFiles.limitForOthers.map { "ulimit -S -n \($0); " } ?? "" }

  /// Reads after the command's end, for output still in the pipe. Limited, since a process that it left in the
  /// background may print for ever.
  private static let lastReads = 32

  /// How a command ended.
  package struct End: Equatable {
    /// The failure, in words; nil for exit code 0.
    package var fault: String?
    package var time: Nanoseconds = 0
    /// Whether a signal from outside has ended it, of those that stop a service.
    package var isSignalled: Bool = false
  }

  /// The most bytes of input that are buffered. Chosen here: the size of a pipe.
  private static let inputPart = 64 << 10
  /// The first and the longest interval, in milliseconds, of polling whether a silent command has exited.
  /// Chosen here.
  private static let pauses: (first: Int32, last: Int32) = (2, 50)

  /// How long a killed command may take to exit before it is reported as still running.
  private static let killTimeout: Nanoseconds = 500_000_000

  /// Runs the command.
  ///
  /// Processes that it left in the background may keep running, but their output is not read.
  ///
  /// - Parameters:
  ///   - input: Its standard input.
  ///   - killer: Lets another thread kill it.
  ///   - take: Receives its output, chunk by chunk.
  ///   - takeErrors: Receives its standard error, chunk by chunk, instead of this process's standard error.
  ///   - didStart: Receives its process.
  ///   - didSurvive: Receives the command if it has failed and cannot be killed. Wait for its exit before you
  ///     run it again, so that hung processes do not pile up.
  package func run(
    _ input: [UInt8], killer: CommandKiller = CommandKiller(), take: ([UInt8]) -> Void,
    takeErrors: (([UInt8]) -> Void)? = nil, didStart: (pid_t) -> Void = { _ in },
    didSurvive: (KilledCommand) -> Void = { _ in }
  ) -> End {
    let start = MonotonicClock.now()
    var started: ChildProcess?
    do throws(SystemFailure) {
      try killer.admit { () throws(SystemFailure) -> pid_t in
        let child: ChildProcess = try ChildProcess.start(
          path: "/bin/sh", arguments: ["-c", Self.limit + command], leadsGroup: true,
          environment: environment, joinsErrors: joinsErrors, pipesErrors: takeErrors != nil)
        started = child
        return child.pid
      }
    } catch {
      let cause: String =
        error.error == ENOENT ? "there is no /bin/sh; use an image that has a shell" : "\(error)"
      return End(fault: "it cannot be started: \(cause)")
    }
    guard let child = started else { return End(fault: "the program is stopping") }
    defer { killer.didEnd() }
    didStart(child.pid)
    let deadline: Instant = patience.map { start + $0 } ?? .never
    // After the killer's signal, too, processes of the command may have survived.
    let reason: String? =
      follow(child, input[...], until: deadline, take, takeErrors)
      ?? (killer.isKilled ? "it was cancelled" : nil)
    let fault: String? =
      reason.map { kill(child, because: $0, didSurvive) } ?? (child.status == 0 ? nil : child.statusText)
    // A shell reports the signal of its own child as an exit code above 128 (POSIX, Shell Command Language, 2.8.2).
    let isSignalled: Bool = [SIGTERM, SIGINT, SIGHUP, SIGKILL].contains {
      child.status == $0 || child.status == (128 + $0) << 8
    }
    return End(
      fault: fault, time: MonotonicClock.now().since(start),
      isSignalled: isSignalled && fault == child.statusText)
  }

  /// Feeds and reads the command until it exits, or until it must be killed. Then it returns the reason.
  private func follow(
    _ child: ChildProcess, _ input: ArraySlice<UInt8>, until end: Instant, _ take: ([UInt8]) -> Void,
    _ takeErrors: (([UInt8]) -> Void)?
  ) -> String? {
    var (input, printed, pause, lastReads) = (input, 0, Self.pauses.first, Self.lastReads)
    while true {
      feed(child, &input)
      // Before reading, so that output from before its end is already in the pipe.
      let hasEnded = child.reap()
      wait(for: child, hasEnded ? 0 : pause)
      let output = child.output >= 0 ? child.readBytes() : []
      printed += output.count
      if !output.isEmpty { take(output) }
      let errors: [UInt8] = child.readErrors()
      if !errors.isEmpty { takeErrors?(errors) }
      pause = output.isEmpty ? min(pause * 2, Self.pauses.last) : Self.pauses.first
      if hasEnded { lastReads -= 1 }
      if hasEnded, output.isEmpty && errors.isEmpty || lastReads == 0 { return nil }
      guard printed <= outputLimit else {
        child.closeOutput()
        return "it printed more than \(outputLimit) bytes"
      }
      guard MonotonicClock.now() < end else {
        return "it timed out after \(Fixed.short(Double(patience ?? 0) / 1e9)) s"
      }
    }
  }

  /// Writes as much input as the command accepts, and closes the input after the last byte.
  private func feed(_ child: ChildProcess, _ input: inout ArraySlice<UInt8>) {
    child.writeOutgoing()
    while child.input >= 0, !child.hasOutgoing {
      guard !input.isEmpty else { return child.closeInput() }
      child.write(Array(input.prefix(Self.inputPart)))
      input = input.dropFirst(Self.inputPart)
    }
  }

  private func wait(for child: ChildProcess, _ milliseconds: Int32) {
    var ends = [
      pollfd(fd: child.output, events: Int16(POLLIN), revents: 0),
      pollfd(fd: child.errors, events: Int16(POLLIN), revents: 0),
      pollfd(fd: child.hasOutgoing ? child.input : -1, events: Int16(POLLOUT), revents: 0),
    ]
    _ = poll(&ends, 3, milliseconds)
  }

  /// Kills a command's process group. Returns the failure, in words.
  private func kill(_ child: ChildProcess, because reason: String, _ didSurvive: (KilledCommand) -> Void)
    -> String
  {
    child.signal(SIGKILL)
    child.closeInput()
    let killed = KilledCommand(child: child)
    if killed.waitForExit(until: MonotonicClock.now() + Self.killTimeout) { return reason }
    didSurvive(killed)
    return "\(reason) and cannot be killed (process group \(child.pid))"
  }
}
