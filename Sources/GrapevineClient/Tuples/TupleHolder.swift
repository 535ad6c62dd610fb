// The connection with which `grapevine tuples hold` holds a tuple, through restarts of the agent.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevinePlatform

/// Holds a tuple until it is released, or the agent reports the tuple's end.
struct TupleHolder {
  private let agent: String
  private let value: [UInt8]
  private var write: TupleWrite
  private var path: String?
  /// Nil while the agent is away.
  private var connection: ControlConnection?
  private var reported: ControlFailure?
  /// The code to exit with when `maintain` has returned false.
  private(set) var exitCode: Int32 = ExitCode.success

  /// Milliseconds between two attempts to reach the agent. Chosen here: a short part of an agent's restart.
  private static let pause: Int32 = 100
  /// Milliseconds for each answer. Chosen here: a running agent needs far less.
  private static let timeout: Int32 = 10_000

  init(_ call: TuplesCall, _ value: [UInt8]) {
    (agent, self.value, write) = (call.agent, value, TupleWrite(key: call.write.key))
    (write.length, write.lifetime, write.acknowledgement) = (value.count, .ephemeral, .taken)
  }

  static func log(_ text: String) { Standard.error("grapevine tuples hold: \(text)\n") }

  /// Connects, and writes the tuple.
  mutating func acquire() throws(ControlFailure) {
    let found: String = if let path { path } else { try AgentSearch().path(of: agent) }
    connection = try ControlConnection(path: found, request: "keep-open reports")
    path = found
    _ = try answer()
    try connection?.send(Array("\(write.putLine)\n".utf8) + value)
    do throws(ControlFailure) {
      write.resumed = try answer()[0]["version"]?.text.flatMap { TupleVersion($0) }
      write.resumes = true
    } catch {
      if error.reason == nil { write.resumed = nil }
      throw error
    }
  }

  /// Ends the tuple, unless another connection holds it too. A later write does not replace the tuple of another writer.
  mutating func release() { (connection, reported) = (nil, nil) }

  /// Reads the agent's report, or writes the tuple if it is not held. Returns false when the tuple has ended for good.
  mutating func maintain() -> Bool {
    let written: String = write.resumes ? "written again" : "written"
    do throws(ControlFailure) {
      if connection == nil {
        try acquire()
        if reported.take() != nil { Self.log("the tuple is \(written)") }
      }
      // A timeout is the usual result.
      guard let connection, case .success(let line) = Result(catching: { try connection.next(within: 0) })
      else { return true }
      let reason: String? = line.flatMap { try? JSONReader.read($0[...]) }?["reason"]?.text
      throw ControlFailure("the agent at \(connection.path) has disconnected", reason: reason)
    } catch {
      connection = nil
      if let end = error.reason.flatMap(HoldEnd.init) {
        Self.log(end.text)
        return false
      }
      if !write.resumes, ["valueTooLong", "disabled", "membershipNeeded"].contains(error.reason) {
        Self.log("\(error)")
        exitCode = ExitCode.failure
        return false
      }
      if error != reported { Self.log("the tuple is not held, and will be \(written): \(error)") }
      reported = error
      return true
    }
  }

  /// Waits until `maintain` is due, and returns true at once when another descriptor is readable. Without one, it waits briefly.
  func wait(for other: Int32) -> Bool {
    var waits: [pollfd] = [other, connection?.descriptor ?? -1].map {
      pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
    }
    poll(&waits, 2, other < 0 || reported != nil ? Self.pause : -1)
    return waits[0].revents != 0
  }

  /// Returns the lines of the next answer.
  private func answer() throws(ControlFailure) -> [JSONValue] {
    var lines: [JSONValue] = []
    while lines.last?["end"] == nil {
      guard let bytes = try connection?.next(within: Self.timeout),
        let line = try? JSONReader.read(bytes[...])
      else { throw ControlFailure("the agent at \(path ?? agent) has disconnected") }
      lines.append(try line.unlessError())
    }
    return lines
  }
}
