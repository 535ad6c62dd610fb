// A running peer of another system: a node, its input and its output.
//
// As with an agent of ours, everything here runs on the console's thread, which may block in `write`; standard input
// is read on another one. The node's own thread never waits for either.

import GrapevineBridge
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevineDialect
import GrapevinePlatform
import GrapevineTransport

/// An agent of another system, whichever that is.
protocol DialectRunning: Actor {
  /// Creates the node, joins, and starts reading and printing.
  func run() async
  /// Leaves and ends the process; only the first call counts.
  func end(_ code: Int32) async
}

/// A peer between standard input and standard output.
actor DialectAgent<Engine: DialectEngine & SendableMetatype & ~Copyable>: DialectRunning {
  private let options: DialectOptions
  private let console: DialectConsole
  private let makeEngine: @Sendable (Endpoint, UInt64) throws -> Engine
  private var node: DialectNode<Engine>?
  private var reader: Task<Void, Never>?
  private let log: AgentLog = AgentLog(.info)
  private var isEnding = false
  /// Lines that were not sent.
  private var refusedCount = 0

  nonisolated var unownedExecutor: UnownedSerialExecutor { console.loop.asUnownedSerialExecutor() }

  init(
    _ options: DialectOptions, console: DialectConsole,
    makeEngine: @escaping @Sendable (Endpoint, UInt64) throws -> Engine
  ) {
    (self.options, self.console, self.makeEngine) = (options, console, makeEngine)
  }

  func run() async {
    do {
      let node = try await DialectNode(
        bind: options.bind, advertised: options.advertised, makeEngine: makeEngine)
      self.node = node
      print { [options] in DialectReport.listening(node.localEndpoint, options, &$0) }
      reader = Task(executorPreference: console.loop) { await self.printMessages(node.messages) }
      try await node.join(options.resolvedContacts(), limit: options.joinTimeout)
      tell(.connected)
      console.manager.tell(.ready)
      try startInput(node)
    } catch {
      guard !isEnding else { return }
      log.write(.error, DialectReport.reason(error, options))
      await end(ExitCode.failure)
    }
  }

  func end(_ code: Int32) async {
    guard !isEnding else { return }
    isEnding = true
    if let node {
      await node.leave()
      await reader?.value
      tell(.disconnected)
      let counters = await node.counters
      if options.isJSON { print { DialectReport.counters(counters, &$0) } }
    }
    _exit(Standard.exitCode(code))
  }

  private func printMessages(_ messages: AsyncStream<DialectMessage>) async {
    for await var message in messages {
      message.payload = options.text.read(message.payload)
      print { [options] in DialectReport.delivery(message, options, &$0) }
    }
  }

  private func startInput(_ node: DialectNode<Engine>) throws {
    let input = try EventLoop(name: "input")
    Task(executorPreference: input) {
      await self.broadcastLines(into: node)
      if self.options.exitsAtEnd { await self.end(self.confirm(node)) }
    }
  }

  /// Waits until another peer has received each line. Returns an exit code that reports whether that
  /// happened.
  private func confirm(_ node: DialectNode<Engine>) async -> Int32 {
    let lost = await node.confirm()
    if lost > 0, !isEnding {
      refuse(
        "no peer acknowledged \(lost == 1 ? "a line" : "\(lost) lines") in time: \(lost == 1 ? "it" : "they") may be lost"
      )
    }
    return lost + refusedCount == 0 ? ExitCode.success : ExitCode.failure
  }

  /// Broadcasts line after line; runs on the thread that may wait for input.
  private nonisolated func broadcastLines(into node: DialectNode<Engine>) async {
    let limit = await node.payloadLimit
    var reader = LineReader(descriptor: 0, limit: limit)
    while true {
      switch reader.next() {
      case .end: return
      case .tooLong(let bytes):
        await refuse("a line of \(bytes) bytes was not sent: messages are limited to \(limit) bytes")
      case .text(let line):
        do {
          let sequence = try await node.broadcast(options.text.written(line, limit: limit))
          await tookLine(line, sequence)
        } catch DialectError.notConnected {
          return
        } catch {
          await refuse("a line was not sent: \(DialectReport.reason(error, options))")
        }
      }
    }
  }

  private func tookLine(_ line: [UInt8], _ sequence: UInt64) {
    guard options.isJSON else { return }
    print { Report.broadcast(line, sequence: sequence, at: MonotonicClock.now().nanoseconds, &$0) }
  }

  private func refuse(_ reason: String) {
    refusedCount += 1
    log.complain(reason)
    if options.isJSON { print { DialectReport.rejected(reason, &$0) } }
  }

  private func tell(_ state: Lifecycle) {
    if options.isJSON {
      print { DialectReport.lifecycle(state, &$0) }
    } else {
      log.write(.info, "\(state)")
    }
  }

  private func print(_ body: (inout JSONWriter) -> Void) {
    var output = JSONWriter()
    body(&output)
    // The output's reader has closed it, so the agent leaves.
    if let code = Standard.tell(output.bytes), !isEnding {
      Task(executorPreference: console.loop) { await self.end(code) }
    }
  }
}
