// The control socket's requests that list and watch members.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  static func members(_ node: GossipNode) -> ControlRequest {
    ControlRequest(name: "members", usage: "members") { words, answer in
      try Self.check(words, of: "members")
      let state: ReadState = await node.readState
      let lonely = await node.lonelyMember.map { [$0] } ?? []
      try await list(lonely + (await node.members.all), of: node, state, answer)
    }
  }

  static func watch(_ node: GossipNode) -> ControlRequest {
    var request = ControlRequest(name: "watch", usage: "watch") { words, answer in
      try Self.check(words, of: "watch")
      let state: ReadState = await node.readState
      let lonely = await node.lonelyMember.map { [$0] } ?? []
      let watch = await node.members.watch()
      try await list(lonely + watch.present, of: node, state, answer)
      // The node has no event for its own join.
      let isListed: Bool = (lonely + watch.present).contains { $0.run == node.identity }
      let announced = BackPressure()
      let entry: Task<Void, any Error> = Task {
        defer { announced.finish() }
        if !isListed { try await announceJoin(of: node, answer) }
        guard !state.isReady else { return }
        repeat { try await Task.sleep(for: .milliseconds(50)) } while await !node.isReady
        try await announceReadiness(answer)
      }
      defer { entry.cancel() }
      for await event in watch.events {
        let at = MonotonicClock.now().nanoseconds
        try await answer.post { MemberReport.event(event, at: at, own: node.identity, &$0) }
        // The changes for a slow client wait in the watch, where they merge. The line `ready` must not overtake any.
        if announced.isFinished { try await answer.room() }
      }
    }
    (request.isLong, request.isEndless, request.mayPause) = (true, true, true)
    return request
  }

  /// Adds the agent itself to a watch that began while it joined.
  private static func announceJoin(of node: GossipNode, _ answer: ControlAnswer) async throws {
    while await node.lifecycle != .connected { try await Task.sleep(for: .milliseconds(50)) }
    let lonely: Member? = await node.lonelyMember
    guard let own = await node.members.own ?? lonely else { return }
    let event = MemberEvent(change: .joined, member: own)
    try await answer.post {
      MemberReport.event(event, at: MonotonicClock.now().nanoseconds, own: node.identity, &$0)
    }
  }

  /// The members and, as the end of the list, how many there are.
  ///
  /// - Parameter more: Writes further fields of a member.
  static func list(
    _ members: [Member], of node: GossipNode, _ state: ReadState, _ answer: ControlAnswer,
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
    try await answer.postEnd { object in
      object.field("counts") { counts in
        for status in MemberStatus.allCases {
          counts.field(.escaping("\(status)"), members.count { $0.status == status })
        }
      }
      object.fields(of: state)
      object.field("localHealth", health)
      object.field("refused", counters.membersRefused)
      object.field("forgotten", counters.membersForgotten)
      object.field("at", MonotonicClock.now().nanoseconds)
    }
  }
}
