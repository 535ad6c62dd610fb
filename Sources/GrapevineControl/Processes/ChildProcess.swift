// A child process and the pipes to it: an agent of a demo, a handler, or the program of the web page.

import GrapevineConsole
import GrapevinePlatform
import GrapevineTransport

/// A system call that failed.
package struct SystemFailure: Error, CustomStringConvertible {
  package var call: String
  package var error: Int32

  package init(call: String, error: Int32) { (self.call, self.error) = (call, error) }

  package var description: String { "\(call) failed: \(String(cString: strerror(error))) (error \(error))" }
}

/// A child process with pipes for its standard input and output, both non-blocking at this end.
package final class ChildProcess {
  /// The process; not signalled any more once it was waited for.
  package let pid: pid_t
  /// The pipe to its standard input; -1 when closed.
  package private(set) var input: Int32
  /// The pipe from its standard output; -1 at its end.
  package private(set) var output: Int32
  /// The pipe from its standard error; -1 at its end, or if it has none.
  private(set) var errors: Int32
  /// The status that `waitpid` returned; nil before.
  package private(set) var status: Int32?

  private var incoming: [UInt8] = []
  private var outgoing: [UInt8] = []

  /// Bytes of one line, and bytes waiting to be written, at most. Chosen here: an agent's longest line has 8
  /// KiB.
  private static let bufferLimit = 64 << 10

  /// Whether it leads a process group of its own, which is signalled as a whole.
  private let leadsGroup: Bool

  /// Starts `path`; its other descriptors are standard error and nothing else.
  ///
  /// - Parameters:
  ///   - leadsGroup: Whether it gets a process group of its own: then signals are sent to what it starts as well, those of the
  ///     terminal not.
  ///   - environment: Variables besides those of this process.
  ///   - joinsErrors: Whether its standard error is redirected to its output.
  ///   - pipesErrors: Whether its standard error is a pipe of its own, for `readErrors`.
  package static func start(
    path: String, arguments: [String], leadsGroup: Bool = false, environment: [String: String] = [:],
    joinsErrors: Bool = false, pipesErrors: Bool = false
  ) throws(SystemFailure) -> ChildProcess {
    let toChild = try Self.makePipe()
    var (fromChild, errors): ((read: Int32, write: Int32), (read: Int32, write: Int32)) = ((-1, -1), (-1, -1))
    do {
      fromChild = try Self.makePipe()
      if pipesErrors { errors = try Self.makePipe() }
    } catch {
      for end in [toChild.read, toChild.write, fromChild.read, fromChild.write] where end >= 0 { close(end) }
      throw error
    }
    let (error, pid) = OwnChildren.start {
      Self.spawn(
        path, arguments, input: toChild.read, output: fromChild.write, leadsGroup: leadsGroup, environment,
        errors: joinsErrors ? fromChild.write : errors.write)
    }
    close(toChild.read)
    close(fromChild.write)
    if pipesErrors { close(errors.write) }
    guard error == 0 else {
      if pipesErrors { close(errors.read) }
      close(toChild.write)
      close(fromChild.read)
      throw SystemFailure(call: "starting \(path)", error: error)
    }
    _ = fcntl(toChild.write, F_SETFL, O_NONBLOCK)
    _ = fcntl(fromChild.read, F_SETFL, O_NONBLOCK)
    if pipesErrors { _ = fcntl(errors.read, F_SETFL, O_NONBLOCK) }
    return ChildProcess(
      pid: pid, input: toChild.write, output: fromChild.read, errors: errors.read, leadsGroup: leadsGroup)
  }

  private init(pid: pid_t, input: Int32, output: Int32, errors: Int32, leadsGroup: Bool) {
    self.errors = errors
    (self.pid, self.input, self.output, self.leadsGroup) = (pid, input, output, leadsGroup)
  }

  deinit {
    closeInput()
    closeOutput()
    if errors >= 0 { close(errors) }
  }

  /// Whether bytes wait to be written.
  package var hasOutgoing: Bool { input >= 0 && !outgoing.isEmpty }
  /// Whether another line can be queued.
  package var takesLines: Bool { outgoing.count < Self.bufferLimit }

  /// Queues a line for its standard input and writes what the pipe accepts.
  package func send(_ line: [UInt8]) { write(line + [UInt8(ascii: "\n")]) }

  /// Queues bytes for its standard input and writes what the pipe accepts.
  package func write(_ bytes: [UInt8]) {
    outgoing += bytes
    writeOutgoing()
  }

  /// Writes what the pipe accepts now.
  package func writeOutgoing() {
    guard hasOutgoing else { return }
    let count = outgoing.withUnsafeBytes { systemWrite(input, $0.baseAddress, $0.count) }
    if count > 0 {
      outgoing.removeFirst(count)
    } else if count < 0, errno != EAGAIN, errno != EINTR {
      closeInput()
    }
  }

  /// Reads what is there, once, and calls `body` with every complete line.
  ///
  /// - Returns: False when a line is longer than any that an agent writes.
  package func readLines<Failure: Error>(_ body: (ArraySlice<UInt8>) throws(Failure) -> Void) throws(Failure)
    -> Bool
  {
    let kept = incoming.count
    incoming += readBytes()
    guard incoming.count > kept else { return true }
    var start = 0
    while let stop = incoming[max(start, kept)...].firstIndex(of: UInt8(ascii: "\n")) {
      try body(incoming[start..<stop])
      start = stop + 1
    }
    incoming.removeFirst(start)
    return incoming.count <= Self.bufferLimit
  }

  /// Reads what is there, once.
  package func readBytes() -> [UInt8] { Self.readOnce(&output) }

  /// Reads what is in the pipe from its standard error, once.
  func readErrors() -> [UInt8] { Self.readOnce(&errors) }

  /// Reads from a pipe, and closes it at its end.
  private static func readOnce(_ pipe: inout Int32) -> [UInt8] {
    guard pipe >= 0 else { return [] }
    var bytes = [UInt8](repeating: 0, count: Self.bufferLimit)
    let count = bytes.withUnsafeMutableBytes { read(pipe, $0.baseAddress, $0.count) }
    if count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR) {
      close(pipe)
      pipe = -1
    }
    bytes.removeLast(Self.bufferLimit - max(0, count))
    return bytes
  }

  /// Closes its standard input, which makes an agent leave that was started with `--exit-at-end`.
  package func closeInput() {
    if input >= 0 { close(input) }
    input = -1
    outgoing = []
  }

  /// Closes the pipe from its standard output, so that its next write raises SIGPIPE.
  func closeOutput() {
    if output >= 0 { close(output) }
    output = -1
  }

  /// Sends a signal, unless it has ended already.
  package func signal(_ number: Int32) {
    guard status == nil else { return }
    kill(leadsGroup ? -pid : pid, number)
  }

  /// Collects its exit status; returns whether it has ended.
  @discardableResult
  package func reap(waiting: Bool = false) -> Bool {
    guard status == nil else { return true }
    var status: Int32 = 0
    while true {
      let result = waitpid(pid, &status, waiting ? 0 : WNOHANG)
      if result == pid {
        self.status = status
        OwnChildren.didEnd(pid)
      }
      if result < 0, errno == EINTR { continue }
      return result != 0
    }
  }

  /// Whether a process has exited and is not reaped yet; false where there is no /proc. A process's state
  /// follows its name in parentheses (proc_pid_stat(5)).
  package static func isZombie(_ process: pid_t) -> Bool {
    let status: [UInt8] = (try? readFile("/proc/\(process)/stat", limit: 4_096)) ?? []
    return status[(status.lastIndex(of: UInt8(ascii: ")")) ?? 0)...].starts(with: ") Z".utf8)
  }

  /// How it ended, as text.
  package var statusText: String {
    guard let status else { return "it is still running" }
    let signal = status & 0x7f
    return signal == 0 ? "exit code \(status >> 8 & 0xff)" : "signal \(signal)"
  }
}

/// The system's `write`, which the class has a method of the name of.
private func systemWrite(_ descriptor: Int32, _ bytes: UnsafeRawPointer?, _ count: Int) -> Int {
  write(descriptor, bytes, count)
}

// Starting it.
extension ChildProcess {
  /// A pipe that no other child inherits.
  private static func makePipe() throws(SystemFailure) -> (read: Int32, write: Int32) {
    var ends: [Int32] = [-1, -1]
    let error = OpenDescriptor.pipe(&ends)
    guard error == 0 else { throw SystemFailure(call: "pipe", error: -error) }
    return (ends[0], ends[1])
  }

  private static func spawn(
    _ path: String, _ arguments: [String], input: Int32, output: Int32, leadsGroup: Bool,
    _ environment: [String: String], errors: Int32
  ) -> (error: Int32, pid: pid_t) {
    #if canImport(Darwin)
      var actions: posix_spawn_file_actions_t?
      var attributes: posix_spawnattr_t?
    #else
      var actions = posix_spawn_file_actions_t()
      var attributes = posix_spawnattr_t()
    #endif
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    posix_spawn_file_actions_adddup2(&actions, input, 0)
    posix_spawn_file_actions_adddup2(&actions, output, 1)
    if errors >= 0 { posix_spawn_file_actions_adddup2(&actions, errors, 2) }
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    // The child starts as a shell would start it: no signal blocked, and none ignored that this process ignores.
    var (none, defaults): (sigset_t, sigset_t) = (Signals.set([]), Signals.set(Signals.ofWriting))
    posix_spawnattr_setsigmask(&attributes, &none)
    posix_spawnattr_setsigdefault(&attributes, &defaults)
    posix_spawnattr_setpgroup(&attributes, 0)
    let flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (leadsGroup ? POSIX_SPAWN_SETPGROUP : 0)
    posix_spawnattr_setflags(&attributes, Int16(flags))
    var list: [UnsafeMutablePointer<CChar>?] = ([path] + arguments).map { strdup($0) }
    list.append(nil)
    defer { for case let text? in list { free(text) } }
    var pid: pid_t = 0
    guard !environment.isEmpty else {
      return (posix_spawn(&pid, path, &actions, &attributes, list, environ), pid)
    }
    var variables = Self.variables(environment)
    defer { for case let text? in variables { free(text) } }
    return (posix_spawn(&pid, path, &actions, &attributes, list, &variables), pid)
  }

  /// This process's variables with others in front of them or in their place, each to be freed. What stands behind a
  /// zero byte in a value cannot be passed.
  private static func variables(_ more: [String: String]) -> [UnsafeMutablePointer<CChar>?] {
    var list = more.map { variable in RawText.withCString("\(variable.key)=\(variable.value)") { strdup($0) }
    }
    var next = environ
    while let variable = next.pointee {
      let name = String(cString: variable).prefix { $0 != "=" }
      if more[String(name)] == nil { list.append(strdup(variable)) }
      next += 1
    }
    return list + [nil]
  }
}
