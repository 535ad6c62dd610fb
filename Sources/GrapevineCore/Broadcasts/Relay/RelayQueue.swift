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
  /// A buffer of deliveries, and how many of them the application has received.
  private final class Page {
    var buffer: DeliveryBuffer = DeliveryBuffer()
    var passed: Int = 0

    var waiting: Range<Int> { passed..<buffer.count }
  }

  /// Oldest first. Empty while the node delivers directly.
  private var pages: [Page] = []
  /// The bytes of all pages but the last.
  private var closedBytes: Int = 0
  /// When the node returns to direct delivery, unless the application falls behind again.
  private var closesAt: Instant = Instant()
  /// When to look for room at the application again; `never` while no message waits.
  private(set) var retryAt: Instant = .never
  /// The memory that the node's other parts leave.
  var room: Int = .max

  /// Drivers do not report each buffer that they empty. Chosen here: a hundred buffers a second exceed any slow application.
  private static var retryDelay: Nanoseconds { 10_000_000 }

  /// Returns the bytes that the queue may hold: as many as the node retains for a member that is away.
  static func limit(keptBytes: Int?, _ configuration: borrowing Configuration) -> Int {
    max(keptBytes ?? 0, configuration.logBytes)
  }

  /// Returns the memory of a full queue. A step may fill one page beyond the limit, which takes less than 2 MiB.
  static func bytes(_ configuration: Configuration) -> Int {
    limit(keptBytes: configuration.keptBytes, configuration) + 2 << 20
  }

  /// Whether the node delivers through this queue.
  var isOpen: Bool { @inline(__always) get { !pages.isEmpty } }

  var usedBytes: Int { closedBytes + (pages.last?.buffer.usedBytes ?? 0) }

  /// The reliable messages that wait.
  var undelivered: [MessageID] {
    pages.flatMap { page in
      page.waiting.map { page.buffer.record($0) }.filter { $0.level == .reliable }.map(\.id)
    }
  }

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

  /// Passes as many messages to the application as fit, and drops the oldest messages beyond the limit.
  mutating func drain(limit: Int, now: Instant, counters: inout Counters, into effects: inout Effects) {
    while let first = pages.first, Self.pass(first, to: &effects.deliveries), pages.count > 1 {
      removeFirstPage()
    }
    guard let last = pages.last else { return }
    guard pages.count > 1 || !last.waiting.isEmpty else {
      last.buffer.removeAll()
      (last.passed, retryAt) = (0, .never)
      if now >= closesAt { pages = [] }
      return
    }
    (closesAt, retryAt) = (now + SlowMembers.lifetime, now + Self.retryDelay)
    while pages.count > 1, usedBytes > min(limit, room) {
      var missed = MissedMessages()
      for index in pages[0].waiting { missed.note(pages[0].buffer.record(index)) }
      for event in missed.events {
        if case .gap(_, _, _, let missing) = event { counters.messagesLost &+= missing }
        effects.events.append(event)
      }
      removeFirstPage()
    }
    // The next step must find room for a message of any size.
    if last.buffer.fill > 0.5 || !last.buffer.larges.isEmpty {
      closedBytes += last.buffer.usedBytes
      pages.append(Page())
    }
  }

  private mutating func removeFirstPage() { closedBytes -= pages.removeFirst().buffer.usedBytes }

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
