// Messages that an application missed because it did not read them in time.

/// Messages that readers had no room for, as the gaps that are reported to the application.
package struct MissedMessages {
  private struct Gap {
    var origin: MemberID
    var first: UInt64
    var last: UInt64
    var missing: UInt64 = 1
  }

  private var gaps: [Gap] = []
  /// The newest gap of each origin.
  private var newest: [MemberID: Int] = [:]
  /// How many there are, best-effort ones included.
  package private(set) var count: UInt64 = 0

  /// The most separate gaps; a further one widens the newest gap of its origin. Chosen here: as many as a
  /// reader of events buffers.
  private static var gapLimit: Int { 1_024 }

  package init() {}

  /// Adds a message. Those of the best-effort level may be missed, and are only counted.
  package mutating func note(_ message: DeliveryBuffer.Record) {
    count += 1
    guard message.level == .reliable else { return }
    let (origin, sequence) = (message.origin, message.sequence)
    if let index = newest[origin], gaps[index].last &+ 1 == sequence || gaps.count >= Self.gapLimit {
      gaps[index].first = min(gaps[index].first, sequence)
      gaps[index].last = max(gaps[index].last, sequence)
      gaps[index].missing += 1
    } else {
      newest[origin] = gaps.count
      gaps.append(Gap(origin: origin, first: sequence, last: sequence))
    }
  }

  /// The events that report the gaps, in the order in which these began.
  package var events: [Event] {
    gaps.map { .gap(origin: $0.origin, first: $0.first, last: $0.last, missing: $0.missing, cause: .unread) }
  }
}
