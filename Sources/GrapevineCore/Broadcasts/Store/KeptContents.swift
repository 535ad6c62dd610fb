// The bytes of large messages whose transfers have ended. Their announcements are in the log or the archive.

/// When a message was sent, relative to others. The messages of a burst share their time, so the numbers decide within one sender.
struct SendingOrder {
  let name: MessageName
  let sentAt: CoarseTime

  func isBefore(_ other: SendingOrder) -> Bool {
    name.origin == other.name.origin ? name.sequence < other.name.sequence : sentAt.isBefore(other.sentAt)
  }
}

/// A complete large message.
struct KeptContent {
  let head: TransferHead
  let sequence: UInt64
  let isTagged: Bool
  let sentAt: CoarseTime
  let content: LargeContent

  var id: MessageID { MessageID(origin: MemberID(head.origin), sequence: sequence) }
  var order: SendingOrder { SendingOrder(name: (head.origin, sequence), sentAt: sentAt) }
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
  private var all: [(order: SendingOrder, bytes: Int)] = []
  private(set) var bytes: Int = 0

  mutating func removeAll() {
    guard bytes > 0 else { return }
    all.removeAll(keepingCapacity: true)
    bytes = 0
  }

  mutating func add(_ order: SendingOrder, bytes count: Int) {
    all.append((order, count))
    bytes += count
  }

  /// Returns the bytes of the messages that were not sent before another message; 0 without that message.
  func bytes(since message: SendingOrder?) -> Int {
    message.map { message in all.reduce(0) { $1.order.isBefore(message) ? $0 : $0 + $1.bytes } } ?? 0
  }
}
