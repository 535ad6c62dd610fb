// The request of `grapevine owner`: which member owns a key.

import Grapevine
import GrapevineConsole

extension ControlRequest {
  static func owner(_ node: GossipNode, standingOffers: [String] = []) -> ControlRequest {
    let usage: String = "owner KEY COUNT [ROLE [LEAST]]"
    var request: ControlRequest = ControlRequest(name: "owner", usage: usage) { words, answer in
      let least: Int? = words.count == 4 ? Int(words[3]) ?? -1 : nil
      guard (2...4).contains(words.count), let count = Int(words[1]), count > 0, least ?? 0 >= 0 else {
        throw ControlFailure("usage: \(usage)")
      }
      guard await node.isReady else {
        throw ControlFailure("the agent is not ready: it may not know all members yet")
      }
      // A role that a client serves must not change the default role of a cron job.
      let offered: [String] = await node.offeredRoles.filter {
        standingOffers.isEmpty || standingOffers.contains($0)
      }
      let isNamed: Bool = words.count == 3 || words.count == 4 && !words[2].isEmpty
      guard let name = isNamed ? words[2] : offered.count == 1 ? offered.first : nil else {
        throw ControlFailure(
          offered.isEmpty
            ? "the agent offers no role now: name one with --role, or start it with --offer ROLE"
            : "the agent offers \(offered.count) roles: name one with --role"
        )
      }
      let owners: [KeyOwner]
      do {
        owners = try await node.owners(of: words[0], count: count, in: node.role(name), least: least)
      } catch let doubt as OwnerDoubt {
        throw ControlFailure("the agent cannot confirm the owner: \(doubt)")
      }
      guard !owners.isEmpty else {
        throw ControlFailure("no member offers the role \(quoted(name)): start agents with --offer")
      }
      var labels: [String] = []
      for owner in owners { labels.append(await node.members.label(of: owner.id)) }
      try await answer.postEnd { [labels] object in
        object.field("owners", list: labels)
        object.field("own", owners.contains { $0.run == node.identity })
      }
    }
    // It waits for members, and a question that queued behind others would be answered for a later moment.
    request.isLong = true
    return request
  }
}
