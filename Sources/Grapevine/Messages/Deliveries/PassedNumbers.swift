// Finds the ordered messages that arrive after later ones were delivered.

import GrapevineCore

/// The messages that others have overtaken. Most never arrive, so an `orderGap` alone proves no disorder.
struct PassedNumbers {
  /// The highest such number of each sender.
  private var numbers: [MemberID: UInt64] = [:]

  /// The most senders. Chosen here: as many as a node remembers by default.
  private static let limit: Int = 4_096

  /// Notes an `orderGap`, and returns false when that makes it forget the others.
  mutating func note(_ event: Event) -> Bool {
    guard case .orderGap(let origin, let sequence, let other, let missing) = event else { return true }
    let hasRoom: Bool = numbers.count < Self.limit
    if !hasRoom { numbers = [:] }
    // Of the passing message's own sender, the event may name only the first one that is missing. It names that message
    // itself when its content has not arrived.
    numbers[other] = max(numbers[other] ?? 0, other == origin ? max(missing, max(1, sequence) - 1) : missing)
    return hasRoom
  }

  func isLate(_ message: MessageID) -> Bool {
    !numbers.isEmpty && message.sequence <= numbers[message.origin] ?? 0
  }
}
