// The links between all members, and the failures that each detected. An agent queries all others at a
// bounded rate.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport
import Synchronization

/// The links of all members, as last reported.
final class ClusterLinks: Sendable {
  struct State: Sendable {
    var members: [(id: StableID, links: MemberLinks, failures: [MemberFailure])] = []
    /// Living members that did not respond, such as nodes without an agent.
    var silent: [StableID] = []
    /// In milliseconds since 1970.
    var time: UInt64 = 0

    /// The links and failures without their times, which always change.
    fileprivate var shape: [StableID: [String]] {
      members.reduce(into: [:]) { shape, member in
        shape[member.id] =
          member.links.links.map { "\($0.member) \($0.isTree)" }
          + member.failures.map { "\($0.member) \($0.failed != nil) \($0.returned != nil)" }
      }
    }
  }

  private struct Latest {
    var state = State()
    var askedAt: Instant?
    /// The earliest time of the next query, whatever changes.
    var earliest = Instant(nanoseconds: 0)
    /// Whether the links changed between the last two queries.
    var isMoving = true
    /// The members and the agent's own links when all were asked.
    var seen: [String] = []
  }

  /// The timeout for answers. Chosen here: far more than a running agent needs.
  private static let answerTime = Duration.seconds(1)
  /// Average answers per second; each is a small datagram plus its acknowledgement. Chosen here: a cluster of
  /// 1,000 members is queried every 20 s.
  private static let answerRate: UInt64 = 50
  /// The shortest time between two inquiries. Chosen here.
  private static let shortestPause: Nanoseconds = 900_000_000
  /// The factor by which that time grows while nothing changes. Chosen here.
  private static let calm: Nanoseconds = 10

  private let node: GossipNode
  private let latest = Mutex(Latest())

  init(_ node: GossipNode) { self.node = node }

  /// Returns the links of all members. The rate limits above hold however many clients call this.
  func state() async throws -> State {
    let now = MonotonicClock.now()
    if let state = latest.withLock({ $0.earliest > now ? $0.state : nil }) { return state }
    let members = await node.members.all.filter(\.isLiving)
    let pause = max(Self.shortestPause, UInt64(members.count) * 1_000_000_000 / Self.answerRate)
    let seen =
      members.map(\.run.description) + (await MemberLinks(of: node, among: members)).links.map(\.member)
    let isDue = latest.withLock { latest in
      let isCalm = !latest.isMoving && latest.seen == seen
      if let last = latest.askedAt, now.since(last) < pause * (isCalm ? Self.calm : 1) { return false }
      (latest.askedAt, latest.earliest, latest.seen) = (now, now + pause, seen)
      return true
    }
    guard isDue else { return latest.withLock { $0.state } }
    let state = try await ask(members)
    latest.withLock { latest in
      latest.isMoving = latest.state.shape != state.shape
      latest.state = state
    }
    return state
  }

  private func ask(_ members: [Member]) async throws -> State {
    var told: [StableID: (links: MemberLinks, failures: [MemberFailure])] = [:]
    if members.count > 1 {
      for await answer in try await node.inquire(Inquiry.links.bytes, within: Self.answerTime) {
        guard let value = try? JSONReader.read(answer.payload[...]), let links = MemberLinks(value) else {
          continue
        }
        told[answer.sender] = (links, MemberFailure.list(value, now: WallClock.milliseconds()))
      }
    }
    if let own = await node.members.own {
      told[own.id] = (await MemberLinks(of: node, among: members), [])
    }
    return State(
      members: members.compactMap { member in told[member.id].map { (member.id, $0.links, $0.failures) } },
      silent: members.map(\.id).filter { told[$0] == nil }, time: WallClock.milliseconds())
  }
}

extension ControlRequest {
  /// Returns the request that lists the links between all members, and the failures that the others detected.
  static func links(of node: GossipNode) -> ControlRequest {
    let links = ClusterLinks(node)
    return ControlRequest(name: "links", usage: "links") { words, answer in
      try check(words, of: "links")
      let state = try await links.state()
      try await answer.list(state.members) { member, writer in
        writer.object { object in
          object.field("id", member.id.description)
          if !member.failures.isEmpty { object.field("failures", json: member.failures.json) }
          object.field("links", json: member.links.json)
        }
      }
      try await answer.postEnd { object in
        object.field("asked", state.members.count + state.silent.count)
        object.field("silent", list: state.silent.map(\.description))
        object.field("time", state.time)
      }
    }
  }
}
