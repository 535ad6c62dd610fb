// A copy of all deliveries, beside the node's readers.

import GrapevineCore

/// Something that a node delivered.
package enum Overheard: Sendable {
  /// A broadcast to all members, or to the subscribers of its topic.
  case message(Message)
  /// To this member alone.
  case direct(DirectMessage)
  /// A question, whether or not it is answered.
  case question(MemberQuestion)
  /// The node has become a member; nothing was delivered.
  case joined
}

extension GossipNode {
  /// Calls `body` with everything that is delivered from now on, also with messages that readers miss.
  ///
  /// `body` runs on the node's thread and must not block. Nil removes the callback.
  package func overhear(_ body: (@Sendable (Overheard) -> Void)?) {
    client.overhear = body
    client.directInbox.overhear = body
  }
}

extension GossipNode {
  /// Returns the member of a run.
  package func member(ofRun run: MemberID) -> Member? { client.driver.node.members.first { $0.run == run } }
}

extension DeliveryBatch {
  /// Calls `body` with each message. One that keeps the message keeps the batch.
  func tell(_ body: (Overheard) -> Void) {
    let (records, payloads) = buffer.contents
    for index in 0..<buffer.count { body(.message(Message(records[index], payloads: payloads, in: self))) }
  }
}
