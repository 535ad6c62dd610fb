// Finds the members that lack a message or may have missed a command: those that report so, and those that do
// not answer.

import Grapevine
import GrapevineCore

extension GossipNode {
  /// The timeout for agents to report whether they have a message. Chosen here: a running one needs far less.
  private static let answerTime = Duration.seconds(2)

  /// Returns those of `members` that are not known to have received a message of this node.
  func members(_ members: [Member], without sequence: UInt64) async throws -> [Member] {
    let holders = try await pollMembers(with: .holds(sequence)) { $0.hasPrefix(#"{"holds":true"#) }
    return members.filter { !holders.contains($0.id) }
  }

  /// Returns the living members that answer no inquiry.
  func pollForSilentMembers() async throws -> [Member] {
    let others = await members.all.filter { $0.isLiving && $0.run != identity }
    guard !others.isEmpty else { return [] }
    let present = try await pollMembers(with: .holds(0)) { _ in true }
    return others.filter { !present.contains($0.id) }
  }

  private func pollMembers(with inquiry: Inquiry, whereJSON matches: (String) -> Bool) async throws -> Set<
    StableID
  > {
    var senders: Set<StableID> = []
    for await answer in try await inquire(inquiry.bytes, within: Self.answerTime) where matches(answer.text) {
      senders.insert(answer.sender)
    }
    return senders
  }
}
