// A copy of all deliveries and losses, beside the node's readers.

import GrapevineCore

/// Something that a node delivered or reported.
package enum Overheard: Sendable {
  /// Broadcasts to all members, or to the subscribers of their topics.
  case messages(OverheardMessages)
  /// To this member alone.
  case direct(DirectMessage)
  /// A question, whether or not it is answered.
  case question(MemberQuestion)
  /// The node has become a member; nothing was delivered.
  case joined
  /// An event of the core. The gaps of readers that fell behind are not among them: those messages are overheard.
  case event(Event)
  /// A notice of the core.
  case notice(Notice)
}

/// Messages that were delivered together. Counting them reads none; one that keeps a message keeps the batch.
package struct OverheardMessages: RandomAccessCollection, Sendable {
  fileprivate let batch: DeliveryBatch

  package var startIndex: Int { 0 }
  package var endIndex: Int { batch.buffer.count }

  package subscript(index: Int) -> Message {
    let (records, payloads) = batch.buffer.contents
    return Message(records[index], payloads: payloads, in: batch)
  }
}

extension GossipNode {
  /// Calls `body` with everything that is delivered or reported from now on, also with messages that readers miss.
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
  /// Calls `body` with its messages.
  func tell(_ body: (Overheard) -> Void) { body(.messages(OverheardMessages(batch: self))) }
}
