// Whether a member can vouch for the owners of a key, for work that it cannot cancel once it has begun.

import GrapevineCore
import GrapevineTransport
import Synchronization

extension GossipNode {
  /// The time between two looks, and from the answers to the last one. A member that has declared this one failed reports
  /// that right after its answer, within `Reconnects.hintPause`.
  private static var vouchingPause: Nanoseconds { 20_000_000 }
  private static var objectionTime: Duration { .milliseconds(100) }

  /// Returns the first owners of a key, unless the node was paused or cut off just now.
  ///
  /// The owners are those at the time of the question, however long the answers of the others take. So of members that are asked
  /// at the same instant and the same time of day, only one names itself.
  ///
  /// - Parameter least: The members of the role that must have heard an owner just now, itself among them; 0 for a
  ///   majority. The others must also have confirmed a key that it has gained by its own offer or by a failure.
  package func owners(of key: String, count: Int, in role: GossipRole, least: Int?) async throws -> [KeyOwner]
  {
    let askedAt: Instant = MonotonicClock.now()
    try checkLapse(of: role, around: askedAt, least: least)
    guard let least else { return role.owners(of: key, count: count) }
    let question: OwnerQuestion = OwnerQuestion(
      key: key, count: count, least: least, batchTime: role.ownership.withLock { $0.batchTime },
      client.driver.node, now: askedAt)
    let placement: KeyPlacement = try await placement(for: question, in: role)
    let owners: [KeyOwner] = placement.owners(of: key, count: count)
    if owners.contains(where: { $0.run == identity }), !isAccepted(by: least, of: placement) {
      client.roles.pendingClaims += 1
      defer { client.roles.pendingClaims -= 1 }
      let heardAt: Instant = try await waitUntilHeard(for: question, by: placement, in: role)
      try await Task.sleep(for: Self.objectionTime)
      client.roles.accepted = (placement, least, heardAt)
    }
    try checkLapse(of: role, around: askedAt, least: least)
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
      if role.owners(of: question.key, count: question.count).contains(where: { $0.run == identity }) {
        callRoll(for: question, in: role.placement)
      }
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

  private func checkLapse(of role: GossipRole, around instant: Instant, least: Int?) throws(OwnerDoubt) {
    if role.isPaused
      || role.ownership.withLock({ $0.hasLapsed(around: instant, needsQuorum: least ?? 1 != 1) })
    {
      throw .lapsed
    }
  }

  /// Pings the hosts whose answers a question needs, and returns since when enough of them have heard this node.
  @discardableResult
  private func callRoll(for question: OwnerQuestion, in placement: KeyPlacement) -> Instant {
    // The order of the key spreads the pings of different keys over the hosts.
    let others: [MemberID] = placement.owners(of: question.key, count: .max).map(\.run).filter {
      $0 != identity
    }
    let needed: Int = max(0, question.least - (placement.members.count - others.count))
    let now: Instant = MonotonicClock.now()
    let heardAt: Instant = client.driver.node.lastHeard(by: needed, of: others, now: now)
    let count: Int = isRecent(heardAt) || now < question.answersAt ? needed : others.count
    client.driver.node.callRoll(of: Array(others.prefix(count)), now: now)
    loop.wake()
    return heardAt
  }

  /// Waits for recent answers of enough hosts, and returns when those heard this node.
  private func waitUntilHeard(for question: OwnerQuestion, by placement: KeyPlacement, in role: GossipRole)
    async throws -> Instant
  {
    while true {
      let now: Instant = MonotonicClock.now()
      // The lease of a majority already pings all hosts.
      let heardAt: Instant =
        question.least > 0
        ? callRoll(for: question, in: placement)
        : role.ownership.withLock { $0.majorityHeardAt(client.driver.node, now: now) }
      if isRecent(heardAt) { return heardAt }
      guard now < question.deadline else { throw OwnerDoubt.unreachable }
      try await pause(until: question.deadline)
    }
  }

  /// Returns whether the answers for an earlier question still suffice, so that a series of questions waits for objections once.
  private func isAccepted(by least: Int, of placement: KeyPlacement) -> Bool {
    client.roles.accepted.map { $0.least == least && isRecent($0.heardAt) && $0.hosts == placement } ?? false
  }

  private func isRecent(_ heardAt: Instant) -> Bool {
    // Half of the lease remains for machines that ask a little later.
    MonotonicClock.now().since(heardAt) <= (client.driver.node.configuration.membership?.absenceLimit ?? .max)
      / 2
  }
}
