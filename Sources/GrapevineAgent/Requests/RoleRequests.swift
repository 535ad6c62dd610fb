// The requests to roles that pass through an agent, and their end when it shuts down.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevineTransport

/// The local clients that call or serve roles.
struct RoleRequests: Sendable {
  /// How long a shutdown waits for running requests. A node waits as long for its own handlers.
  static let stopLimit: Duration = CallLimits().drainTimeout

  private let callers: RoleCallers
  private let servers: RoleServers

  /// Creates them for a node. `loop` must be the control socket's.
  init(of node: GossipNode, on loop: EventLoop, standingOffers: [String]) {
    callers = RoleCallers(of: node, on: loop)
    servers = RoleServers(of: node, on: loop, standingOffers: standingOffers)
  }

  /// The requests of the control socket.
  var all: [ControlRequest] {
    let calling: ControlRequest = ControlRequest(name: "requests", usage: "requests") { words, answer in
      try ControlRequest.check(words, of: "requests")
      try await callers.run(answer)
    }
    let serving: ControlRequest = ControlRequest(name: "serve", usage: ServeWords.usage) { words, answer in
      try await servers.run(ServeWords(words), answer)
    }
    return [calling, serving].map { request in
      var request: ControlRequest = request
      (request.isLong, request.isEndless, request.mayPause) = (true, true, true)
      return request
    }
  }

  /// Finishes the running requests in both directions. Call it before the node leaves, which ends its outgoing requests.
  ///
  /// Servers stop first, because their handlers may send requests themselves.
  func drain() async {
    let end: Instant = MonotonicClock.now() + Self.stopLimit.asNanoseconds
    await servers.stop()
    while await !servers.isIdle, MonotonicClock.now() < end { await Task.pause(for: .milliseconds(5)) }
    await callers.stop()
    while await !callers.isIdle, MonotonicClock.now() < end { await Task.pause(for: .milliseconds(5)) }
  }
}

extension ControlFailure {
  static var notReadyForRoles: ControlFailure {
    ControlFailure("the agent is not ready, or is shutting down: try again later", reason: "notReady")
  }
}
