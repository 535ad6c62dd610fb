// A TCP upload that competes with the nodes of a site.

import GrapevineCore

/// Sends full segments through the uplink of a site, with the window that CUBIC has on short and slow paths (RFC 9438 §4.3).
///
/// Each segment is acknowledged or known to be lost a round trip later. There are no timeouts, so it suffers less from heavy
/// loss than a real connection.
package final class CompetingUpload {
  /// The bytes of payload that have arrived.
  package private(set) var bytesDelivered: Int = 0

  private let site: Site
  private let end: Instant
  /// In segments.
  private var window: Double = 10
  private var threshold: Double = .infinity
  private var inFlight: Int = 0
  private var lastCut: Instant = Instant()
  /// How long the last segment that passed waited in the queue.
  private var queueing: Nanoseconds = 0

  /// The bytes of a packet on Ethernet, and of its payload with timestamps (RFC 894, RFC 7323 §3).
  private static let packetBytes: Int = 1_500
  private static let payloadBytes: Int = 1_448
  /// The factor of a cut, and the segments by which the window grows in a round trip (RFC 9438 §4.6, §4.3).
  private static let beta: Double = 0.7
  private static let alpha: Double = 3 * (1 - beta) / (1 + beta)

  /// Starts an upload, which lasts until `end`.
  package init(from site: Site, until end: Instant, in simulation: Simulation) {
    (self.site, self.end) = (site, end)
    send(in: simulation)
  }

  private func send(in simulation: Simulation) {
    let now = simulation.now
    while now < end, Double(inFlight + 1) <= window {
      inFlight += 1
      // Up to a millisecond by chance, or its packets would keep their phase in the queue (Floyd and Jacobson, 1992).
      let back = site.link.delay + 1 + Nanoseconds(simulation.generator.below(1_000_000))
      switch site.up.pass(bytes: Self.packetBytes, now: now, using: &simulation.generator) {
      case .arrives(let time):
        queueing = time.since(now + site.link.delay)
        simulation.at(time + back) { [self] in didDeliver(sentAt: now, in: $0) }
      case .overflows, .isLost:
        simulation.at(now + queueing + site.link.delay + back) { [self] in didLose(sentAt: now, in: $0) }
      }
    }
  }

  private func didDeliver(sentAt: Instant, in simulation: Simulation) {
    inFlight -= 1
    bytesDelivered += Self.payloadBytes
    if sentAt >= lastCut { window += window < threshold ? 1 : Self.alpha / window }
    send(in: simulation)
  }

  private func didLose(sentAt: Instant, in simulation: Simulation) {
    inFlight -= 1
    if sentAt >= lastCut {
      window = max(2, window * Self.beta)
      (threshold, lastCut) = (window, simulation.now)
    }
    send(in: simulation)
  }
}
