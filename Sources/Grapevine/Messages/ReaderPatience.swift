// How long a node, and with it its neighbours, waits for an application that does not read.

import GrapevineCore

/// Decides when messages wait for readers, and when the node continues without them.
///
/// Neighbours close a link that makes no progress for `Configuration.stallLimit`, and may then drop messages
/// that this node lacks. The node continues before that, so that only its own application misses messages.
/// For readers that are slow but not stalled, it accepts as many more messages as they have read.
struct ReaderPatience {
  /// The timeout for readers that block the node without reading anything: four fifths of the neighbours'
  /// stall limit.
  private let limit: Nanoseconds
  /// How long datagrams stay in the socket's buffer for slow readers. After that they are received and their
  /// messages deferred, so that neighbours do not declare this node failed. Chosen here: probes are answered
  /// in time. The limit is shorter until slower readers have caught up.
  private var holdLimit: Nanoseconds { isSlow ? 20_000_000 : 300_000_000 }

  /// Since when the mailboxes are full; `never` while they are not.
  private var fullSince = Instant.never
  /// Since when readers have read nothing, as far as is known.
  private var idleSince = Instant.never
  /// The number of unread messages at that time.
  private var unreadThen = 0
  /// The number of messages that slow readers have read. As many may be delivered although the mailboxes are
  /// full.
  private(set) var allowance = 0
  /// Whether readers were slower than datagrams can wait, and have not caught up since.
  private var isSlow = false
  /// Whether the readers have timed out and have not caught up since. The node then does not wait for them.
  private(set) var isOver = false

  init(_ configuration: Configuration) { limit = configuration.stallLimit.asNanoseconds / 5 * 4 }

  /// Updates the state of the readers.
  ///
  /// - Parameters:
  ///   - isFull: Whether a mailbox has no room.
  ///   - isEmpty: Whether the readers have read everything.
  ///   - unread: The number of messages queued for them.
  /// - Returns: Whether datagrams are to wait.
  mutating func holdsBack(
    isFull: Bool, isEmpty: @autoclosure () -> Bool, unread: @autoclosure () -> Int, now: Instant
  ) -> Bool {
    allowance = 0
    guard isFull else {
      fullSince = .never
      if isOver || isSlow, isEmpty() { (isOver, isSlow) = (false, false) }
      return false
    }
    if fullSince == .never { (fullSince, idleSince, unreadThen) = (now, now, unread()) }
    if !isOver, now >= idleSince + limit / 2 { allowance = max(0, unreadThen - unread()) }
    if allowance > 0 { (idleSince, unreadThen) = (now, unreadThen - allowance) }
    if now >= idleSince + limit { isOver = true }
    if now >= fullSince + holdLimit { isSlow = true }
    return !isOver && now < fullSince + holdLimit
  }

  /// Returns and resets the allowance, since `messages` more are delivered.
  mutating func takeAllowance(for messages: Int) -> Int {
    defer { (allowance, unreadThen) = (0, unreadThen + messages) }
    return allowance
  }

  /// Returns the time of the next check.
  func deadline(now: Instant) -> Instant {
    guard fullSince != .never, !isOver else { return .never }
    let next = [fullSince + min(holdLimit, limit), idleSince + limit / 2].filter { now < $0 }.min()
    return next ?? idleSince + limit
  }
}
