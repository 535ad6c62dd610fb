// The replies of one client that wait for a count of subscribers.

/// A client's counts that other agents have not answered, and the replies that must follow each.
struct PendingCounts {
  /// A count whose reply is not written.
  struct Count {
    let ticket: Int
    let names: [[UInt8]]
    /// The subscribers of each name; only those of this agent until it is answered.
    var subscribers: [Int]
    var isAnswered: Bool = false
    let following: ClientOutput
  }

  private var counts: [Count] = []
  /// The memory of the counts, without their output.
  private(set) var footprint: Int = 0

  /// The most counts and bytes before the client's next command waits. Chosen here: more than a second of Socket.IO's requests.
  private static var limit: (counts: Int, bytes: Int) { (256, 1 << 20) }

  var isEmpty: Bool { counts.isEmpty }
  var isFull: Bool { counts.count >= Self.limit.counts || footprint >= Self.limit.bytes }

  /// The queue for further replies; nil when no count is pending.
  var following: ClientOutput? { counts.last?.following }

  /// The bytes of the replies that wait.
  var heldBytes: Int { counts.reduce(0) { $0 + $1.following.count } }

  mutating func append(_ count: Count) {
    counts.append(count)
    footprint += Self.bytes(of: count)
  }

  /// Adds the subscribers of other agents to a count.
  mutating func answer(_ ticket: Int, with others: [Int]) {
    guard let index = counts.firstIndex(where: { $0.ticket == ticket }) else { return }
    counts[index].subscribers = zip(counts[index].subscribers, others).map(+)
    counts[index].isAnswered = true
  }

  /// Removes the first count, if it is answered.
  mutating func popAnswered() -> Count? {
    guard let first = counts.first, first.isAnswered else { return nil }
    footprint -= Self.bytes(of: first)
    return counts.removeFirst()
  }

  /// Chosen here: a short reply, and each name with its topic.
  private static func bytes(of count: Count) -> Int { count.names.reduce(1_024) { $0 + 320 + $1.count } }
}
