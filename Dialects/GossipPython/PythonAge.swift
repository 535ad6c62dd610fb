// The age of a message.
//
// A peer that joins fetches the logs of the others, so a message that is new to it may be old to the cluster. Peers that
// are no originals tell each other the age in the second field of the header, which originals ignore. The field has the
// square root of the age in hundredths of a second, rounded up: 02 is 40 ms, 10 is 1 s, and 99 is 98 s or more. 00 is a
// message that is passed on at once, or comes from a peer that tells no age. 01 is `PythonEnvelope.evictionMark`.

import GrapevineCore

/// How long a message has been in the cluster.
struct PythonAge {
  private let arrivedAt: Instant
  /// The age on arrival.
  private let initial: Nanoseconds

  private static let unit: Nanoseconds = 10_000_000
  private static let highestField = 99

  /// The age of a message that arrives with this field. The oldest message of a full log counts as old.
  init(field: Int = 0, now: Instant) {
    let root = Nanoseconds(field == PythonEnvelope.evictionMark ? Self.highestField : field)
    (arrivedAt, initial) = (now, root * root * Self.unit)
  }

  func value(at now: Instant) -> Nanoseconds { initial + now.since(arrivedAt) }

  /// The field for a datagram that leaves now.
  func field(at now: Instant) -> Int {
    guard value(at: now) > Self.unit else { return 0 }
    let root = Int((Double(value(at: now)) / Double(Self.unit)).squareRoot().rounded(.up))
    return min(max(root, PythonEnvelope.evictionMark + 1), Self.highestField)
  }
}
