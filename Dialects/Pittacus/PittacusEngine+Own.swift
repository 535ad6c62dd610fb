// The peer's own address as others see it, and its own messages until somebody has them.

import GrapevineCore
import GrapevineDialect

extension PittacusEngine {
  // MARK: Addresses

  func isReachable(_ endpoint: Endpoint) -> Bool {
    guard isEverywhere else { return PittacusReach.isReachable(endpoint, from: identity.endpoint) }
    return PittacusReach.isOrdinary(endpoint) && (endpoint.ipv4 == nil) == (identity.endpoint.ipv4 == nil)
  }

  /// Whether this peer receives everywhere, and does not know yet where hosts like that of `peer` reach it.
  public func needsOutside(for peer: Endpoint) -> Bool {
    isEverywhere && outside == nil && !PittacusReach.isLoopback(peer)
  }

  /// Whether an address is this peer's.
  public func isOwn(_ endpoint: Endpoint) -> Bool {
    guard isEverywhere else { return endpoint == identity.endpoint }
    return endpoint.port == identity.endpoint.port
      && (PittacusReach.isLoopback(endpoint) || endpoint == outside)
  }

  /// This peer's record for somebody: with the address that reaches it from there.
  func record(for destination: Endpoint) -> PittacusMember {
    guard isEverywhere else { return identity }
    var record = identity
    if PittacusReach.isLoopback(destination) {
      let port = identity.endpoint.port
      record.endpoint =
        destination.ipv4 == nil
        ? Endpoint(high: 0, low: 1, port: port) : Endpoint(ipv4: 0x7f00_0001, port: port)
    } else if let outside {
      record.endpoint = outside
    }
    return record
  }

  // MARK: Messages that somebody has

  /// Messages of this peer that no member is known to have. Those that just came do not count: they may be gone before
  /// they pass anything on.
  public var unconfirmed: Int { Int(clamping: counters.broadcasts - min(confirmed, counters.broadcasts)) }

  /// Sends messages that no member is known to have to members that answer.
  public mutating func insist(now: Instant) {
    guard lifecycle == .connected else { return }
    for reference in log.unconfirmed(of: messageID, limit: 64) {
      for number in 0..<roster.count where roster[roster.place(number)].isHeard {
        guard isLasting(roster.place(number), now: now) else { continue }
        enqueue(.data, to: roster[roster.place(number)].member.endpoint, subject: reference, limit: 2)
        break
      }
    }
  }

  mutating func confirm(_ reference: UInt64, by place: Int, now: Instant) {
    guard let message = log.message(reference), message.version.id == messageID else { return }
    if roster[place].acknowledgements < .max { roster[place].acknowledgements += 1 }
    if isLasting(place, now: now), log.confirm(reference) { confirmed += 1 }
  }

  /// Whether a member took this peer in, or has been there for a while.
  private func isLasting(_ place: Int, now: Instant) -> Bool {
    contacts.contains(roster[place].member.endpoint) || now.since(roster[place].knownSince) >= 2_000_000_000
  }
}
