// The control socket's requests that change the cluster: join, leave, forget, tags.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  static func join(_ node: GossipNode) -> ControlRequest {
    ControlRequest(name: "join", usage: "join CONTACT...") { words, answer in
      guard !words.isEmpty else { throw ControlFailure("a seed is missing; usage: join CONTACT...") }
      let member = try await Meeting(node: node, contacts: words).member()
      try await answer.postEnd { object in
        MemberReport.names(of: member, &object)
      }
    }
  }

  /// Leaves the cluster, answers, and ends the process.
  static func leave(
    _ part: @escaping @Sendable () async -> Farewell, _ end: @escaping @Sendable () -> Void
  ) -> ControlRequest {
    ControlRequest(name: "leave", usage: "leave") { words, answer in
      try Self.check(words, of: "leave")
      let farewell = await part()
      defer { end() }
      try await answer.postEnd { object in
        object.field("handedOver", farewell.isHandedOver)
        if !farewell.warnings.isEmpty { object.field("warning", farewell.warnings.joined(separator: "; ")) }
      }
      try await answer.room()
    }
  }

  static func forget(_ node: GossipNode) -> ControlRequest {
    ControlRequest(name: "forget", usage: "forget MEMBER...") { words, answer in
      guard !words.isEmpty else { throw ControlFailure("a member is missing; usage: forget MEMBER...") }
      var members: [Member] = []
      for word in words { members.append(try await Self.gone(word, of: node)) }
      for member in members { try await Self.forget(member, of: node) }
      let silent = try await node.pollForSilentMembers()
      try await answer.postEnd { object in
        object.field("forgotten", list: members.map(\.label))
        object.field("silent", list: silent.map(\.label))
      }
    }
  }

  /// Returns the member of a name, an address or an id, if it has failed or left.
  private static func gone(_ word: String, of node: GossipNode) async throws -> Member {
    let member: Member = try await Self.member(word, of: node)
    guard !member.isLiving else { throw isLiving(member) }
    return member
  }

  private static func isLiving(_ member: Member) -> ControlFailure {
    ControlFailure(
      "\(member.label) is \(member.status): only members that have failed or left can be forgotten",
      reason: "living")
  }

  private static func forget(_ member: Member, of node: GossipNode) async throws {
    do {
      try await node.members.forget(member.id)
    } catch ForgetError.living {
      throw isLiving(member)
    } catch ForgetError.unknownMember {
      // Another request was faster.
    } catch is ForgetError {
      throw ControlFailure("the agent is not a member of a cluster, or is leaving it")
    }
  }

  static func tags(_ node: GossipNode, _ tags: AgentTags) -> ControlRequest {
    ControlRequest(name: "tags", usage: "tags KEY=VALUE...") { words, answer in
      let new = try Tags.parse(words)
      try await changeTags(node, tags, answer) { $0 = new }
    }
  }

  static func setTags(_ node: GossipNode, _ tags: AgentTags) -> ControlRequest {
    ControlRequest(name: "tag-set", usage: "tag-set [KEY=VALUE...]") { words, answer in
      let new = try Tags.parse(words)
      try refuseRegion(in: new.keys)
      try await changeTags(node, tags, answer) { $0.merge(new) { $1 } }
    }
  }

  static func removeTags(_ node: GossipNode, _ tags: AgentTags) -> ControlRequest {
    ControlRequest(name: "tag-remove", usage: "tag-remove KEY...") { words, answer in
      try refuseRegion(in: words)
      try await changeTags(node, tags, answer) { present in
        for word in words {
          guard present.removeValue(forKey: word) != nil else {
            throw ControlFailure("there is no tag \(quoted(word))", reason: "unknown")
          }
        }
      }
    }
  }

  /// The tag shows the region, and would only hide where the agent's neighbours are chosen.
  private static func refuseRegion(in keys: some Sequence<String>) throws {
    guard keys.contains("region") else { return }
    throw ControlFailure(
      "the tag \"region\" is set by --region: to change it, restart the agent with --region NAME")
  }

  private static func changeTags(
    _ node: GossipNode, _ tags: AgentTags, _ answer: ControlAnswer,
    _ body: (inout [String: String]) throws -> Void
  ) async throws {
    let (changed, failure) = try await tags.change(announce: node.members.setTags, body)
    try await answer.postEnd { object in
      object.field("tags", changed)
      if let failure { object.field("notKept", failure) }
    }
  }
}

/// Looks for members that are named to this agent while it runs.
struct Meeting: Sendable {
  let node: GossipNode
  let contacts: [String]

  /// Time for one of them to become a member. Chosen here: as `joinTimeout`.
  private static let patience = Duration.seconds(15)
  private static let pause = Duration.milliseconds(50)

  /// The first of the contacts that is a member of this agent's cluster, which may be new there.
  func member() async throws -> Member {
    let endpoints = try await resolved()
    let own = await node.members.own?.endpoint ?? node.localEndpoint
    let others = endpoints.filter { $0 != own }
    guard !others.isEmpty else {
      throw ControlFailure("\(contacts.joined(separator: ", ")) is this agent itself")
    }
    await node.meet(others)
    let end = ContinuousClock.now + Self.patience
    while ContinuousClock.now < end {
      if let member = await node.members.all.first(where: { $0.isLiving && others.contains($0.endpoint) }) {
        return member
      }
      try await Task.sleep(for: Self.pause)
    }
    let bound = await node.boundEndpoint
    var advice = JoinObstacle.ofLoopback(bound, others)
    if advice == nil { advice = await JoinObstacle.found(by: node, at: others.map(\.text)) }
    throw ControlFailure(
      "no seed responded (\(others.map(\.text).joined(separator: ", "))): \(advice ?? "no member is there")"
    )
  }

  /// The endpoints of all contacts.
  private func resolved() async throws -> [Endpoint] {
    guard !contacts.contains("lan") else {
      throw ControlFailure("multicast discovery works only at startup: start the agent with --join lan")
    }
    let contacts = contacts
    let result = await blocking("grapevine-names") { () -> Result<[Endpoint], AddressError> in
      do throws(AddressError) {
        var endpoints: [Endpoint] = []
        for contact in contacts { endpoints += try Endpoint.resolve(contact) }
        return .success(endpoints)
      } catch {
        return .failure(error)
      }
    }
    return try result.get()
  }
}
