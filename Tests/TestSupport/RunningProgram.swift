// A program in a process of its own, with pipes at its ends.

import Foundation

/// A started program, which is killed with its last holder unless it has ended.
public final class RunningProgram: Sendable {
  /// `grapevine`, which is built beside the tests.
  public static let grapevine: URL = {
    let own = URL(filePath: CommandLine.arguments[0]).resolvingSymlinksInPath()
    var directory = own.deletingLastPathComponent()
    while directory.path != "/" {
      let candidate = directory.appending(path: "grapevine")
      if FileManager.default.isExecutableFile(atPath: candidate.path) { return candidate }
      directory.deleteLastPathComponent()
    }
    return own
  }()

  /// Where agents put their control sockets unless a test says another place, so that no test finds those of others.
  private static let runtimeDirectory: TemporaryDirectory? = {
    atexit { RunningProgram.runtimeDirectory?.remove() }
    return try? TemporaryDirectory()
  }()

  /// How long a read waits: the time limit of most suites. That limit fails a test, but cannot end a blocked read.
  private static let readTimeout: Duration = .seconds(300)

  /// The process itself.
  public let process: SpawnedProcess
  /// Its standard input.
  public let input = Pipe()
  /// Its standard output.
  public let output = Pipe()
  /// Its standard error.
  public let error = Pipe()

  /// Starts a program; `environment` goes on top of this process's.
  public init(
    _ arguments: [String], environment: [String: String] = [:], program: URL = RunningProgram.grapevine
  ) throws {
    // As the program itself does: one that ends before it has read everything is no end of the tests.
    signal(SIGPIPE, SIG_IGN)
    var variables = ProcessInfo.processInfo.environment
    variables["XDG_RUNTIME_DIR"] = Self.runtimeDirectory?.path
    process = try SpawnedProcess(
      program, arguments, environment: variables.merging(environment) { $1 },
      input: input.fileHandleForReading, output: output.fileHandleForWriting,
      error: error.fileHandleForWriting)
    try input.fileHandleForReading.close()
    try output.fileHandleForWriting.close()
    try error.fileHandleForWriting.close()
  }

  // MARK: Input

  /// Writes to its standard input.
  public func say(_ text: String) { say(Data(text.utf8)) }

  /// Writes bytes to its standard input.
  public func say(_ bytes: Data) { input.fileHandleForWriting.write(bytes) }

  /// Ends its standard input.
  public func sayNoMore() { input.fileHandleForWriting.closeFile() }

  /// Sends a signal, unless it has ended.
  public func send(_ signal: Int32) { process.send(signal) }

  // MARK: Output

  /// Reads standard output, or another pipe, until a line holds `text`; nil when it ends before.
  public func line(with text: String, of pipe: Pipe? = nil) -> String? {
    let end = ContinuousClock.now + Self.readTimeout
    while let line = nextLine(of: pipe ?? output, until: end) {
      if line.contains(text) { return line }
    }
    return nil
  }

  /// Reads the next line of standard output, or of another pipe; nil when there is none.
  public func nextLine(of pipe: Pipe? = nil) -> String? {
    nextLine(of: pipe ?? output, until: .now + Self.readTimeout)
  }

  private func nextLine(of pipe: Pipe, until end: ContinuousClock.Instant) -> String? {
    var line: [UInt8] = []
    while waitForOutput(in: pipe, until: end),
      let byte = pipe.fileHandleForReading.readData(ofLength: 1).first
    {
      if byte == 0x0a { return String(decoding: line, as: UTF8.self) }
      line.append(byte)
    }
    return nil
  }

  /// The rest of the output, and the exit code.
  public func finish() -> (output: String, error: String, code: Int32) {
    let rest = finishBytes()
    return (String(decoding: rest.output, as: UTF8.self), rest.error, rest.code)
  }

  /// The rest of the output, as bytes, and the exit code.
  public func finishBytes() -> (output: Data, error: String, code: Int32) {
    let end = ContinuousClock.now + Self.readTimeout
    let (rest, errors) = (readAll(of: output, until: end), readAll(of: error, until: end))
    process.waitUntilExit()
    return (rest, String(decoding: errors, as: UTF8.self), process.terminationStatus)
  }

  private func readAll(of pipe: Pipe, until end: ContinuousClock.Instant) -> Data {
    var all = Data()
    while waitForOutput(in: pipe, until: end) {
      let more = pipe.fileHandleForReading.availableData
      if more.isEmpty { break }
      all += more
    }
    return all
  }

  /// Waits until a pipe has bytes or has ended. After `end` it kills the program instead, and returns false.
  private func waitForOutput(in pipe: Pipe, until end: ContinuousClock.Instant) -> Bool {
    var entry = pollfd(fd: pipe.fileHandleForReading.fileDescriptor, events: Int16(POLLIN), revents: 0)
    while ContinuousClock.now < end {
      if poll(&entry, 1, 1_000) > 0 { return true }
    }
    send(SIGKILL)
    return false
  }

  /// Asks it to end as `kill` does, and waits for that.
  @discardableResult
  public func terminate() -> (output: String, error: String, code: Int32) {
    send(SIGTERM)
    return finish()
  }
}
