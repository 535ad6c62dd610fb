// The memory that an agent may use, and the limits that follow from it.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineStore

/// An agent's limit of memory: that of `--memory`, or else that of its control group.
struct AgentMemory {
  /// The bytes for the whole process.
  let limit: Int
  /// The groups whose limits the agent shares with other programs; none with `--memory`.
  var groups: [ControlGroup] = []
  /// Whether the agent serves Redis clients.
  var hasRedis: Bool = false

  /// The longest message that the reserve covers: that of the log (Docs/limits.md).
  fileprivate static let shortMessage: Int = 256 << 10

  var profile: AgentProfile { AgentProfile(memory: limit, hasRedis: hasRedis) }

  /// Returns the check of a store against this limit.
  func fit(_ core: Configuration) -> StoreFit {
    StoreFit(budget: profile.budget, rules: core.tuples ?? TupleRules()) { [limit, hasRedis] needed in
      "the agent has \(limit >> 20) MiB, and needs \((needed * (hasRedis ? 2 : 1) + AgentProfile.reserve) >> 20 + 1); raise the limit of its container or unit, or --memory"
    }
  }

  /// Returns the least limit of this process's control group and of its ancestors; nil without one.
  static func ofControlGroup(root: String = "") -> AgentMemory? {
    let groups: [ControlGroup] = ControlGroup.limiting(root: root)
    return groups.map(\.limit).min().map { AgentMemory(limit: $0, groups: groups) }
  }
}

extension GossipNode {
  /// The longest message that an agent reads from its users. It holds such a message twice.
  nonisolated var inputLimit: Int { max(payloadLimit, min(largeLimit, (memoryBudget ?? .max) / 2)) }

  /// Returns the length of a request's message.
  ///
  /// - Throws: When the message is too long, or the agent has no memory for it at present.
  nonisolated func checkedLength(_ words: DirectWords) throws(ControlFailure) -> Int {
    let length: Int = try words.checkedLength(limit: inputLimit)
    guard length > AgentMemory.shortMessage else { return length }
    guard length > freeMemory / 2 else {
      reserveMemory(2 * length)
      return length
    }
    throw ControlFailure(
      "it has \(length) bytes, and the agent has memory for \(max(AgentMemory.shortMessage, freeMemory / 2)) at present: send it "
        + "later or in parts, or give the agent more (--memory)")
  }
}
