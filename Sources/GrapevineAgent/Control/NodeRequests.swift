// The list of the control socket's requests, and the request `health`.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevineSecurity
import GrapevineTransport

extension ControlRequest {
  /// All requests, in the order in which errors list them. Docs/control-socket.md describes them.
  static func all(
    of node: GossipNode, _ configuration: GossipNode.Configuration = .init(), tuples rules: TupleRules?,
    keys: ClusterKeys? = nil, policy: KeptPolicy = KeptPolicy(), tags: AgentTags? = nil, listeners: Listeners,
    redis: AgentRedis? = nil, held: HeldTuples = HeldTuples(), reloads: ReloadCounts = ReloadCounts(),
    status: AgentStatus = AgentStatus(), roles: RoleRequests? = nil, standingOffers: [String] = [],
    part: @escaping @Sendable () async -> Farewell = { Farewell() }, end: @escaping @Sendable () -> Void = {}
  ) -> [ControlRequest] {
    let tags = tags ?? AgentTags(given: configuration.core.membership?.tags ?? [:])
    let own: OwnFiles = OwnFiles(keys: keys?.file, directory: configuration.dataDirectory)
    let (turns, valueLimit): (BackupTurns, Int) = (BackupTurns(), rules?.valueLimit ?? 0)
    let requests: [ControlRequest] = [
      members(node), watch(node), Self.tags(node, tags), health(node, status),
      tupleGet(node), tuplePut(node, held, valueLimit: valueLimit), tupleRemove(node, held),
      tupleList(node), tupleWatch(node), tupleCount(node),
      tupleBackup(node, turns, sparing: own), tupleRestore(node, turns, valueLimit: valueLimit),
      tupleImport(node, turns, valueLimit: valueLimit),
      send(node), broadcast(node), ask(node), question(node, listeners.names), reply(node),
      listen(listeners), events(listeners),
      Self.keys(keys, policy), clusterKeys(keys, of: node), links(of: node),
      info(node, configuration, listeners.handlers, redis, reloads, status), counters(node, listeners, redis),
      roundTrip(node), near(node), owner(node, standingOffers: standingOffers), keepOpen(held),
      join(node), leave(part, end), forget(node), setTags(node, tags), removeTags(node, tags),
    ]
    return requests + (roles?.all ?? []) + (configuration.cut.map { [deaf($0)] } ?? [])
  }

  /// Lets further requests follow on the connection.
  static func keepOpen(_ held: HeldTuples = HeldTuples()) -> ControlRequest {
    let usage: String = "keep-open [reports]"
    var request = ControlRequest(name: "keep-open", usage: usage) { words, answer in
      guard words.isEmpty || words == ["reports"] else { throw ControlFailure("usage: \(usage)") }
      if !words.isEmpty { held.report(to: answer) }
      try await end(answer) { _ in }
    }
    (request.isLong, request.keepsOpen) = (true, { $0.isEmpty || $0 == [Array("reports".utf8)] })
    return request
  }

  private static func health(_ node: GossipNode, _ status: AgentStatus) -> ControlRequest {
    ControlRequest(name: "health", usage: "health") { words, answer in
      try Self.check(words, of: "health")
      let problem: TupleError? = await node.clockFailure
      let (health, lifecycle) = (await node.members.localHealth, await status.lifecycle(of: node))
      let (isReady, progress, isCutOff) = (await node.isReady, await node.tupleProgress, await node.isCutOff)
      let (lacksTuples, paused): (Bool, [String]) = (await node.lacksTuples, await node.pausedRoles)
      try await answer.postEnd { object in
        object.field("member", node.identity.description)
        object.field("lifecycle", "\(lifecycle)")
        object.field("ready", isReady)
        object.field("cutOff", isCutOff)
        if lacksTuples { object.field("lacksTuples", true) }
        if !paused.isEmpty { object.field("paused", list: paused) }
        object.field(of: progress)
        object.field("localHealth", health)
        if let problem { object.field("problem", "\(problem)") }
      }
    }
  }

  /// Refuses arguments that the request has no use for.
  static func check(_ words: [String], of name: String) throws(ControlFailure) {
    guard let first = words.first else { return }
    throw ControlFailure("\(name) accepts no arguments, but got \(quoted(first))")
  }
}

extension JSONWriter {
  /// Adds how many tuples were received, while some are missing.
  mutating func field(of progress: TupleProgress?) {
    guard let progress else { return }
    field("tupleProgress") { object in
      object.field("present", progress.present)
      object.field("expected", progress.expected)
    }
  }
}
