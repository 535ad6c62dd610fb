// A node's notices for people, as applications read them.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// Warnings for an operator, for example about a wrong clock. Each notice is delivered once.
  ///
  /// Each access returns a new stream, which finishes when the node has left. The first stream also receives
  /// earlier notices.
  public nonisolated var notices: AsyncStream<Notice> { client.notices.subscribe() }
}

extension Feed<Notice> {
  /// Creates a feed that logs notices, and keeps them for the first reader: none is repeated. Chosen here: 64, as they
  /// are rare.
  convenience init(log: NodeLog?) {
    self.init(limit: 64, keepsUnread: true) { log?.add($0.logEntry) }
  }
}

extension NodeClient {
  /// Sends notices to their readers.
  func reportNotices() {
    for notice in driver.takeNotices() {
      if notice.isRefusal { refusals = refusals.filter { $0.name != notice.name }.suffix(15) + [notice] }
      notices.send(notice)
    }
  }
}

extension Notice {
  /// Whether it is a contact's reason for refusing this node.
  package var isRefusal: Bool {
    [.otherCluster, .keysNeeded, .otherKeys, .keysUnknown, .otherVersion].contains(kind)
  }
}

extension NodeDriver {
  /// Removes and returns the notices since the last call, with the labels of their members.
  func takeNotices() -> [Notice] {
    guard !effects.notices.isEmpty else { return [] }
    var notices = effects.notices
    effects.removeNotices()
    for index in notices.indices where notices[index].name == nil {
      notices[index].name = notices[index].endpoint?.text
      guard let run = notices[index].member else { continue }
      notices[index].name = node.members.first { $0.run == run }?.label
    }
    return notices
  }
}
