// Whether a member can vouch for the owners of a key, for work that it cannot cancel once it has begun.

import GrapevineCore
import GrapevineTransport
import Synchronization

extension GossipNode {
  /// The time between two looks, and from the answers to the last one. A member that has declared this one failed reports
  /// that right after its answer, within `Reconnects.hintPause`.
  private static var vouchingPause: Nanoseconds { 20_000_000 }
  private static var objectionTime: Duration { .milliseconds(100) }

  /// Returns the first owners of a key, unless the node was paused or declared failed just now.
  ///
  /// The owners are those at the time of the question, however long the answers of the others take. So of members that are asked
  /// at the same instant and the same time of day, only one names itself.
  ///
  /// - Parameter least: The members of the role that must have heard this node just now, itself among them. The others must
  ///   also have confirmed a key that it has gained by its own offer or by a failure.
  package func owners(of key: String, count: Int, in role: GossipRole, least: Int?) async throws -> [KeyOwner]
  {
    let askedAt: Instant = MonotonicClock.now()
    try checkLapse(of: role, around: askedAt)
    guard let least else { return role.owners(of: key, count: count) }
    let question: OwnerQuestion = OwnerQuestion(
      key: key, count: count, least: least, client.driver.node, now: askedAt)
    let placement: KeyPlacement = try await placement(for: question, in: role)
    let owners: [KeyOwner] = placement.owners(of: key, count: count)
    let own: Int = owners.count { $0.run == identity }
    client.roles.pendingClaims += own
    defer { client.roles.pendingClaims -= own }
    if !isAccepted(by: least, of: placement) {
      let heardAt: Instant = try await waitUntilHeard(for: question, by: placement)
      if own > 0 {
        try await Task.sleep(for: Self.objectionTime)
        client.roles.accepted = (placement, least, heardAt)
      }
    }
    try checkLapse(of: role, around: askedAt)
    return owners
  }

  /// Waits until the role can answer a question.
  private func placement(for question: OwnerQuestion, in role: GossipRole) async throws -> KeyPlacement {
    while true {
      let (now, epoch): (Instant, UInt64) = (MonotonicClock.now(), role.epoch)
      let answer: KeyPlacement? = try role.ownership.withLock {
        try $0.answer(question, client.driver.node, now: now)
      }
      if let answer { return answer }
      callRoll(of: role.placement)
      let end: Instant = now < question.newsAt ? question.newsAt : question.deadline
      while role.epoch == epoch, MonotonicClock.now() < end { try await pause(until: end) }
    }
  }

  /// Returns when the questions are answered that this node was the owner for. No other member would answer them with itself.
  func finishClaims() async {
    while client.roles.pendingClaims > 0, (try? await pause(until: .never)) != nil {}
  }

  private func pause(until end: Instant) async throws {
    try await Task.sleep(for: .nanoseconds(min(Self.vouchingPause, end.since(MonotonicClock.now()))))
  }

  private func checkLapse(of role: GossipRole, around instant: Instant) throws(OwnerDoubt) {
    if role.isPaused || client.roles.hasLapsed(around: instant) { throw .lapsed }
  }

  /// Pings the other members of a placement, and returns them.
  @discardableResult
  private func callRoll(of placement: KeyPlacement) -> [MemberID] {
    let others: [MemberID] = placement.members.map(\.run).filter { $0 != identity }
    client.driver.node.callRoll(of: others, now: MonotonicClock.now())
    loop.wake()
    return others
  }

  /// Waits for recent answers of enough hosts, and returns when those heard this node.
  private func waitUntilHeard(for question: OwnerQuestion, by placement: KeyPlacement) async throws -> Instant
  {
    while true {
      let (others, now): ([MemberID], Instant) = (callRoll(of: placement), MonotonicClock.now())
      let heardAt: Instant = client.driver.node.lastHeard(
        by: question.least - (placement.members.count - others.count), of: others, now: now)
      if isRecent(heardAt) { return heardAt }
      guard now < question.deadline else { throw OwnerDoubt.unreachable }
      try await pause(until: question.deadline)
    }
  }

  /// Returns whether the answers for an earlier question still suffice, so that a series of questions waits for objections once.
  private func isAccepted(by least: Int, of placement: KeyPlacement) -> Bool {
    client.roles.accepted.map { $0.least >= least && isRecent($0.heardAt) && $0.hosts == placement } ?? false
  }

  private func isRecent(_ heardAt: Instant) -> Bool {
    // Half of the lease remains for machines that ask a little later.
    MonotonicClock.now().since(heardAt) <= (client.driver.node.configuration.membership?.absenceLimit ?? .max)
      / 2
  }
}
