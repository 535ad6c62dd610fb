// Distinguishes an agent at its rate limit from one that hangs, when `grapevine send` times out.

import GrapevineConsole
import GrapevineControl

/// The timeout of a request that sends a message.
enum SendTimeout {
  /// The timeout for the agent's state, in milliseconds. Chosen here: it delays the error about a hung agent by a tenth.
  private static let stateTimeout: Int32 = 2_000

  /// Returns the next line of the response, as `ControlConnection.next` does.
  ///
  /// After an error the caller closes the connection, and the agent drops a message that it has not queued.
  static func nextLine(of connection: ControlConnection, within milliseconds: Int32, _ words: DirectWords)
    throws(ControlFailure) -> [UInt8]?
  {
    do {
      return try connection.next(within: milliseconds)
    } catch {
      guard isAtRateLimit(connection.path) else { throw error }
    }
    do {
      // The agent may have queued the message meanwhile.
      return try connection.next(within: 0)
    } catch {
      // With --to and --count, the agent also waits after it has queued the message.
      let outcome: String = words.members.isEmpty && words.time == nil ? "was not sent" : "may still arrive"
      throw ControlFailure(
        "the agent at \(connection.path) has a backlog at its rate limit, and the message \(outcome): "
          + "retry later, send less, or raise the agent's --rate-limit or --link-rate-limit")
    }
  }

  /// Returns whether an agent answers, and reports output that waits for a rate limit.
  private static func isAtRateLimit(_ path: String) -> Bool {
    let info: ControlConnection? = try? ControlConnection(path: path, request: "info", patience: stateTimeout)
    while let line = try? info?.next(within: stateTimeout), let state = try? JSONReader.read(line[...]) {
      if let waiting = state["waiting"] { return waiting["neighboursAtRateLimit"]?.count ?? 0 > 0 }
    }
    return false
  }
}
