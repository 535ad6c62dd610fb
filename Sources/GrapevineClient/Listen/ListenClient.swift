// The connections of `grapevine listen` to its agent.

import GrapevineConsole
import GrapevinePlatform

/// Receives an agent's lines, and passes them to the output.
struct ListenClient {
  /// The timeout for the agent's first response, in milliseconds. Chosen here: a running agent needs far less.
  private static let timeout: Int32 = 10_000
  /// Milliseconds between attempts to reconnect. Chosen here: about as long as an agent needs to start.
  private static let retry: Int32 = 100
  /// The longest line: the longest message, with each byte in the longest way that JSON has.
  static let lineLimit: Int = 1 << 30

  private let arguments: Arguments
  private let path: String
  private var output: ListenOutput
  private var cursor: ListenCursor
  /// Whether it has listened before, so that it waits for its agent without a timeout.
  private var isReturning: Bool = false

  init(_ arguments: Arguments, path: String, command: ExecCommand?) {
    (self.arguments, self.path) = (arguments, path)
    output = ListenOutput(arguments, command: command)
    cursor = ListenCursor(from: arguments.text("--from"))
  }

  /// Listens until nobody reads the output.
  ///
  /// - Throws: `ControlFailure` when the agent refuses, or has gone away and is not awaited.
  mutating func run() throws(ControlFailure) {
    while let connection = try connect(), try read(connection) { try disconnect() }
  }

  private var request: String {
    guard !arguments.has("--events") else { return "events " + arguments.text("--events") }
    let topics: [String] = arguments.list("--topic").map { ControlLine.escaped("topic=" + $0) }
    return (["listen"] + topics + cursor.words).joined(separator: " ")
  }

  /// Sends the request; returns nil when the output's reader closes it while the agent is away.
  private func connect() throws(ControlFailure) -> ControlConnection? {
    while true {
      if isReturning, !ControlConnection.wait(milliseconds: Self.retry) { return nil }
      do throws(ControlFailure) {
        return try ControlConnection(path: path, request: request, lineLimit: Self.lineLimit)
      } catch {
        guard isReturning else { throw error }
      }
    }
  }

  /// Reads until the connection ends; returns false if nobody reads the output, or the listener is stopping.
  private mutating func read(_ connection: ControlConnection) throws(ControlFailure) -> Bool {
    while let line = try connection.next(within: output.hasBegun || isReturning ? nil : Self.timeout) {
      guard try output.take(line) else { return false }
      cursor.advance(to: line[...])
    }
    return !connection.isUnread
  }

  private mutating func disconnect() throws(ControlFailure) {
    let text: String = "the agent at \(path) has disconnected"
    guard arguments.has("--reconnect"), output.hasBegun || isReturning else { throw ControlFailure(text) }
    if output.hasBegun { ListenOutput.warn(text + ": waiting for it") }
    isReturning = true
    output.disconnect()
  }
}
