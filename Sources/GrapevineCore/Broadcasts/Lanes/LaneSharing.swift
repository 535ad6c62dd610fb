// Clusters with members of the releases up to 0.3.0, which have no system lane.
//
//   SHARED   0 0x41        as a broadcast on the system lane
//
// While there is such a member, all nodes send their own broadcasts among those of the application, where it finds them. Its
// neighbours say so periodically, and a newcomer learns it in its first handshake.

extension SystemMessage {
  /// A neighbour of the sender has no system lane.
  static let shared: UInt8 = 0x41
}

extension Extensions {
  /// The sender's cluster has a member without a system lane.
  static let sharesLane: Extensions = Extensions(rawValue: 128)
}

/// Whether the nodes' own broadcasts must share the lane of the application.
struct LaneSharing {
  /// The links to members without a system lane.
  private var released: SlotSet = []
  /// When the last SHARED is to be repeated, and when it ends; `never` after that.
  private var repeatAt: Instant = Instant()
  private var until: Instant = .never

  /// The time between two SHARED, each of which counts three times as long. Chosen here: longer than a member restarts.
  private static var interval: Nanoseconds { 10_000_000_000 }

  var isShared: Bool { !released.isEmpty || until != .never }

  var nextDeadline: Instant { released.isEmpty ? until : repeatAt }

  /// - Parameter isFirst: Whether this node is joining.
  mutating func linkUp(_ slot: Int, _ extensions: Extensions, isFirst: Bool, now: Instant) {
    if !extensions.contains(.lanes) { released.insert(slot) }
    if isFirst, extensions.contains(.sharesLane) { didHear(age: 0, now: now) }
  }

  mutating func linkDown(_ slot: Int) { released.remove(slot) }

  /// Handles SHARED.
  mutating func didHear(age: Nanoseconds, now: Instant) {
    guard age < 3 * Self.interval else { return }
    until = max(until == .never ? now : until, now + (3 * Self.interval - age))
    repeatAt = max(repeatAt, now + (Self.interval - min(age, Self.interval)))
  }

  /// Returns whether to broadcast SHARED now.
  mutating func advance(now: Instant) -> Bool {
    if now >= until { until = .never }
    guard !released.isEmpty, now >= repeatAt else { return false }
    didHear(age: 0, now: now)
    return true
  }
}
