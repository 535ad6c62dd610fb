// The control socket's request `requests`: clients that send requests to roles.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineTransport

/// Sends the requests of local clients to roles, and returns each result as soon as it is known.
actor RoleCallers {
  /// One connection.
  private final class Caller {
    let answer: ControlAnswer
    var running: [UInt64: Task<Void, Never>] = [:]

    init(_ answer: ControlAnswer) { self.answer = answer }
  }

  /// How many roles are kept for later requests. A kept role knows its hosts, and which of them has the next turn.
  private static let roleLimit: Int = 256

  private let node: GossipNode
  private let loop: EventLoop
  private var callers: [Int: Caller] = [:]
  private var roles: [String: (role: GossipRole, usedAt: UInt64)] = [:]
  /// The number of requests so far, which dates the use of a role.
  private var uses: UInt64 = 0
  private var isStopping: Bool = false

  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  /// Creates the callers of a node. `loop` must be the control socket's.
  init(of node: GossipNode, on loop: EventLoop) { (self.node, self.loop) = (node, loop) }

  /// Whether all clients have read their results and are disconnected.
  var isIdle: Bool { callers.isEmpty }

  /// Starts no further request. Each connection ends after its running requests.
  func stop() {
    isStopping = true
    for caller in callers.values { caller.answer.endInput() }
  }

  /// Runs the requests of a connection until it ends.
  func run(_ answer: ControlAnswer) async throws {
    guard await node.isReady, !isStopping else { throw ControlFailure.notReadyForRoles }
    let caller: Caller = Caller(answer)
    callers[answer.client] = caller
    defer {
      callers[answer.client] = nil
      for task in caller.running.values { task.cancel() }
    }
    answer.queue { $0.field("end", true) }
    var channel: RequestChannel = RequestChannel(answer, of: node)
    while try await channel.receive(), !isStopping {
      while let frame = try channel.nextFrame() { try handle(frame, of: caller) }
      // A client that reads no results starts no further requests.
      try await answer.room()
    }
    let tasks: [Task<Void, Never>] = Array(caller.running.values)
    await withTaskCancellationHandler {
      for task in tasks { await task.value }
    } onCancel: {
      for task in tasks { task.cancel() }
    }
    answer.queue { $0.field("event", "closed") }
    try await answer.room()
  }

  private func handle(_ frame: ChannelFrame, of caller: Caller) throws(ControlFailure) {
    switch frame.verb {
    case "request":
      guard caller.running[frame.id] == nil else {
        throw ControlFailure("the id \(frame.id) belongs to a running request: give each request its own id")
      }
      caller.running[frame.id] = Task(executorPreference: loop) { [answer = caller.answer] in
        await self.send(frame, for: answer)
      }
    case "cancel": caller.running[frame.id]?.cancel()
    default:
      throw ControlFailure("expected \(RequestWords.usage) or cancel ID, but got \(quoted(frame.verb))")
    }
  }

  private func send(_ frame: ChannelFrame, for answer: ControlAnswer) async {
    defer { callers[answer.client]?.running[frame.id] = nil }
    do {
      let (words, payload): (RequestWords, [UInt8]) = (try RequestWords(frame.words), try frame.payload.get())
      let reply: MemberAnswer = try await role(words.role).request(
        payload, key: words.key, within: words.time)
      answer.queue(payload: reply.payload) { $0.field("id", frame.id) }
    } catch {
      let failure: GossipRole.RequestError = error as? GossipRole.RequestError ?? .refused(reason: "\(error)")
      let isCancelled: Bool = error is CancellationError
      answer.queue { object in
        object.field("id", frame.id)
        object.field(
          "error", isCancelled ? "the request was cancelled, but may have run" : failure.description)
        object.field("reason", isCancelled ? "cancelled" : failure.reason)
      }
    }
  }

  /// Returns a role, and keeps it in place of the one that has been unused for longest.
  private func role(_ name: String) async throws(ConfigurationError) -> GossipRole {
    uses += 1
    if let index = roles.index(forKey: name) {
      roles.values[index].usedAt = uses
      return roles.values[index].role
    }
    let role: GossipRole = try await node.role(name)
    roles[name] = (role, uses)
    if roles.count > Self.roleLimit, let oldest = roles.min(by: { $0.value.usedAt < $1.value.usedAt }) {
      roles[oldest.key] = nil
    }
    return role
  }
}

extension GossipRole.RequestError {
  /// Its name on the control socket.
  fileprivate var reason: String {
    switch self {
    case .nobodyServes: "nobodyServes"
    case .refused: "refused"
    case .timedOut: "timedOut"
    case .hostLost: "hostLost"
    case .handlerFailed: "handlerFailed"
    }
  }
}
