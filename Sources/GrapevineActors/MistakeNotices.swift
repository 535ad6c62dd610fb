// Notices about mistakes in a program, which it would repeat with every look-up or watch.

import Grapevine
import Synchronization

/// Reports each mistake once.
final class MistakeNotices: Sendable {
  private let reported: Mutex<Set<[String]>> = Mutex([])

  /// The most notices. Chosen here: one change of a type explains many names.
  private static var limit: Int { 64 }

  func report(_ kind: Notice.Kind, name: String, to node: GossipNode) {
    guard reported.withLock({ $0.count < Self.limit && $0.insert(["\(kind)", name]).inserted }) else {
      return
    }
    node.report(Notice(kind, name: name))
  }
}
