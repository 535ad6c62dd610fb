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
struct HoldCall {
  private let call: TuplesCall
  private let value: [UInt8]
  private let path: String
  /// Nil while the agent is away.
  private var connection: ControlConnection?
  /// The run of the agent that has written the tuple; nil after a write without an answer.
  private var writer: MemberID?

  /// Milliseconds between two attempts to reach the agent. Chosen here: a short part of an agent's restart.
  private static let pause: Int32 = 100
  /// Milliseconds for each answer. Chosen here: a running agent needs far less.
  private static let timeout: Int32 = 10_000

  /// Returns only when the command could not be started.
  static func run(_ call: TuplesCall) -> Int32 {
    // A mistyped command must not replace the tuple of a running one.
    if let error = obstacle(to: call.command[0]) { return refuse(call.command[0], error) }
    let fatal: [Int32] = Signals.ofWriting.filter { !Signals.isIgnored($0) }
    Signals.ignoreThoseOfWriting()
    do throws(ControlFailure) {
      try call.readiness.wait(for: call.agent)
      var hold: HoldCall = HoldCall(
        call: call, value: try call.value(), path: try MembersCommand.path(of: call.agent))
      try hold.connect()
      try hold.write(if: nil)
      let (process, end): (pid_t, Int32) = (getpid(), gv_open_own_process())
      let result: Int32 = gv_fork_detached()
      guard result >= 0 else { throw ControlFailure("no process can hold the tuple", error: -result) }
      if result == 0 { hold.keep(while: process, end: end) }
    } catch {
      complain("\(error)")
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
    complain("\(ControlFailure("\(quoted(name)) cannot be run", error: error))")
    return error == ENOENT ? 127 : 126
  }

  private static func complain(_ text: String) { Standard.error("grapevine tuples hold: \(text)\n") }

  /// Holds the tuple until a process has ended.
  ///
  /// - Parameter end: Becomes readable then; -1 where the process must be polled.
  private mutating func keep(while process: pid_t, end: Int32) -> Never {
    // A service manager signals all of its processes, and the command may continue.
    for number in [SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2] { signal(number, SIG_IGN) }
    let nothing: Int32 = open("/dev/null", O_RDWR)
    for descriptor: Int32 in [0, 1] { dup2(nothing, descriptor) }
    var reported: ControlFailure?
    while true {
      var waits: [pollfd] = [end, connection?.descriptor ?? -1].map {
        pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
      }
      poll(&waits, 2, end < 0 || connection == nil ? Self.pause : -1)
      if end < 0 ? kill(process, 0) != 0 && errno == ESRCH : waits[0].revents != 0 { _exit(0) }
      guard connection == nil || waits[1].revents != 0 else { continue }
      do throws(ControlFailure) {
        try connect()
        guard try writeAgain() else {
          Self.complain("another writer has replaced the tuple, so it is not written again")
          _exit(0)
        }
        if reported.take() != nil { Self.complain("the tuple is written again") }
      } catch {
        connection = nil
        if error != reported { Self.complain("the tuple is not held, and will be written again: \(error)") }
        reported = error
      }
    }
  }

  private mutating func connect() throws(ControlFailure) {
    connection = try ControlConnection(path: path, request: "keep-open", lineLimit: TuplesCommand.lineLimit)
    _ = try answer()
  }

  private mutating func write(if condition: TupleCondition?) throws(ControlFailure) {
    var write: TupleWrite = TupleWrite(key: call.write.key)
    (write.length, write.lifetime) = (value.count, .ephemeral)
    (write.condition, write.acknowledgement) = (condition, .taken)
    try connection?.send(Array("\(write.putLine)\n".utf8) + value)
    let before: MemberID? = writer.take()
    do throws(ControlFailure) {
      writer = try answer()[0]["version"]?.text.flatMap { TupleVersion($0) }?.writer
    } catch {
      if error.reason != nil { writer = before }
      throw error
    }
  }

  /// Writes the tuple at a restarted agent. Returns false when another writer has replaced the tuple.
  private mutating func writeAgain() throws(ControlFailure) -> Bool {
    try connection?.send(Array("tuple-get \(ControlLine.escaped(call.write.key.bytes))\n".utf8))
    let lines: [JSONValue] = try answer()
    guard lines.last?["ready"] == .bool(true) else { throw ControlFailure("the agent is not ready") }
    let version: TupleVersion? = lines[0]["version"]?.text.flatMap { TupleVersion($0) }
    // A killed agent's tuple stays until its failure is detected.
    let isOwn: Bool = writer.map { $0 == version?.writer } ?? (lines[0]["ephemeral"] == .bool(true))
    guard version == nil || isOwn && TupleRecord(lines[0])?.value == value else { return false }
    try write(if: version.map { .ifVersion($0) } ?? .ifAbsent)
    return true
  }

  /// Returns the lines of the next answer.
  private func answer() throws(ControlFailure) -> [JSONValue] {
    var lines: [JSONValue] = []
    while lines.last?["end"] == nil {
      guard let bytes = try connection?.next(within: Self.timeout),
        let line = try? JSONReader.read(bytes[...])
      else { throw ControlFailure("the agent at \(path) has disconnected") }
      if let error = line["error"]?.text {
        throw ControlFailure(saidByAgent: error, reason: line["reason"]?.text)
      }
      lines.append(line)
    }
    return lines
  }
}
