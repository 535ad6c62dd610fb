// Queues deliveries for a slow application, so that its node can keep forwarding messages at the speed of the network.
//
// A node usually refuses a message for which its application has no room, and so cannot forward that message either.
// `Node+Relay.swift` decides when the node uses this queue instead.
//
// Invariants:
// - The application receives the messages in the order in which the node delivered them.
// - A reliable message leaves the queue only to the application, or as part of a gap event.

/// The deliveries that a slow relay has accepted ahead of its application.
struct RelayQueue {
  /// Consecutive messages of one sender.
  typealias Run = (origin: MemberID, numbers: ClosedRange<UInt64>)

  /// The bytes that the queue may hold without a memory budget.
  struct Limits {
    /// As many as the node retains for a member that is away.
    let small: Int
    /// As many as could have waited for the application in the table of transfers.
    let large: Int

    init(_ configuration: borrowing Configuration, keptBytes: Int?) {
      (small, large) = (max(keptBytes ?? 0, configuration.logBytes), configuration.transfers?.memory ?? 0)
    }
  }

  /// A buffer of deliveries, and how many of them the application has received.
  private final class Page {
    var buffer: DeliveryBuffer = DeliveryBuffer()
    var passed: Int = 0
    /// The result of `findRuns` when the page was closed. A node with a data directory needs it twice a second.
    var runs: [Run]?

    var waiting: Range<Int> { passed..<buffer.count }

    /// Returns the reliable messages that wait.
    func findRuns() -> [Run] {
      var found: [Run] = []
      var newest: [MemberID: Int] = [:]
      for record in waiting.map({ buffer.record($0) }) where record.level == .reliable {
        if let index = newest[record.origin], found[index].numbers.upperBound &+ 1 == record.sequence {
          found[index].numbers = found[index].numbers.lowerBound...record.sequence
        } else {
          newest[record.origin] = found.count
          found.append((record.origin, record.sequence...record.sequence))
        }
      }
      return found
    }
  }

  /// Oldest first. Empty while the node delivers directly.
  private var pages: [Page] = []
  /// The bytes of all pages but the last, and the part that large messages take.
  private var closedBytes: Int = 0
  private var closedLargeBytes: Int = 0
  /// When the node returns to direct delivery, unless the application falls behind again.
  private var closesAt: Instant = Instant()
  /// When to look for room at the application again; `never` while no message waits.
  private(set) var retryAt: Instant = .never
  /// Whether the queue has dropped messages since it opened.
  private(set) var hasOverflowed: Bool = false
  /// The memory that the node's other parts leave.
  var room: Int = .max

  /// Drivers do not report each buffer that they empty. A hundred buffers a second exceed any slow application.
  private static var retryDelay: Nanoseconds { 10_000_000 }

  /// Returns the memory of a full queue, including the page that is being filled.
  static func bytes(_ configuration: Configuration) -> Int {
    let limits = Limits(configuration, keptBytes: configuration.keptBytes)
    return limits.small + limits.large + (2 << 20)
  }

  /// Whether the node delivers through this queue.
  var isOpen: Bool { @inline(__always) get { !pages.isEmpty } }

  var usedBytes: Int { closedBytes + (pages.last?.buffer.usedBytes ?? 0) }

  /// The reliable messages that wait.
  var undelivered: [Run] { pages.flatMap { ($0.passed == 0 ? $0.runs : nil) ?? $0.findRuns() } }

  /// The number of messages that wait, of any level.
  var count: Int { pages.reduce(0) { $0 + $1.waiting.count } }

  /// Lets the node deliver through this queue from its next step on.
  mutating func open(now: Instant) {
    (pages, closesAt) = ([Page()], now + SlowMembers.lifetime)
  }

  /// Schedules an immediate retry, because the application has room again.
  mutating func resume(now: Instant) { if retryAt != .never { retryAt = now } }

  /// Swaps the application's buffer with the last page. Call it before and after a step, which then delivers into that page.
  func exchange(_ deliveries: inout DeliveryBuffer) {
    if let last = pages.last { swap(&last.buffer, &deliveries) }
  }

  /// Passes as many messages to the application as fit, and drops the oldest messages beyond the limits.
  mutating func drain(
    within limits: Limits, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    while let first = pages.first, Self.pass(first, to: &effects.deliveries), pages.count > 1 {
      removeFirstPage()
    }
    guard let last = pages.last else { return }
    guard pages.count > 1 || !last.waiting.isEmpty else {
      last.buffer.removeAll()
      (last.passed, retryAt) = (0, .never)
      if now >= closesAt { (pages, hasOverflowed) = ([], false) }
      return
    }
    (closesAt, retryAt) = (now + SlowMembers.lifetime, now + Self.retryDelay)
    // The next step must find room for a message of any size.
    guard last.buffer.fill > 0.5 || last.buffer.largeBytes > 0 else { return }
    last.runs = last.findRuns()
    closedBytes += last.buffer.usedBytes
    closedLargeBytes += last.buffer.largeBytes
    while pages.count > 1,
      closedBytes > room || closedBytes - closedLargeBytes > limits.small || closedLargeBytes > limits.large
    {
      dropFirstPage(counters: &counters, into: &effects)
    }
    pages.append(Page())
  }

  /// Drops the oldest messages. As anywhere, only reliable messages that are not history become a gap.
  private mutating func dropFirstPage(counters: inout Counters, into effects: inout Effects) {
    var missed = MissedMessages()
    for record in pages[0].waiting.map({ pages[0].buffer.record($0) }) {
      if record.level == .reliable, !record.traits.contains(.history) {
        missed.note(record)
      } else {
        counters.deferred &+= 1
      }
    }
    counters.messagesLost &+= missed.count
    effects.events += missed.events
    hasOverflowed = true
    removeFirstPage()
  }

  private mutating func removeFirstPage() {
    let page: Page = pages.removeFirst()
    closedBytes -= page.buffer.usedBytes
    closedLargeBytes -= page.buffer.largeBytes
  }

  /// Passes a page's messages to the application as far as they fit, and returns whether all did.
  private static func pass(_ page: Page, to deliveries: inout DeliveryBuffer) -> Bool {
    for index in page.waiting {
      guard deliveries.accepts(index, of: page.buffer) else { return false }
      deliveries.append(index, of: page.buffer)
      page.passed += 1
    }
    return true
  }
}
