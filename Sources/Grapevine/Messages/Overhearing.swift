// A copy of the direct messages and questions, beside the node's readers.

import GrapevineCore

/// Something that a node has received besides broadcasts.
package enum Overheard: Sendable {
  /// To this member alone.
  case direct(DirectMessage)
  /// A question, whether or not it is answered.
  case question(MemberQuestion)
  /// The node has become a member; nothing was delivered.
  case joined
}

extension GossipNode {
  /// Calls `body` with all of these from now on, also with messages that readers miss.
  ///
  /// `body` runs on the node's thread and must not block. Nil removes the callback.
  package func overhear(_ body: (@Sendable (Overheard) -> Void)?) { client.directInbox.overhear = body }

  /// Returns the member of a run.
  package func member(ofRun run: MemberID) -> Member? { client.driver.node.members.first { $0.run == run } }
}
