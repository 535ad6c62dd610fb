// One key change for all members: an agent sends it to all others, and reports which of them lack a key.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineSecurity

/// The keys of a member, or why they are not known.
struct MemberKeys: Sendable {
  let member: Member
  var state: KeysState?
  var fault = "did not respond"

  func write(to object: inout JSONWriter) {
    MemberReport.names(of: member, &object)
    if let state { state.write(to: &object) } else { object.field("fault", fault) }
  }
}

/// Changes the keys of all members through one agent.
struct SharedKeys: Sendable {
  let keys: ClusterKeys
  let node: GossipNode

  /// The result of a change.
  struct Outcome: Sendable {
    var members: [MemberKeys]
    /// Members that do not have the keys they should have.
    var missing: [MemberKeys]
    /// Whether the change was attempted rather than refused.
    var isDone = true
    /// Members that have failed or left: they are locked out when they return without the key.
    var away: [Member] = []
  }

  /// The timeout for others to write their files. Chosen here: a disk needs far less.
  private static let answerTime = Duration.seconds(5)

  /// Applies a change here and on all other members.
  ///
  /// A key is not used before all members have it, and not retired while any member seals with it.
  ///
  /// - Parameter isForced: Whether to ignore members that lack the key, still seal with it, or do not answer.
  func carryOut(_ change: KeysChange, isForced: Bool) async throws -> Outcome {
    switch change {
    case .list:
      let members = try await ask(.list)
      let known = Set(members.flatMap { $0.state?.names ?? [] })
      return Outcome(members: members, missing: members.filter { Set($0.state?.names ?? []) != known })
    case .install(let file):
      let ids = try KeyFile.read(file).ids
      try keys.install(file: file)
      let names = Set(ids.map(\.description))
      return try await outcome(of: .install(ids)) { !names.isSubset(of: $0.names) }
    case .use(let id):
      let refusal = try await refusal(isForced) { !$0.names.contains(id.description) }
      if let refusal { return refusal }
      try keys.use(id)
      return try await outcome(of: .use(id)) { $0.sealing != id.description }
    case .retire(let id):
      let refusal = try await refusal(isForced) { $0.sealing == id.description }
      if let refusal { return refusal }
      try keys.retire(id)
      return try await outcome(of: .retire(id)) { $0.names.contains(id.description) }
    case .keep:
      throw ControlFailure("keep must be run on each remaining member separately: grapevine keys keep KEY")
    case .policy:
      throw ControlFailure("the policy must be set on each agent separately: grapevine keys policy STEP")
    }
  }

  private func outcome(
    of change: SharedKeyChange, isMissing: (KeysState) -> Bool
  ) async throws -> Outcome {
    let members = try await ask(change)
    return Outcome(members: members, missing: members.filter { $0.state.map(isMissing) ?? true })
  }

  /// Returns why a change must not be made yet; nil when it may be.
  private func refusal(_ isForced: Bool, isMissing: (KeysState) -> Bool) async throws -> Outcome? {
    guard !isForced else { return nil }
    var outcome = try await outcome(of: .list, isMissing: isMissing)
    outcome.isDone = false
    return outcome.missing.isEmpty ? nil : outcome
  }

  /// Sends a change to all other members. Returns their keys and this agent's own.
  private func ask(_ change: SharedKeyChange) async throws -> [MemberKeys] {
    let frame = try keys.seal(change, by: node.identity)
    // A member that does not answer may be declared failed before the timeout, and must still be listed.
    let asked = await node.members.all.filter(\.isLiving)
    var answers: [StableID: JSONValue] = [:]
    for await answer in try await node.inquire(Inquiry.keys(frame).bytes, within: Self.answerTime) {
      answers[answer.sender] = try? JSONReader.read(answer.payload[...])
    }
    return asked.map { member in
      if member.run == node.identity { return MemberKeys(member: member, state: KeysState(keys)) }
      guard let answer = answers[member.id] else { return MemberKeys(member: member) }
      return MemberKeys(
        member: member, state: KeysState(answer), fault: answer["error"]?.text ?? "sent an invalid reply")
    }
  }
}

extension ControlRequest {
  /// Shows or changes the keys of all members.
  static func clusterKeys(_ keys: ClusterKeys?, of node: GossipNode) -> ControlRequest {
    ControlRequest(
      name: "cluster-keys", usage: "cluster-keys [install FILE | use KEY | retire KEY] [force]"
    ) { words, answer in
      let isForced = words.count > 1 && words.last == "force"
      let change = try KeysChange(request: isForced ? words.dropLast() : words)
      guard let keys else {
        throw ControlFailure("this agent runs without encryption: start it with --keys FILE")
      }
      var outcome = try await SharedKeys(keys: keys, node: node).carryOut(change, isForced: isForced)
      outcome.away = await node.members.all.filter { !$0.isLiving }
      try await answer.list(outcome.members) { member, writer in writer.object { member.write(to: &$0) } }
      try await answer.postEnd { object in
        object.field("done", outcome.isDone)
        object.field("members", outcome.members.count)
        object.field("missing", list: outcome.missing.map { $0.member.label })
        object.field("away", list: outcome.away.map(\.label))
      }
    }
  }
}
