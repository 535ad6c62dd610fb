// Conditions that real clusters meet and steady traffic hides: quiet spells, overrun logs, relays, wrong clocks.

import GrapevineCore

extension MessagePlan {
  /// Adds hardships to a plan. Each is drawn by itself, so they also come together.
  mutating func drawHardships(isShort: Bool) {
    view = generator.pick([3, 5, nil, nil])
    if generator.chance(0.15) { relay = (sender: 1 + generator.below(founders - 1), through: 0) }
    if generator.chance(0.25) { drawQuietSpell() }
    if !isShort, generator.chance(0.12) { drawOverrun() }
    if !isShort, generator.chance(0.06) { drawPausedNewcomer() }
    let (hasWrongClocks, hasBare): (Bool, Bool) = (generator.chance(0.3), generator.chance(0.15))
    for member in members.indices {
      members[member].skipsHistory = generator.chance(0.2)
      members[member].isBare = hasBare && member != 0 && generator.chance(0.4)
      guard hasWrongClocks else { continue }
      members[member].clockErrors = (0..<3).map { _ in generator.pick([-86_400, -3_600, -20, 0, 20, 3_600]) }
    }
  }

  /// Whether the links carry more than a log holds within a few minutes.
  private var canOverrun: Bool { 60 * access.leastRate / Double(founders) > Double(2 << 20) }

  /// Adds a few messages after all others and a quiet spell, and ends a member just after them.
  private mutating func drawQuietSpell() {
    let busy: Double = bursts.map { $0.start + $0.interval * Double($0.messages.count) }.max() ?? Self.opening
    var burst: Burst = Burst(
      start: busy + Double(generator.spread(6, 90)), sender: generator.below(founders), interval: 0,
      messages: [])
    allow(bytes: 1 << 20, messages: 5)
    for _ in 0..<generator.spread(1, 5) { add(.upTo(generator.pick([200, 200_000])), to: &burst) }
    bursts.append(burst)
    let member: Int = 1 + generator.below(founders - 1)
    let kind: PlannedFault.Kind = .restart(
      member: member, isKill: generator.chance(0.8), seconds: Double(generator.spread(100, 70_000)) / 1_000)
    faults.append(PlannedFault(start: burst.start + Double(generator.spread(1, 800)) / 1_000, kind: kind))
  }

  /// Adds a partition in which one member says a little, and another one then more than the logs hold.
  private mutating func drawOverrun() {
    guard canOverrun else { return }
    let (start, seconds): (Double, Double) = (
      Self.opening + generator.seconds(0, 10), generator.seconds(6, 25)
    )
    let (sender, share): (Int, Double) = (relay?.sender ?? 1, generator.pick([0.2, 0.35, 0.5]))
    let side: [Int] = (0..<founders).filter {
      $0 == sender || $0 == relay?.through || $0 == 2 && relay == nil || $0 != 0 && generator.chance(share)
    }
    faults.append(PlannedFault(start: start, kind: .partition(apart: side, seconds: seconds)))
    var few: Burst = Burst(start: start + 1, sender: sender, interval: 0.01, messages: [])
    allow(bytes: 10_000, messages: 50)
    for _ in 0..<generator.spread(1, 50) { add(.upTo(200), to: &few) }
    bursts.append(few)
    let floodStart: Double = start + 3 + generator.seconds(0, 1) * (seconds - 3)
    addFlood(from: generator.pick(side), at: floodStart)
    if generator.chance(0.5) {
      faults.append(
        PlannedFault(start: start + 2.5, kind: .stop(member: sender, isKill: generator.chance(0.3))))
    }
    guard generator.chance(0.5) else { return }
    drawMember()
    faults.append(
      PlannedFault(start: floodStart + generator.seconds(0, 3) - 2, kind: .join(member: members.count - 1)))
  }

  /// Adds a newcomer that stands still just after it has joined, while a flood begins.
  private mutating func drawPausedNewcomer() {
    guard canOverrun else { return }
    drawMember()
    let (member, start): (Int, Double) = (members.count - 1, Self.opening + generator.seconds(0, 20))
    let pause: Double = start + 3 * access.longestRoundTrip + Double(generator.spread(20, 3_000)) / 1_000
    let seconds: Double = Double(generator.spread(200, 8_000)) / 1_000
    faults.append(PlannedFault(start: start, kind: .join(member: member)))
    faults.append(PlannedFault(start: pause, kind: .pause(member: member, seconds: seconds)))
    addFlood(from: generator.below(founders), at: pause + 0.001)
  }

  /// Adds a flood of one and a half logs.
  private mutating func addFlood(from sender: Int, at start: Double) {
    var flood: Burst = Burst(start: start, sender: sender, interval: 0, messages: [])
    let (bytes, length): (Int, Int) = (Configuration().logBytes / 2 * 3, generator.spread(1_000, 100_000))
    allow(bytes: bytes, messages: bytes / length)
    for _ in 0..<bytes / length { add(.fixed(length), to: &flood) }
    bursts.append(flood)
  }
}
