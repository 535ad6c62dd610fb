// The requests of `grapevine top` to an agent.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// Requests for the members, the state and the counters, which are sent together.
final class TopRound {
  private static let requests = ["members", "info", "counters"]
  /// Timeout of a connection in milliseconds. Keys are not read meanwhile. Chosen here.
  static let connectionPatience: Int32 = 50

  private let connections: [ControlConnection]
  private var answers = [[JSONValue]](repeating: [], count: requests.count)
  let begin = MonotonicClock.now()

  init(path: String) throws(ControlFailure) {
    var connections: [ControlConnection] = []
    for request in Self.requests {
      connections.append(
        try ControlConnection(path: path, request: request, patience: Self.connectionPatience))
    }
    self.connections = connections
  }

  private func isWhole(_ index: Int) -> Bool { answers[index].last?["end"] == .bool(true) }

  /// The connections whose response is incomplete.
  var descriptors: [Int32] { connections.indices.filter { !isWhole($0) }.map { connections[$0].descriptor } }

  /// Reads without blocking; returns the responses once all are complete.
  ///
  /// - Throws: `ControlFailure` when the agent refuses a request or has ended.
  func read() throws(ControlFailure) -> (members: [MemberRecord], state: JSONValue, counters: JSONValue)? {
    for (index, connection) in connections.enumerated() where !isWhole(index) {
      let isOpen = connection.takeReady { line in
        if let value = try? JSONReader.read(line) { answers[index].append(value) }
      }
      if let error = answers[index].last?["error"]?.text { throw ControlFailure(saidByAgent: error) }
      guard isOpen || isWhole(index) else { throw ControlFailure("the agent has exited") }
    }
    guard answers.indices.allSatisfy(isWhole) else { return nil }
    return (answers[0].compactMap { MemberRecord($0) }, answers[1].last ?? .null, answers[2].last ?? .null)
  }
}
