// Leaving without losing calls: new ones are refused as not run, and running ones finish.

import GrapevineCore
import GrapevineTransport

/// The state of a router whose node is leaving.
struct Drain {
  private var waiters: [CheckedContinuation<Void, Never>] = []
  /// The calls that wait for the drain themselves.
  fileprivate var leavers: Set<IncomingKey> = []
  /// This node's own requests that were in progress when the drain began.
  fileprivate var requests: [UInt64] = []
  fileprivate let until: Instant
  /// The time in which callers learn that this member is leaving, and when that has passed since the last call.
  private let linger: Nanoseconds
  fileprivate private(set) var quietAt: Instant
  /// When to look again; `never` once it is over.
  fileprivate(set) var checkAt: Instant

  fileprivate init(timeout: Duration, linger: Nanoseconds, now: Instant) {
    (until, self.linger, quietAt, checkAt) = (now + timeout.asNanoseconds, linger, now + linger, now)
  }

  fileprivate mutating func add(_ waiter: CheckedContinuation<Void, Never>) {
    if checkAt == .never { waiter.resume() } else { waiters.append(waiter) }
  }

  mutating func wasCalled(now: Instant) { quietAt = now + linger }

  mutating func finish() {
    for waiter in exchange(&waiters, with: []) { waiter.resume() }
    checkAt = .never
  }
}

extension CallRouter {
  /// The least time for which a member that others may call refuses calls, besides two round trips. Chosen here.
  private static var linger: Nanoseconds { 100_000_000 }
  /// The time between two looks at the running calls. Chosen here: a look reads all of them.
  private static var drainStep: Nanoseconds { 10_000_000 }

  func beginDrain(_ waiter: CheckedContinuation<Void, Never>, from call: IncomingKey?, _ node: borrowing Node)
  {
    let isKnown: Bool = budgets.incoming.counters.started > 0 || mayBeCalled
    let linger: Nanoseconds =
      isKnown && node.neighbourCount > 0 ? Self.linger + 2 * (node.roundTrips.values.max() ?? 0) : 0
    draining =
      draining ?? Drain(timeout: configuration.drainTimeout, linger: linger, now: MonotonicClock.now())
    draining?.requests = outgoing.filter(\.value.isRequest).map(\.key)
    if let call { draining?.leavers.insert(call) }
    draining?.add(waiter)
  }

  /// Ends the drain when all calls are answered and confirmed, or on timeout.
  func checkDrain(_ node: borrowing Node, now: Instant) {
    guard let (until, quietAt, leavers) = draining.map({ ($0.until, $0.quietAt, $0.leavers) }) else { return }
    var isBusy: Bool =
      now < quietAt || incoming.contains { !$1.size.isWatch && !$1.isCancelled && !leavers.contains($0) }
    if !isBusy { isBusy = draining?.requests.contains { outgoing[$0] != nil } == true }
    for peer in peers.values where !isBusy { isBusy = peer.isBusy || node.hasUnconfirmedDirect(to: peer.run) }
    if isBusy, now < until { draining?.checkAt = now + Self.drainStep } else { draining?.finish() }
  }
}
