// What a node keeps beyond its log, and for how long.
//
// The log is the window of flow control: senders wait for it. Nobody waits for the archive and the contents of ended transfers. They
// only serve members that were away, within `Configuration.keptBytes`. Without that budget they hold what an earlier run has saved, until
// the log has filled.

/// The archive, the contents of large messages, and their limits.
struct KeptMessages {
  /// The queue whose oldest message is to be dropped.
  enum Excess { case message, content, unhandledContent }

  var archive: MessageArchive = MessageArchive()
  var contents: KeptContents = KeptContents()
  /// The messages of a saved log that this run has yet to receive.
  var unhandled = MessageArchive()
  /// The contents of the large messages among them. Neither age nor the budget drops these, only a lack of memory.
  var unhandledContents: KeptContents = KeptContents()
  var gaps: KeptGaps = KeptGaps()
  /// See `Configuration.keptBytes`.
  var budget: Int?
  var lingering = LingeringContents()
  /// The memory that the node's other parts leave.
  var room: Int = .max
  /// The memory that other programs leave.
  var ceiling: Int = .max
  /// The memory that the driver has borrowed.
  var lent: Int = 0
  /// When old messages are dropped next; `never` while there are none.
  var expiresAt: Instant = .never
  /// Whether a neighbour has fetched a message since then. It may need older ones too.
  var hasServed: Bool = false
  /// When the newest large message that was dropped had been sent.
  private(set) var droppedContent: CoarseTime?
  /// By the index of the stream, where the history for newcomers begins.
  var cuts: [HistoryCut] = []
  private let linger: Nanoseconds
  private var reserved: (bytes: Int, until: Instant) = (0, Instant())

  /// The age at which a message leaves the budget. Chosen here: Kubernetes evicts the pods of an unreachable node after as long
  /// (https://kubernetes.io/docs/concepts/scheduling-eviction/taint-and-toleration/, `tolerationSeconds=300`).
  static var lifetime: Nanoseconds { 300_000_000_000 }
  /// The time between two looks at the ages, and for which memory is reserved. Chosen here: small beside the lifetime.
  static var period: Nanoseconds { 10_000_000_000 }

  init(_ configuration: Configuration) {
    budget = configuration.keptBytes
    linger = (configuration.transfers ?? TransferRules()).linger.asNanoseconds
  }

  /// Returns the bytes that a budget uses at most: the first and the last segment are partly empty.
  static func bytes(_ configuration: Configuration) -> Int {
    configuration.keptBytes.map { $0 + 2 * MessageArchive.segmentBytes } ?? 0
  }

  var isEmpty: Bool { archive.isEmpty && contents.all.isEmpty && unhandledContents.all.isEmpty }

  /// Whether messages that leave the log enter the archive. A budget that the log uses up has no room for them.
  @inline(__always)
  func isUsed(beside log: borrowing MessageLog) -> Bool {
    budget.map { $0 > log.usedBytes } == true || !archive.isEmpty
  }

  /// Whether the archive can take a whole log while a neighbour fetches two older ones.
  func canTakeOver(_ log: borrowing MessageLog) -> Bool {
    budget.map { min($0, room - reserved.bytes) - lingering.bytes >= 3 * log.byteCount } ?? false
  }

  /// Keeps memory free for a period.
  mutating func reserve(_ bytes: Int, now: Instant) {
    reserved = (max(bytes, now < reserved.until ? reserved.bytes : 0), now + Self.period)
    expiresAt = min(expiresAt, reserved.until)
  }

  /// Whether a message has exceeded the lifetime at a time.
  func isExpired(_ sentAt: CoarseTime, at time: CoarseTime) -> Bool {
    sentAt.isBefore(time, by: Self.lifetime)
  }

  /// Whether the log itself could hold the archive too. Such messages stay, however old they are.
  private func fits(_ log: borrowing MessageLog) -> Bool {
    archive.payloadBytes &+ log.payloadBytes <= log.byteCount
      && archive.count &+ log.count <= log.messageCount
  }

  /// Starts the periods when the log has grown beside a small archive.
  @inline(__always)
  mutating func watch(_ log: borrowing MessageLog) { if !archive.isEmpty, !fits(log) { didAdd() } }

  /// The bytes of the lingering messages that the oldest message here must yield to. Older ones displace nothing.
  private var laterLingering: Int {
    max(lingering.bytes(since: oldestArchived), lingering.bytes(since: contents.all.first?.order))
  }

  private var oldestArchived: SendingOrder? {
    archive.oldest.map { SendingOrder(name: ($0.origin, $0.sequence), sentAt: $0.sentAt) }
  }

  /// Returns what must be dropped next.
  ///
  /// - Parameter time: The present, when ages count too.
  func excess(beside log: borrowing MessageLog, at time: CoarseTime?) -> Excess? {
    let bytes: Int = archive.bytes &+ contents.bytes &+ (lingering.bytes > 0 ? laterLingering : 0)
    let mustYield: Bool =
      bytes &+ unhandled.bytes &+ unhandledContents.bytes &+ 2 &* MessageArchive.segmentBytes
      &+ reserved.bytes > room
    let isOver: Bool = bytes &+ log.usedBytes > budget ?? 0
    guard mustYield || isOver || time != nil else { return nil }
    var (message, content): (SendingOrder?, SendingOrder?) = (oldestArchived, contents.all.first?.order)
    if !mustYield, let sentAt = message?.sentAt {
      if fits(log) || !isOver && !isExpired(sentAt, at: time ?? sentAt) { message = nil }
    }
    if !mustYield, !isOver || budget == nil, let sentAt = content?.sentAt {
      let lifetime: Nanoseconds = budget == nil ? linger : max(linger, Self.lifetime)
      if !sentAt.isBefore(time ?? sentAt, by: lifetime) { content = nil }
    }
    if mustYield, message == nil, content == nil, !unhandledContents.all.isEmpty { return .unhandledContent }
    guard let content else { return message == nil ? nil : .message }
    return message.map { $0.isBefore(content) } == true ? .message : .content
  }

  mutating func dropOldestContent() {
    if let sentAt = contents.all.first?.sentAt, droppedContent?.isBefore(sentAt) != false {
      droppedContent = sentAt
    }
    contents.remove(at: 0)
  }

  /// Ends a period: frees unused memory, and schedules the next one.
  mutating func endPeriod(beside log: borrowing MessageLog, now: Instant) {
    archive.releaseSpare()
    if now >= reserved.until { reserved.bytes = 0 }
    hasServed = false
    expiresAt = contents.all.isEmpty && fits(log) && reserved.bytes == 0 ? .never : now + Self.period
  }

  /// Starts the periods, since a message is kept.
  @inline(__always)
  mutating func didAdd() { if expiresAt == .never { expiresAt = Instant() } }

  func cut(of place: Int) -> HistoryCut { place < cuts.count ? cuts[place] : HistoryCut() }
}
