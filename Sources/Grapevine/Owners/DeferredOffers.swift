// Offers that a program makes while it sets up, before its node joins.
//
// An offer normally waits until the node is ready. A server, however, sets everything up and calls `run()`
// afterwards, so that wait would never end. The node therefore keeps such offers and publishes them later.

import GrapevineCore
import GrapevineTransport

/// The arguments of an offer that waits until the node is ready.
struct DeferredOffer: Sendable {
  let role: GossipRole
  let rules: RoleRules
  let store: UInt64?
}

/// The deferred offers of one node. Only the node's thread uses them.
final class DeferredOffers {
  @exclusivity(unchecked) private var offers: [DeferredOffer] = []
  private var graceEnd: Instant?

  /// How long offers wait for a `run()` that another task is about to call, so that their errors can still be
  /// thrown. It keeps the delay of the start below a second.
  private static var grace: Nanoseconds { 900_000_000 }

  var isEmpty: Bool { offers.isEmpty }

  /// Returns whether an offer should still wait for the join to begin. All offers share one grace period.
  func isInGrace(now: Instant) -> Bool {
    let end: Instant = graceEnd ?? now + Self.grace
    graceEnd = end
    return now < end
  }

  func add(_ offer: DeferredOffer) {
    remove(offer.role.name)
    offers.append(offer)
  }

  func remove(_ name: String) { offers.removeAll { $0.role.name == name } }

  /// Publishes all offers. Call it once the node is ready, before the program can learn that.
  func publish(in roles: NodeRoles, driver: NodeDriver) {
    for offer in exchange(&offers, with: []) {
      do {
        _ = try roles.offer(offer.role, offer.rules, store: offer.store, driver: driver)
      } catch {
        offer.role.report(Notice(.offerFailed, name: offer.role.name, cause: "\(error)"))
      }
      offer.role.wakeNode()
    }
  }
}

extension GossipNode {
  /// Whether the node waits for a call of `join` or `run()`, which may be a retry after a failed join.
  private var awaitsJoin: Bool {
    !client.hasLeft && (lifecycle == .initialized || lifecycle == .disconnected)
  }

  /// Keeps an offer for later and returns true, unless the node begins to join within the grace period.
  func deferUnlessJoining(_ offer: DeferredOffer) async throws -> Bool {
    while awaitsJoin {
      guard client.deferredOffers.isInGrace(now: MonotonicClock.now()) else {
        client.deferredOffers.add(offer)
        return true
      }
      try await Task.sleep(for: .milliseconds(10))
    }
    return false
  }
}

extension Notice.Kind {
  /// Your program offered the role `name`, or hosted its entities, before the node joined. After joining, the
  /// node could not publish that offer, so this member owns none of the role's keys.
  ///
  /// Fix the error that the message names, and restart this member.
  public static let offerFailed: Notice.Kind = Notice.Kind("offerFailed") { notice in
    """
    this member does not host \(notice.quotedName), because its offer to host the role failed with \
    \(notice.subject ?? "")
    """
  }
}
