// Records the messages and tuples that a leaving agent could not hand over.

import Grapevine
import GrapevineCore

/// The outcome of leaving.
struct Farewell: Sendable {
  /// Whether neighbours have all messages and tuples.
  var isHandedOver = true
  /// Whether messages may have reached no member that stays.
  var mayHaveLostMessages = false
  /// The possible losses, as sentences.
  var warnings: [String] = []

  /// Makes a node leave, and notes the messages and tuples that it could not hand over.
  mutating func leave(_ node: GossipNode) async {
    let notices = node.notices
    await node.leave()
    for await notice in notices where [.tuplesNotHandedOver, .messagesNotHandedOver].contains(notice.kind) {
      isHandedOver = false
      if notice.kind == .messagesNotHandedOver { mayHaveLostMessages = true }
      warnings.append(notice.description)
    }
  }
}
