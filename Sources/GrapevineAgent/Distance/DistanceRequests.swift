// The control socket's requests about distances: nothing is sent for them.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  static func roundTrip(_ node: GossipNode) -> ControlRequest {
    ControlRequest(name: "rtt", usage: "rtt MEMBER [MEMBER]") { words, answer in
      guard (1...2).contains(words.count) else {
        throw ControlFailure("found \(words.count) members; it is rtt MEMBER [MEMBER]")
      }
      let from = try await member(words.count == 2 ? words[0] : nil, of: node)
      let to = try await member(words.last, of: node)
      let distance = await Distance(from: from, to: to, of: node)
      if let reason = distance.reason { throw ControlFailure(reason, reason: "noCoordinate") }
      try await answer.postEnd { object in
        object.field("from", from.label)
        object.field("to", to.label)
        let gone = [from, to].filter { !$0.isLiving }.map { "\($0.label) has \($0.status)" }
        if !gone.isEmpty { object.field("gone", list: gone) }
        distance.write(to: &object)
      }
    }
  }

  static func near(_ node: GossipNode) -> ControlRequest {
    ControlRequest(name: "near", usage: "near [MEMBER]") { words, answer in
      guard words.count <= 1 else {
        throw ControlFailure("found \(words.count) members; it is near [MEMBER]")
      }
      let from = try await member(words.first, of: node)
      if let reason = await Distance(from: from, to: from, of: node).reason {
        throw ControlFailure(reason, reason: "noCoordinate")
      }
      var distances: [Distance] = []
      for member in await node.members.all {
        distances.append(await Distance(from: from, to: member, of: node))
      }
      let byID = Dictionary(distances.map { ($0.member.id, $0) }) { first, _ in first }
      try await list(distances.sorted().map(\.member), of: node, node.readState, answer) {
        member, object in
        byID[member.id]?.write(to: &object)
      }
    }
  }

  /// Returns the member with a name, an address or an id; without one, the agent itself.
  static func member(_ word: String?, of node: GossipNode) async throws -> Member {
    guard let word else {
      if let own = await node.members.own { return own }
      throw ControlFailure("the agent is not a member of a cluster")
    }
    var found = await node.members.member(named: word)
    if found == nil { found = await node.members.all.first { $0.id.description == word } }
    if let found { return found }
    throw ControlFailure(
      "no member has the name or address \(quoted(word)): `grapevine members` lists the members",
      reason: "unknown")
  }
}

/// How far a member is from another one, or why that is unknown.
struct Distance: Sendable, Comparable {
  var member: Member
  var estimate: RoundTripEstimate?
  /// Why there is no estimate.
  var reason: String?

  init(from: Member, to member: Member, of node: GossipNode) async {
    self.member = member
    estimate = await node.members.roundTrip(from: from.id, to: member.id)
    guard estimate == nil else { return }
    let own = await node.members.own
    // Checks the agent first: without a coordinate of its own, it may know none of others.
    for end in [own, from, member].compactMap(\.self) {
      let known = await node.members.roundTrip(from: end.id, to: end.id)
      guard known == nil else { continue }
      reason = end.id == own?.id ? Self.ownReason : "\(end.label) has no coordinate: \(Self.reason(end))"
      return
    }
    reason = "the coordinates have just changed: ask again"
  }

  private static let ownReason =
    "the agent has no coordinate: it has not measured a round trip yet, or coordinates are off"

  private static func reason(_ member: Member) -> String {
    guard member.isLiving else { return "it has \(member.status)" }
    return "it has announced none yet, so try again in a minute; or it runs with --coordinates off"
  }

  /// Sorts the nearest first, and those of unknown distance last.
  static func < (left: Distance, right: Distance) -> Bool {
    switch (left.estimate, right.estimate) {
    case (let one?, let other?) where one.time != other.time: one.time < other.time
    case (_?, nil): true
    case (nil, _?): false
    default: left.member.label < right.member.label
    }
  }

  static func == (left: Distance, right: Distance) -> Bool {
    left.member == right.member && left.estimate == right.estimate
  }

  func write(to object: inout JSONWriter) {
    if let estimate {
      object.field("estimate", estimate.time.asNanoseconds)
      object.field("estimateError", estimate.error)
    }
    if let reason { object.field("noEstimate", reason) }
  }
}
