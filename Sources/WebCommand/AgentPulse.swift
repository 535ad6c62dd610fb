// Detects a silent agent. Without this, a page would keep showing a dead agent's last state.

import GrapevineCore

/// Notices when the agent has become silent.
struct AgentPulse {
  /// The response timeout, after which pages are notified. Chosen here: a running agent answers within
  /// milliseconds.
  private static let patience: Nanoseconds = 2_000_000_000
  /// The interval of repeated notifications, which show pages that this program runs. Chosen here: pages wait
  /// for 10 s.
  private static let reminder: Nanoseconds = 1_000_000_000

  /// When the agent last sent something, in milliseconds since 1970; 0 if it never did.
  private var heardAt: UInt64 = 0
  /// When the oldest unanswered request was sent.
  private var unanswered: Instant?
  private var toldAt: Instant?

  /// The event data for pages while the agent is silent; `end` is sent once it answers.
  private(set) var silence: [UInt8]?
  static let end = Array("{}".utf8)

  /// Records a request, or a failed attempt to connect.
  mutating func ask(_ now: Instant) { unanswered = unanswered ?? now }

  /// Records that the agent has sent something.
  ///
  /// - Returns: Whether pages were notified that it is silent.
  mutating func hear(at time: UInt64) -> Bool {
    defer { (heardAt, unanswered, toldAt, silence) = (time, nil, nil, nil) }
    return silence != nil
  }

  /// Records that the agent has closed a connection, which is its last sign of life if nothing follows.
  mutating func hearEnd(at time: UInt64) {
    if unanswered == nil { heardAt = time }
  }

  /// Checks whether pages must be notified of the agent's silence now.
  ///
  /// - Returns: Whether they must, and when to check again.
  mutating func turn(_ now: Instant) -> (isDue: Bool, next: Instant) {
    guard let unanswered else { return (false, .never) }
    let due = toldAt.map { $0 + Self.reminder } ?? unanswered + Self.patience
    guard due <= now else { return (false, due) }
    (toldAt, silence) = (now, Array("{\"since\":\(heardAt)}".utf8))
    return (true, now + Self.reminder)
  }
}
