// The keys whose present values this run's program has published.
//
// Originals send all their tuples on a new link, without versions. Such a tuple may be older than a value that was
// published here, as when a service returns at another address. So it does not replace that value until the other end
// has shown that it has it.

import GrapevineCore

/// Those keys, by their hashes; at most as many as there are tuples.
struct OwnValues {
  /// The link that last sent the value back, and when.
  private var echoes: [UInt64: (link: Int, at: Instant)] = [:]

  /// Notes whether a key's present value was published here.
  mutating func note(_ key: UInt64, isOwn: Bool) {
    if isOwn { echoes[key] = (-1, Instant()) } else if !echoes.isEmpty { echoes[key] = nil }
  }

  /// Notes that the other end of a link has the present value of a key.
  mutating func confirm(_ key: UInt64, on link: Int, now: Instant) {
    if echoes[key] != nil { echoes[key] = (link, now) }
  }

  /// Whether a key's value was published here, and a link that came up at `since` has not sent it back.
  func isUnconfirmed(_ key: UInt64, on link: Int, since: Instant) -> Bool {
    echoes[key].map { $0.link != link || $0.at < since } ?? false
  }
}
