// For how long a host may keep its keys without a further answer of the others.
//
// Members declare another one failed only when they have not heard it for longer than `MembershipRules.absenceLimit`. So while enough
// hosts have heard this one within that time, no majority has taken over its keys. The lease is that of Gray and Cheriton, SOSP 1989;
// the answers to the core's roll call renew it.

import GrapevineCore

/// The lease of a host that needs a quorum.
struct RoleLease {
  /// Whether it has run out, and has not been renewed since.
  private(set) var isLost: Bool = false
  /// When to renew it; `never` before the first time.
  private(set) var deadline: Instant = .never
  private var until: Instant?

  /// The looks within one limit for answers that renew a lost lease. Chosen here: four a second.
  private static var looks: Nanoseconds { 12 }

  /// Renews the lease.
  ///
  /// The first one needs no answer: a new host waits for the confirmations of the others before it starts a key.
  ///
  /// - Parameter heardAt: The time since which a quorum has heard from this host.
  mutating func renew(heardAt: Instant, _ node: borrowing Node, now: Instant) {
    let limit: Nanoseconds = node.configuration.membership?.absenceLimit ?? .max
    let end: Instant = max(until ?? now + limit, heardAt + limit)
    (until, deadline) = (end, now < end ? end : now + limit / Self.looks)
    isLost = now >= end
  }
}
