// Datagrams of originals that came to another peer than their host.
//
// The host of an original acknowledges its datagrams by their numbers, which it has to count. A peer that joins through
// an original gets some of them before it leaves the original to its host.

import GrapevineCore

/// The datagrams of originals that this peer has left to their hosts.
struct PythonStrays {
  private struct Count {
    var arrived: Int
    /// Rounds in which the host is still told.
    var rounds = PythonStrays.rounds
  }

  private var counts: [Endpoint: Count] = [:]
  /// The highest number that a record tells: four digits.
  private static let limit = 9_999
  /// Rounds in which a count is told. Chosen here: a host listens to peers only once they have shown their address.
  private static let rounds = 5

  /// Begins with those that came before this peer left the original.
  mutating func begin(_ original: Endpoint, with count: Int) { counts[original] = Count(arrived: count) }

  /// Counts one more, if it is of such an original.
  mutating func count(from source: Endpoint) {
    guard let count = counts[source], count.arrived < Self.limit else { return }
    counts[source] = Count(arrived: count.arrived + 1)
  }

  /// Messages to hosts in a round, about originals that still have another host.
  mutating func takeNews(hosts: [Endpoint: PythonHosted]) -> [(original: Endpoint, count: Int)] {
    guard !counts.isEmpty else { return [] }
    counts = counts.filter { hosts[$0.key] != nil }
    let news = counts.filter { $0.value.rounds > 0 }.map { (original: $0.key, count: $0.value.arrived) }
    for (original, _) in news { counts[original]?.rounds -= 1 }
    return news.sorted { $0.original.isBelow($1.original) }
  }
}
