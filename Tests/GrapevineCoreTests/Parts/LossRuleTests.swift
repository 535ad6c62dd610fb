// When a missing message is lost: a table of cases, without a node.

import Testing

@testable import GrapevineCore

struct LossRuleTests {
  enum Fact {
    case passed, evicted, overdue, blocking, offered, old, noBudget, isolated, linkedAt20, newLinkAt118,
      silent, polledAt100
  }

  struct Case: CustomTestStringConvertible {
    let sender: RunStatus.Kind
    let facts: Set<Fact>
    /// The whole seconds after which a small and a large message are lost; nil for never.
    let small: UInt64?
    let large: UInt64?

    init(_ sender: RunStatus.Kind, _ facts: Set<Fact>, small: UInt64?, large: UInt64?) {
      (self.sender, self.facts, self.small, self.large) = (sender, facts, small, large)
    }

    init(_ sender: RunStatus.Kind, _ facts: Set<Fact>, _ seconds: UInt64) {
      self.init(sender, facts, small: seconds, large: seconds)
    }

    var testDescription: String { "\(sender): \(facts.map { "\($0)" }.sorted())" }
  }

  static let cases: [Case] = [
    // No neighbour has received the message.
    Case(.present, [], 120),
    Case(.absent, [], 120),
    Case(.unknown, [], 120),
    Case(.left, [], 60),
    Case(.replaced, [], 5),
    Case(.unknown, [.noBudget], small: 60, large: 30),
    // A neighbour has passed it. A new member does not speak for a sender that may return.
    Case(.present, [.passed], 5),
    Case(.unknown, [.passed], 5),
    Case(.left, [.passed], 5),
    Case(.absent, [.passed], 120),
    Case(.absent, [.passed, .evicted], 5),
    Case(.absent, [.passed, .old], 5),
    Case(.absent, [.old], 120),
    Case(.unknown, [.passed, .noBudget], 5),
    // The member cannot wait, or need not.
    Case(.absent, [.passed, .blocking], small: 2, large: 0),
    Case(.absent, [.passed, .overdue], 0),
    Case(.absent, [.blocking, .overdue], 120),
    // Links need time to form, also when the first neighbour is the sender.
    Case(.present, [.passed, .evicted, .linkedAt20], 25),
    Case(.present, [.passed, .evicted, .blocking, .linkedAt20], small: 2, large: 25),
    Case(.absent, [.linkedAt20], 140),
    Case(.present, [.passed, .isolated], small: nil, large: 120),
    // A neighbour does not deny it.
    Case(.present, [.passed, .silent], 35),
    Case(.present, [.silent], small: 150, large: 120),
    Case(.present, [.silent, .newLinkAt118], small: 150, large: 123),
    Case(.absent, [.passed, .overdue, .silent, .polledAt100], small: 130, large: 120),
    Case(.replaced, [.offered, .silent], small: 150, large: 120),
  ]

  private static let start = Instant(nanoseconds: 1_000 * World.second)

  private func evidence(_ facts: Set<Fact>, sender: RunStatus.Kind, isLarge: Bool, now: Instant)
    -> LossEvidence
  {
    LossEvidence(
      isLarge: isLarge,
      sender: SenderOutlook(
        hasBudget: !facts.contains(.noBudget), status: RunStatus(kind: sender),
        age: facts.contains(.old) ? 120 * World.second : 0),
      isLinked: !facts.contains(.isolated),
      linkedSince: facts.contains(.linkedAt20) ? Self.start + 20 * World.second : Instant(),
      newestLinkAt: facts.contains(.newLinkAt118) ? Self.start + 118 * World.second : Instant(),
      stalledAt: Self.start, offeredAt: facts.contains(.offered) ? .never : Self.start,
      isPassed: facts.contains(.passed), isEvicted: facts.contains(.evicted),
      isOverdue: facts.contains(.overdue), isBlocking: facts.contains(.blocking),
      deniedAt: facts.contains(.silent) ? Instant() : now,
      polledSince: facts.contains(.polledAt100) ? Self.start + 100 * World.second : Instant())
  }

  @Test(arguments: cases) func `a message is lost at the time in the table, and a check is due then`(
    row: Case
  ) {
    let rule = LossRule(Configuration())
    for (isLarge, expected) in [(false, row.small), (true, row.large)] {
      func evidence(at now: Instant) -> LossEvidence {
        self.evidence(row.facts, sender: row.sender, isLarge: isLarge, now: now)
      }
      let lost = (0...600 as ClosedRange<UInt64>).first {
        let now = Self.start + $0 * World.second
        return rule.isLost(evidence(at: now), now: now)
      }
      #expect(lost == expected, "large: \(isLarge)")
      var now = Self.start
      while now != .never, !rule.isLost(evidence(at: now), now: now) {
        now = max(now + 1, rule.nextCheck(evidence(at: now), now: now))
      }
      #expect(expected.map { now <= Self.start + $0 * World.second } ?? (now == .never))
    }
  }

  @Test func `answers from before the end of the wait do not count`() {
    let (rule, now) = (LossRule(Configuration()), Self.start + 6 * World.second)
    var evidence = evidence([.passed], sender: .present, isLarge: false, now: now)
    evidence.deniedAt = Self.start + 4 * World.second
    #expect(!rule.isLost(evidence, now: now))
  }

  @Test(arguments: [RunStatus.Kind.present, .replaced])
  func `a sender that has just returned or restarted gets time to offer the message`(kind: RunStatus.Kind) {
    var evidence = evidence([.passed], sender: kind, isLarge: false, now: Self.start)
    evidence.sender.status.since = Self.start + 50 * World.second
    #expect(LossRule(Configuration()).waitEnd(evidence) == Self.start + 55 * World.second)
  }

  enum OrderFact { case unannounced, isolated, bypassedAt20, noBudget, patienceOf7 }

  static let orderCases: [(Set<OrderFact>, UInt64?)] = [
    // The ordered message waits until its predecessor arrives or is lost.
    ([], nil),
    // No verdict can come.
    ([.unannounced], 120), ([.isolated], 300), ([.unannounced, .isolated], 120),
    // Another sender has gone on without the predecessor.
    ([.bypassedAt20], 25), ([.bypassedAt20, .unannounced], 25),
    // A timeout applies whatever the evidence.
    ([.noBudget], 30), ([.noBudget, .bypassedAt20], 30), ([.patienceOf7], 7), ([.patienceOf7, .isolated], 7),
  ]

  @Test(arguments: orderCases)
  func `an ordered message overtakes a missing one at the time in the table`(
    facts: Set<OrderFact>, seconds: UInt64?
  ) {
    var configuration = Configuration()
    configuration.keptBytes = facts.contains(.noBudget) ? nil : 64 << 20
    if facts.contains(.patienceOf7) { configuration.order.patience = .seconds(7) }
    let evidence = OrderEvidence(
      heldAt: Self.start, isAnnounced: !facts.contains(.unannounced), isLinked: !facts.contains(.isolated),
      bypassedAt: facts.contains(.bypassedAt20) ? Self.start + 20 * World.second : .never)
    let expected = seconds.map { Self.start + $0 * World.second } ?? .never
    #expect(LossRule(configuration).overtakingTime(evidence) == expected)
  }

  @Test func `explicit timeouts set the waits`() {
    var configuration = Configuration()
    configuration.gapPatience = .seconds(7)
    configuration.transfers?.patience = .seconds(10)
    let waits = ([[.passed], [], [.noBudget]] as [Set<Fact>]).map {
      LossRule(configuration).waitEnd(evidence($0, sender: .unknown, isLarge: true, now: Self.start))
        .since(Self.start) / World.second
    }
    #expect(waits == [7, 40, 10])
  }
}
