// The control socket's requests about the agent itself: identity, state and counters.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

extension ControlRequest {
  static func info(
    _ node: GossipNode, _ configuration: GossipNode.Configuration, _ handlers: Handlers,
    _ server: AgentRedis?, _ reloads: ReloadCounts, _ status: AgentStatus
  ) -> ControlRequest {
    ControlRequest(name: "info", usage: "info") { words, answer in
      try Self.check(words, of: "info")
      let problem: TupleError? = await node.clockFailure
      let paused: [String] = await node.pausedRoles
      let state = await AgentState(node, configuration, status)
      let redis: AgentRedis.Report? = await server?.report
      try await answer.list(state.neighbours) { neighbour, writer in
        writer.object { neighbour.write(to: &$0) }
      }
      try await answer.postEnd { object in
        state.write(to: &object)
        if let problem { object.field("problem", "\(problem)") }
        object.field("pausedRoles", paused.count)
        if !paused.isEmpty { object.field("paused", list: paused) }
        object.field("unappliedKeys", handlers.unappliedCount)
        object.field("reloads", reloads.succeeded.load(ordering: .acquiring))
        object.field("failedReloads", reloads.failed.load(ordering: .acquiring))
        if let url = status.pageURL() { object.field("page", url) }
        redis?.writeState(to: &object)
      }
    }
  }

  static func counters(_ node: GossipNode, _ listeners: Listeners, _ server: AgentRedis?)
    -> ControlRequest
  {
    ControlRequest(name: "counters", usage: "counters") { words, answer in
      try Self.check(words, of: "counters")
      await node.flushBroadcasts()
      let statistics = await node.statistics
      let redis: AgentRedis.Report? = await server?.report
      try await answer.postEnd { object in
        object.field("messagesSent", listeners.sentCount)
        Report.fields(of: statistics, &object)
        redis?.writeCounters(to: &object)
      }
    }
  }
}

/// The state of an agent.
struct AgentState: Sendable {
  /// A neighbour with the name of its member, if that is known.
  struct Neighbour: Sendable {
    var link: GossipNode.Neighbour
    var name: String?

    func write(to object: inout JSONWriter) {
      object.field("neighbour", link.member.description)
      if let name { object.field("name", name) }
      object.field("address", link.address)
      if link.roundTrip > .zero { object.field("roundTrip", link.roundTrip.asNanoseconds) }
    }
  }

  let neighbours: [Neighbour]
  private let node: GossipNode
  private let configuration: GossipNode.Configuration
  private let own: Member?
  private let bound: Endpoint
  private let counts: MemberCounts
  private let localHealth: Int
  private let lifecycle: Lifecycle
  private let isReady: Bool
  private let isCutOff: Bool
  private let lacksTuples: Bool
  private let progress: TupleProgress?
  private let tuples: Int
  private let removals: TupleRemovals?
  private let statistics: GossipNode.Statistics
  private let backlog: Backlog
  private let kept: (bytes: Int, budget: Int?, seconds: Int)
  /// The members that senders wait for, and those that they have left behind.
  private let slow: (awaited: [String], leftBehind: [String])
  private let sending: SendingRules
  /// The number of living members in each region, and those in none where others are in some.
  private let regions: [String: Int]
  private let strays: [String]
  /// The member that carries messages between this one's region and others.
  private let gateway: String?
  private let fills: [TableFill]
  private let treeReason: TreeReason?

  init(_ node: GossipNode, _ configuration: GossipNode.Configuration, _ status: AgentStatus) async {
    (self.node, self.configuration) = (node, configuration)
    let members = await node.members.all
    var names: [MemberID: String] = [:]
    for member in members { names[member.run] = member.name }
    neighbours = await node.neighbours.map { Neighbour(link: $0, name: names[$0.member]) }
    let living = members.filter(\.isLiving)
    regions = Dictionary(
      living.compactMap { member in member.tags["region"].map { ($0, 1) } }, uniquingKeysWith: +)
    strays = regions.isEmpty ? [] : living.filter { $0.tags["region"] == nil }.map(\.label)
    let run = await node.gateway
    gateway = members.first { $0.run == run }?.label
    let lonely = await node.lonelyMember
    own = await node.members.own ?? lonely
    var counts = await node.members.counts
    if lonely != nil { counts.alive += 1 }
    self.counts = counts
    localHealth = await node.members.localHealth
    lifecycle = await status.lifecycle(of: node)
    (isReady, isCutOff, lacksTuples) = (await node.isReady, await node.isCutOff, await node.lacksTuples)
    progress = await node.tupleProgress
    tuples = await node.tuples.count
    removals = await node.tuples.removals
    statistics = await node.statistics
    bound = await node.boundEndpoint
    backlog = await node.backlog
    (kept, fills) = (await node.kept, await node.fills)
    let labels = await node.slowMembers.map { slow in
      (
        slow.isLeftBehind,
        members.first { $0.run == slow.run }?.label ?? String(slow.run.description.prefix(8))
      )
    }
    slow = (labels.filter { !$0.0 }.map(\.1), labels.filter(\.0).map(\.1))
    sending = await node.sendingLimits
    treeReason = await node.treeReason
  }

  func write(to object: inout JSONWriter) {
    object.field("version", Release.version)
    object.field("process", getpid())
    object.field("member", node.identity.description)
    if let own {
      object.field("id", own.id.description)
      if let name = own.name { object.field("name", name) }
      object.field("tags", own.tags)
      object.field("since", own.since.nanoseconds)
    }
    object.field("address", own?.endpoint.text ?? node.localEndpoint.text)
    object.field("bound", bound.text)
    if !configuration.core.clusterName.isEmpty { object.field("cluster", configuration.core.clusterName) }
    if let other = configuration.core.otherClusterName {
      object.field("otherCluster", other.isEmpty ? "-" : other)
    }
    if let directory = configuration.dataDirectory {
      object.field("data", directory)
      object.field("dataPath", SharedFiles.absolute(directory))
    }
    object.field("seals", node.sealing.seals)
    object.field("acceptsPlain", node.sealing.acceptsPlain)
    object.field("openToNetwork", node.isOpenToNetwork)
    object.field("lifecycle", "\(lifecycle)")
    object.field("ready", isReady)
    object.field(of: progress)
    object.field("localHealth", localHealth)
    object.field("counts") { $0.fields(of: counts) }
    if !regions.isEmpty { object.field("regions") { writeRegions(to: &$0) } }
    if !strays.isEmpty { object.field("withoutRegion", list: strays) }
    if let gateway { object.field("gateway", gateway) }
    object.field("neighbours", neighbours.count)
    object.field("path", treeReason == nil ? "oneHop" : "tree")
    if let treeReason { object.field("treeReason", treeReason.rawValue) }
    object.field("cutOff", isCutOff)
    if lacksTuples { object.field("lacksTuples", true) }
    object.field("slowMembers", slow.awaited.count + slow.leftBehind.count)
    if !slow.awaited.isEmpty { object.field("slow", list: slow.awaited) }
    if !slow.leftBehind.isEmpty { object.field("leftBehind", list: slow.leftBehind) }
    object.field("tuples", tuples)
    if let removals {
      object.field("removals") { object in
        object.field("count", removals.count)
        object.field("until", removals.until)
      }
    }
    object.field("keptBytes", kept.bytes)
    object.field("keptSeconds", kept.seconds)
    object.field("waiting") { writeWaiting(to: &$0) }
    object.field("fillPercent") { for fill in fills { $0.field(.escaping(fill.table), fill.percent) } }
    object.field("limits") { writeLimits(to: &$0) }
    object.field("at", MonotonicClock.now().nanoseconds)
  }

  private func writeRegions(to object: inout JSONWriter) {
    for (name, count) in regions.sorted(by: { $0.key < $1.key }) { object.field(.escaping(name), count) }
  }

  private func writeWaiting(to object: inout JSONWriter) {
    object.field("messagesForNeighbours", backlog.forNeighbours)
    object.field("messagesToConfirm", backlog.unconfirmed)
    object.field("largeMessages", backlog.transfers)
    object.field("messagesForOthers", backlog.heldBack)
    if backlog.linksAtLimit > 0 { object.field("neighboursAtRateLimit", backlog.linksAtLimit) }
    if let store = statistics.tupleStore { object.field("tuplesForDisk", store.pending) }
  }

  private func writeLimits(to object: inout JSONWriter) {
    if let rules = configuration.core.membership { object.field("members", rules.capacity) }
    object.field("neighbours", configuration.core.viewCapacity)
    if let rules = configuration.core.tuples {
      object.field("tuples", rules.capacity)
      object.field("tupleBytes", rules.bytes)
      object.field("valueBytes", rules.valueLimit)
    }
    object.field("messageBytes", node.inputLimit)
    if let budget = kept.budget {
      object.field("keptBytes", min(budget, configuration.core.memoryBudget ?? .max))
    }
    object.field("directBytes", node.directLimit)
    object.field("questionBytes", node.questionLimit)
    if let rate = sending.rate { object.field("rate", rate) }
    if let rate = sending.linkRate { object.field("linkRate", rate) }
  }
}

extension JSONWriter {
  /// Writes the number of members in each status.
  mutating func fields(of counts: MemberCounts) {
    field("alive", counts.alive)
    field("suspect", counts.suspect)
    field("failed", counts.failed)
    field("left", counts.left)
  }
}
