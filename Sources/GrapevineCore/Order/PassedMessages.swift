// Ordered messages that were passed over: those of a topic without a subscription here, and the causal messages of this node.
//
// Such a message carries the order between those before and after it. While an earlier one is unread, the record for the next run
// omits it too. Otherwise that run would deliver a later message without waiting for the unread one.

/// The latest messages that were passed over, and the number of deliveries before each.
struct PassedMessages {
  private struct Run {
    var origin: UInt64
    var numbers: ClosedRange<UInt64>
    var deliveries: UInt64
  }

  /// Nil while nothing records the node's messages.
  private var runs: [Run]?

  /// The runs that are kept; twice as many before the older half is dropped. Chosen here: one after each message that the queues
  /// of readers hold.
  private static var limit: Int { 65_536 }

  /// Begins to keep them.
  mutating func begin() { runs = [] }

  @inline(__always)
  mutating func add(_ name: MessageName, after deliveries: UInt64) {
    if runs != nil { append(name, after: deliveries) }
  }

  private mutating func append(_ name: MessageName, after deliveries: UInt64) {
    var run: Run = Run(origin: name.origin, numbers: name.sequence...name.sequence, deliveries: deliveries)
    if let last = runs?.last, last.origin == run.origin, last.deliveries == deliveries,
      last.numbers.upperBound &+ 1 == name.sequence
    {
      run.numbers = last.numbers.lowerBound...name.sequence
      runs?.removeLast()
    }
    if runs?.count == 2 * Self.limit { runs?.removeFirst(Self.limit) }
    runs?.append(run)
  }

  /// Drops those that follow only messages that were read, and returns the first of the others, as many as readers queue.
  ///
  /// - Parameter own: The first unread message of this node, which is no delivery.
  mutating func following(read deliveries: UInt64, unread own: MessageName?) -> [MessageID] {
    let first: Int? = runs?.firstIndex { run in
      run.deliveries > deliveries
        || run.origin == own?.origin && run.numbers.upperBound >= own?.sequence ?? .max
    }
    let count: Int = runs?.count ?? 0
    runs?.removeFirst(first ?? count)
    if let run = runs?.first, let own, run.deliveries <= deliveries {
      runs?[0].numbers = max(run.numbers.lowerBound, own.sequence)...run.numbers.upperBound
    }
    let names = (runs ?? []).lazy.flatMap { run in
      run.numbers.lazy.map { MessageID(origin: MemberID(run.origin), sequence: $0) }
    }
    return Array(names.prefix(Self.limit))
  }
}
