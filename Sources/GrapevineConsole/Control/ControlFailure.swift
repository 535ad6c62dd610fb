// Problems between an agent and its clients.

import GrapevinePlatform

/// A problem with a control socket, described with a remedy.
package struct ControlFailure: Error, Equatable, CustomStringConvertible {
  package let description: String
  /// A name by which programs can distinguish failures; nil when all are handled alike.
  package let reason: String?

  /// The reason of a failure that ends when the machine has its network.
  package static let networkMissing = "network"

  package init(_ description: String, reason: String? = nil) {
    self.description = description
    self.reason = reason
  }

  /// Wraps an error that an agent returned.
  package init(saidByAgent error: String, reason: String? = nil) {
    // It lists the requests that it knows, which helps programs alone.
    let text =
      error.hasPrefix("unknown request ")
      ? "the agent is older than this command: restart it with the current version, or use the agent's own binary"
      : "the agent says: \(Terminal.printable(error))"
    self.init(text, reason: reason)
  }

  /// Describes a system call that failed.
  package init(_ what: String, error: Int32, reason: String? = nil) {
    self.init("\(what): \(String(cString: strerror(error)))", reason: reason)
  }
}

extension JSONValue {
  /// Parses a line that an agent has sent.
  package init(response line: [UInt8]) throws(ControlFailure) {
    do { self = try JSONReader.read(line[...]) } catch {
      throw ControlFailure("the process at the socket is not an agent: its response is \(error)")
    }
  }

  /// Returns this line of an agent, or throws the error that it reports.
  package func unlessError() throws(ControlFailure) -> JSONValue {
    guard let error = self["error"]?.text else { return self }
    throw ControlFailure(saidByAgent: error, reason: self["reason"]?.text)
  }
}
