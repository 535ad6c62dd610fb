// The connections of `grapevine serve` to its agent, and the commands that run for requests.

import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Runs a shell command for each request, each on its own thread. The agent enforces the limit.
final class CommandServer: Sendable {
  /// A connection that one thread reads, and that any thread may write.
  private final class Channel: @unchecked Sendable {
    let connection: ControlConnection
    private let writing: Mutex<Void> = Mutex(())

    init(_ connection: ControlConnection) { self.connection = connection }

    func send(_ line: String, _ payload: [UInt8] = []) {
      writing.withLock { _ in
        // After half a reply, the agent could not find the next one.
        do { try connection.send(Array("\(line)\n".utf8) + payload) } catch { disconnect() }
      }
    }

    func disconnect() { shutdown(connection.descriptor, Int32(SHUT_RDWR)) }
  }

  private struct State {
    var channel: Channel?
    /// The running commands, by the ids of their requests.
    var running: [UInt64: Task<Void, Never>] = [:]
    var isStopping: Bool = false
    var isKilled: Bool = false
  }

  /// Milliseconds between attempts to reconnect: about as long as an agent needs to start.
  private static let retry: Int32 = 100

  private let words: ServeWords
  private let command: String
  private let timeout: Duration
  private let path: String
  private let state: Mutex<State> = Mutex(State())

  init(_ words: ServeWords, command: String, timeout: Duration, path: String) {
    (self.words, self.command, self.timeout, self.path) = (words, command, timeout, path)
  }

  static func warn(_ text: String) { Standard.error("grapevine serve: \(text)\n") }

  /// Serves until `stop` was called and all commands have finished. Returns the exit code.
  func run() -> Int32 {
    var hasServed: Bool = false
    while !state.withLock({ $0.isStopping }) {
      var (isOffered, failure): (Bool, ControlFailure?) = (false, nil)
      do { try serve(isOffered: &isOffered) } catch { failure = error }
      state.withLock { $0.channel.take() }?.disconnect()
      // Commands of a lost connection still count towards the limit.
      while !state.withLock({ $0.running.isEmpty }) { poll(nil, 0, 5) }
      hasServed = hasServed || isOffered
      if let failure, !hasServed, failure.reason != "notReady" {
        Self.warn("\(failure)")
        return ExitCode.failure
      }
      guard !state.withLock({ $0.isStopping }) else { break }
      if isOffered {
        Self.warn("\(failure?.description ?? "the agent at \(path) has disconnected"): waiting for it")
      }
      poll(nil, 0, Self.retry)
    }
    return state.withLock { $0.isKilled } ? ExitCode.interrupted : ExitCode.success
  }

  /// Asks the agent for no further requests. The agent ends the connection after the last reply.
  func stop() {
    let channel: Channel? = state.withLock { state in
      state.isStopping = true
      return state.channel
    }
    channel?.send("stop")
  }

  /// Kills the running commands and their child processes, and starts no others.
  func killRunning() {
    state.withLock { state in
      state.isKilled = true
      for task in state.running.values { task.cancel() }
    }
  }

  /// Serves through one connection until it ends.
  private func serve(isOffered: inout Bool) throws(ControlFailure) {
    let channel: Channel = Channel(try ControlConnection(path: path, request: words.line))
    let isStopping: Bool = state.withLock { state in
      state.channel = channel
      return state.isStopping
    }
    if isStopping { channel.send("stop") }
    // With -1, poll(2) has no timeout.
    while let (frame, payload) = try channel.connection.nextFrame(within: -1) {
      let line: JSONValue = try frame.unlessError()
      if let id = line["id"]?.count {
        var variables: EventVariables = EventVariables(event: "request")
        (variables.key, variables.sender) = (line["key"]?.text, line["sender"]?.text)
        start(id, payload, variables, replyingOn: channel)
      } else if line["end"] == .bool(true) {
        isOffered = true
        Self.warn("serving \(quoted(words.role))")
      }
    }
  }

  private func start(
    _ id: UInt64, _ request: [UInt8], _ variables: EventVariables, replyingOn channel: Channel
  ) {
    state.withLock { state in
      guard !state.isKilled else { return }
      state.running[id] = Task.detached { [self] in
        let (verb, reply): (String, [UInt8]) = await result(of: request, variables)
        channel.send("\(verb) \(id) \(reply.count)", reply)
        self.state.withLock { $0.running[id] = nil }
      }
    }
  }

  /// Runs the command, and returns `reply` with its output, or `fail` with the reason.
  private func result(of request: [UInt8], _ variables: EventVariables) async -> (String, [UInt8]) {
    let (exits, exit) = AsyncStream.makeStream(of: Void.self)
    var call: ShellCall = ShellCall(command: command, timeout: timeout.asNanoseconds)
    (call.environment, call.keepsNewlines) = (variables.all, true)
    call.log = { Standard.error(Terminal.printable($0) + "\n") }
    call.didExit = { exit.finish() }
    let fault: String
    do {
      let output: ShellCall.Output = try await call.output(for: request)
      guard let excess = output.truncation else { return ("reply", output.bytes) }
      fault = "\(excess), but a reply has at most \(call.limit) bytes"
    } catch {
      fault = error.description
    }
    Self.warn("the command failed: \(Terminal.printable(fault))")
    // The result frees a place, and processes that cannot be killed must not pile up.
    for await _ in exits {}
    return ("fail", Array(fault.utf8))
  }
}
