// The server for Redis clients of a running agent.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineRedis
import Synchronization

/// An agent's server for Redis clients, and where it listens.
struct AgentRedis: Sendable {
  let service: RedisService
  /// With the port that was bound.
  let address: String
  /// Nil for TCP.
  let socket: ControlSocket?
  fileprivate let rules: RedisRules

  var report: Report {
    get async { Report(address: address, messageLimit: rules.message, counters: await service.counters) }
  }

  /// The server's state at one moment.
  struct Report: Sendable {
    fileprivate let address: String
    fileprivate let messageLimit: Int
    fileprivate let counters: RedisCounters

    /// Writes the field `redis` of `info`.
    func writeState(to object: inout JSONWriter) {
      object.field("redis") { object in
        object.field("address", address)
        object.field("connections", counters.connections)
        object.field("subscriptions", counters.subscriptions)
        object.field("messageLimit", messageLimit)
      }
    }

    /// Writes the field `redis` of `counters`.
    func writeCounters(to object: inout JSONWriter) {
      object.field("redis") { object in
        for (name, value) in counters.fields { object.field(.escaping(name), value) }
      }
    }
  }
}

extension Agent {
  /// Listens for Redis clients, if the user asked for that. They wait until `startRedis`.
  func prepareRedis(_ node: GossipNode, password: String?) async throws {
    guard let given = options.redis else { return }
    var rules: RedisRules = RedisRules(
      memory: options.memory?.profile.redisBytes, message: node.inputLimit, password: password)
    rules.leastMembers = given.leastMembers
    let (descriptors, address, socket): ([Int32], String, ControlSocket?) = try Self.listen(at: given.place)
    let service: RedisService = try await RedisService(
      node: node, listeners: descriptors, rules: rules,
      // The log may block, as the agent's output does.
      log: { [log, loop] text in Task(executorPreference: loop) { log.complain(Terminal.printable(text)) } })
    let server: AgentRedis = AgentRedis(service: service, address: address, socket: socket, rules: rules)
    redis.withLock { $0 = server }
  }

  private static func listen(at place: RedisOptions.Place) throws(ControlFailure) -> (
    [Int32], String, ControlSocket?
  ) {
    switch place {
    case .path(let path):
      let socket: ControlSocket = try ControlSocket.create(at: path, for: .redis)
      return ([socket.descriptor], "unix:\(path)", socket)
    case .port(let address):
      let place: ListeningPlace = try ListeningPlace(address)
      return (place.descriptors, "\(address.host):\(place.port)", nil)
    }
  }

  /// Accepts Redis clients. Call it once the agent is a member.
  func startRedis() async {
    guard let server = redis.withLock({ $0 }) else { return }
    await server.service.start()
    guard options.isJSON else { return log.write(.info, "Redis clients can connect at \(server.address)") }
    write(event: "redis") { object in
      object.field("address", server.address)
    }
  }
}
