// The bytes of large messages whose transfers have ended. Their announcements are in the log or the archive.

/// A complete large message.
struct KeptContent {
  let head: TransferHead
  let sequence: UInt64
  let isTagged: Bool
  let sentAt: CoarseTime
  let content: LargeContent

  var id: MessageID { MessageID(origin: MemberID(head.origin), sequence: sequence) }
}

/// Large messages, the oldest first.
struct KeptContents {
  private(set) var all: [KeptContent] = []
  private(set) var bytes: Int = 0

  /// Returns the bytes that a message counts with. The least is chosen here: it keeps the list short enough to search.
  private static func size(of kept: KeptContent) -> Int { max(16 << 10, kept.content.count) }

  mutating func insert(_ kept: KeptContent) {
    guard index(of: kept.head) == nil else { return }
    all.insert(kept, at: all.lastIndex { !kept.sentAt.isBefore($0.sentAt) }.map { $0 + 1 } ?? 0)
    bytes += Self.size(of: kept)
  }

  func index(of head: TransferHead) -> Int? { all.lastIndex { $0.head == head } }

  mutating func remove(at index: Int) { bytes -= Self.size(of: all.remove(at: index)) }
}

/// The complete messages that the table of transfers still has. They share the budget, and only that table can drop them.
struct LingeringContents {
  private var all: [(name: MessageName, sentAt: CoarseTime, bytes: Int)] = []
  private(set) var bytes: Int = 0

  mutating func removeAll() {
    guard bytes > 0 else { return }
    all.removeAll(keepingCapacity: true)
    bytes = 0
  }

  mutating func add(_ name: MessageName, bytes count: Int, sentAt: CoarseTime) {
    all.append((name, sentAt, count))
    bytes += count
  }

  /// Returns the bytes of the messages that were not sent before another message. The messages of a burst share their time, so
  /// the numbers decide among those of one sender.
  func bytes(since name: MessageName, sentAt: CoarseTime) -> Int {
    all.reduce(0) { sum, other in
      let isEarlier: Bool =
        other.name.origin == name.origin ? other.name.sequence < name.sequence : other.sentAt.isBefore(sentAt)
      return isEarlier ? sum : sum + other.bytes
    }
  }
}
