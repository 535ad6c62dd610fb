// The control socket's requests about the node.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineSecurity
import GrapevineTransport

extension ControlRequest {
  /// All requests, in the order in which errors list them. Docs/control.md describes them.
  static func all(
    of node: GossipNode, _ configuration: GossipNode.Configuration = .init(), tuples rules: TupleRules?,
    keys: ClusterKeys? = nil, tags: AgentTags? = nil, listeners: Listeners,
    part: @escaping @Sendable () async -> Farewell = { Farewell() }, end: @escaping @Sendable () -> Void = {}
  ) -> [ControlRequest] {
    let tags = tags ?? AgentTags(given: configuration.core.membership?.tags ?? [:])
    return [members(node), watch(node), Self.tags(node, tags), health(node)] + tuples(of: node, rules: rules)
      + talk(of: node, listeners) + [listen(listeners), events(listeners)]
      + [Self.keys(keys), clusterKeys(keys, of: node), links(of: node)]
      + info(of: node, configuration, listeners)
      + distances(of: node)
      + membership(of: node, tags: tags, part: part, end: end) + (configuration.cut.map { [deaf($0)] } ?? [])
  }

  private static func members(_ node: GossipNode) -> ControlRequest {
    ControlRequest(name: "members", usage: "members") { words, answer in
      try Self.check(words, of: "members")
      let lonely = await node.lonelyMember.map { [$0] } ?? []
      try await list(lonely + (await node.members.all), of: node, answer)
    }
  }

  private static func watch(_ node: GossipNode) -> ControlRequest {
    var request = ControlRequest(name: "watch", usage: "watch") { words, answer in
      try Self.check(words, of: "watch")
      let lonely = await node.lonelyMember.map { [$0] } ?? []
      let watch = await node.members.watch()
      try await list(lonely + watch.present, of: node, answer)
      for await event in watch.events {
        let at = MonotonicClock.now().nanoseconds
        try await answer.post { MemberReport.event(event, at: at, own: node.identity, &$0) }
      }
    }
    request.isLong = true
    return request
  }

  private static func tags(_ node: GossipNode, _ tags: AgentTags) -> ControlRequest {
    ControlRequest(name: "tags", usage: "tags KEY=VALUE...") { words, answer in
      let new = try Tags.parse(words)
      try await change(node, tags, answer) { $0 = new }
    }
  }

  private static func health(_ node: GossipNode) -> ControlRequest {
    ControlRequest(name: "health", usage: "health") { words, answer in
      try Self.check(words, of: "health")
      let (health, lifecycle) = (await node.members.localHealth, await node.lifecycle)
      let (isReady, progress) = (await node.isReady, await node.tupleProgress)
      try await answer.post { writer in
        writer.object { object in
          object.field("end", true)
          object.field("member", node.identity.description)
          object.field("lifecycle", "\(lifecycle)")
          object.field("ready", isReady)
          object.field(of: progress)
          object.field("localHealth", health)
        }
      }
    }
  }

  /// Refuses words that the request has no use for.
  static func check(_ words: [String], of name: String) throws(ControlFailure) {
    guard let first = words.first else { return }
    throw ControlFailure("found \(quoted(first)) behind \(name), which stands alone")
  }

  /// The members and, as the end of the list, how many there are.
  ///
  /// - Parameter more: Writes further fields of a member.
  static func list(
    _ members: [Member], of node: GossipNode, _ answer: ControlAnswer,
    more: @escaping @Sendable (Member, inout JSONWriter) -> Void = { _, _ in }
  ) async throws {
    let health = await node.members.localHealth
    let counters = await node.statistics.core
    let own = node.identity
    let roundTrips = await node.members.roundTrips
    try await answer.list(members) { member, writer in
      writer.object { object in
        MemberReport.fields(of: member, &object)
        if let time = roundTrips[member.id] { object.field("roundTrip", time.asNanoseconds) }
        if member.run == own { object.field("self", true) }
        more(member, &object)
      }
    }
    try await answer.post { writer in
      writer.object { object in
        object.field("end", true)
        object.field("counts") { counts in
          for status in MemberStatus.allCases {
            counts.field("\(status)", members.count { $0.status == status })
          }
        }
        object.field("localHealth", health)
        object.field("refused", counters.membersRefused)
        object.field("forgotten", counters.membersForgotten)
        object.field("at", MonotonicClock.now().nanoseconds)
      }
    }
  }
}

extension JSONWriter {
  /// Adds how many tuples have come, while some are missing.
  mutating func field(of progress: TupleProgress?) {
    guard let progress else { return }
    field("tupleProgress") { object in
      object.field("present", progress.present)
      object.field("expected", progress.expected)
    }
  }
}
