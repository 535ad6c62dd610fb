// The lines that an agent broadcasts.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Standard input, read on a thread that may block.
enum AgentInput {
  /// Whether another program writes the input. Node.js gives its children sockets in place of pipes.
  static var isPipe: Bool {
    var status = stat()
    return fstat(0, &status) == 0 && [S_IFIFO, S_IFSOCK].contains(status.st_mode & S_IFMT)
  }

  /// Broadcasts line after line until the input ends or the node has left.
  static func broadcastLines(
    into node: GossipNode, of agent: Agent, _ options: AgentOptions, after joined: BackPressure
  ) async {
    let limit = node.inputLimit
    var reader = LineReader(descriptor: 0, limit: limit)
    // A line is copied as it grows, and once more at its end.
    reader.didGrow = { node.reserveMemory(3 * $0) }
    var sequence: UInt64 = 0
    while true {
      switch reader.next() {
      case .end:
        return
      case .tooLong(let bytes):
        await agent.refusedLine(bytes: bytes, limit: limit)
      case .text(let line):
        if sequence == 0 { await joined.wait(0) }
        if sequence == 0, let mark = mark(of: line) { await agent.tookMarkedLine(mark) }
        let at = MonotonicClock.now().nanoseconds
        do {
          try await node.broadcast(line, order: options.order, level: options.level)
        } catch {
          return
        }
        sequence += 1
        let isLarge = line.count > node.payloadLimit
        if options.isJSON { await agent.tookLine(line, isLarge: isLarge, sequence: sequence, at: at) }
      }
    }
  }

  /// Returns what a first line has that programs of Windows add to a text, and the remedy.
  static func mark(of line: [UInt8]) -> (found: String, remedy: String)? {
    // Validating makes a copy, so large lines are left out.
    if line.count <= 4_096, String(validating: line, as: UTF8.self) == nil {
      return ("bytes that are not UTF-8", "iconv -f ENCODING -t UTF-8")
    }
    return line.last == UInt8(ascii: "\r") ? ("a carriage return", "dos2unix") : nil
  }

  /// Waits until neighbours have received all broadcasts that a rate limit delays. The leave timeout would be
  /// too short for that.
  ///
  /// - Returns: False when the rate limit delays them for longer than `longest`.
  @discardableResult
  static func waitForLimits(of node: GossipNode, longest: Duration? = nil) async -> Bool {
    let end = longest.map { MonotonicClock.now() + $0.asNanoseconds } ?? .never
    var pauses = 0
    while await node.sendingLimits != SendingRules(), pauses < pausesWithoutLimit {
      let backlog = await node.backlog
      guard !backlog.isHandedOver else { return true }
      guard MonotonicClock.now() < end else { return false }
      pauses = backlog.linksAtLimit > 0 ? 0 : pauses + 1
      do { try await Task.sleep(for: .milliseconds(20)) } catch { return true }
    }
    return true
  }

  /// Polls without a link at its limit, after which the rate limit is not the cause of the delay. Chosen
  /// here: two seconds in all, like the leave timeout.
  private static let pausesWithoutLimit = 100
}
