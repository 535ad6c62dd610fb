// Senders that die for good and are replaced under a new name, and senders that restart while a reader is cut off.

import GrapevineCore

extension MessagePlan {
  /// Adds a death and a restart during a cut to some plans, and returns whether it did.
  @discardableResult
  mutating func drawSuccessions() -> Bool {
    // A relay's member would be cut off by both.
    guard relay == nil else { return false }
    let (hasRestart, hasDeath): (Bool, Bool) = (generator.chance(0.2), generator.chance(0.15))
    if hasRestart { addRestartDuringCut() }
    if hasDeath { addDeath() }
    return hasRestart || hasDeath
  }

  /// Adds a sender that restarts, once or twice, while another member is cut off or paused.
  mutating func addRestartDuringCut() {
    let sender: Int = 1 + generator.below(founders - 1)
    let reader: Int = (sender + 1 + generator.below(founders - 1)) % founders
    let (start, seconds): (Double, Double) = (
      Self.opening + generator.seconds(0, 20), generator.seconds(8, 25)
    )
    if generator.chance(0.8) { members[sender].hasDirectory = true }
    let absence: PlannedFault.Kind =
      generator.chance(0.7)
      ? .partition(apart: [reader], seconds: seconds) : .pause(member: reader, seconds: seconds)
    faults.append(PlannedFault(start: start, kind: absence))
    for offset in generator.pick([[2.0], [2.0, 7.0]]) {
      let kind: PlannedFault.Kind = .restart(
        member: sender, isKill: generator.chance(0.25), seconds: generator.seconds(0, 1))
      faults.append(PlannedFault(start: start + offset, kind: kind))
    }
    addRemarks(
      from: sender, during: start...start + seconds + 5, every: 0.2, generator.pick([.fifo, .causal]))
  }

  /// Adds a sender that dies with a hole in its stream, a successor, and a member that restarts while the others wait for the hole.
  mutating func addDeath() {
    let (dying, time): (Int, Double) = (
      1 + generator.below(founders - 1), Self.opening + generator.seconds(0, 30)
    )
    faults.append(PlannedFault(start: time, kind: .partition(apart: [dying], seconds: 0.01)))
    // Either the cut loses the first message, or the kill its content.
    let isLarge: Bool = generator.chance(0.3)
    for (offset, length) in [(isLarge ? 0.011 : 0.005, isLarge ? 1 << 20 : 100), (0.011, 100)] {
      let message = Burst.Message(length: length, topic: 0, order: .causal)
      bursts.append(Burst(start: time + offset, sender: dying, interval: 0, messages: [message]))
    }
    faults.append(PlannedFault(start: time + 0.0111, kind: .stop(member: dying, isKill: true)))
    members.append(members[dying])
    faults.append(
      PlannedFault(start: time + generator.seconds(0, 20), kind: .join(member: members.count - 1)))
    let returner: Int = 1 + dying % (founders - 1)
    members[returner].hasDirectory = true
    let kind: PlannedFault.Kind = .restart(member: returner, isKill: false, seconds: generator.seconds(0, 20))
    faults.append(PlannedFault(start: time + generator.seconds(20, 120), kind: kind))
    for sender in [0, members.count - 1] {
      addRemarks(from: sender, during: time...time + 150, every: 2, .causal)
    }
  }

  mutating func addRemarks(
    from sender: Int, during time: ClosedRange<Double>, every interval: Double, _ order: MessageOrder
  ) {
    let messages: [Burst.Message] = (0..<Int((time.upperBound - time.lowerBound) / interval)).map { _ in
      Burst.Message(length: generator.spread(1, 200), topic: generator.below(topicCount), order: order)
    }
    bursts.append(Burst(start: time.lowerBound, sender: sender, interval: interval, messages: messages))
  }
}
