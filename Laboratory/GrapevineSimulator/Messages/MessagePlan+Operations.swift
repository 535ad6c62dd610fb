// What operators do to a cluster under traffic: they deploy it, and join it with another one. They also choose its budgets.

import GrapevineCore

extension MessagePlan {
  /// Adds deploys, meetings and budgets to a plan.
  mutating func drawOperations() {
    // A relay's member would be cut off by both.
    if relay == nil, generator.chance(0.2) { drawDeploy() }
    if relay == nil, generator.chance(0.12) { drawMeeting() }
    // Agents, nodes of the library with its defaults, or both with different budgets.
    let budgets: [Int?] = generator.pick([[64 << 20], [64 << 20], [nil], [nil, 6 << 20, 16 << 20, 64 << 20]])
    let haveRedis: Bool = generator.chance(0.3)
    for member in members.indices {
      members[member].keptBytes = generator.pick(budgets)
      members[member].waitsForHistory = !haveRedis
    }
    // Machines, or containers such as the sidecar's.
    let memory: Int? = generator.pick([nil, nil, 128 << 20, 64 << 20])
    for member in members.indices where members[member].keptBytes != nil {
      members[member].agent = AgentProfile(memory: memory, hasRedis: haveRedis)
    }
  }

  /// Adds a rolling deploy of all founders. In most of them, one member is away from the beginning, and for longer.
  private mutating func drawDeploy() {
    let start: Double = Self.opening + generator.seconds(1, 15)
    var order: [Int] = Array(0..<founders)
    for index in order.indices { order.swapAt(index, index + generator.below(order.count - index)) }
    // A member with a member list can only join through another one.
    for member in order { members[member].isBare = false }
    if let hasDirectory: Bool = generator.pick([true, false, nil]) {
      for member in order { members[member].hasDirectory = hasDirectory }
    }
    let (absence, pause): (Double, Double) = (generator.seconds(0, 2), generator.seconds(0, 2))
    let seconds: Double = Double(founders) * (absence + pause + 1)
    if generator.chance(0.7) {
      let (slow, away): (Int, Double) = (order.removeLast(), seconds * (0.5 + generator.seconds(0, 1)))
      members[slow].hasDirectory = true
      let kind: PlannedFault.Kind =
        generator.chance(0.7)
        ? .restart(member: slow, isKill: false, seconds: away) : .partition(apart: [slow], seconds: away)
      faults.append(PlannedFault(start: start - 0.5, kind: kind))
    }
    faults.append(PlannedFault(start: start, kind: .deploy(members: order, absence: absence, pause: pause)))
    for _ in 0..<2 { addChatter(from: generator.pick(order), at: start - 1, seconds: seconds) }
  }

  /// Adds a second cluster with messages of its own, and joins the two. In half of the meetings, a member is cut off while a new
  /// one sends its first messages.
  private mutating func drawMeeting() {
    let time: Double = Self.opening + generator.seconds(4, 20)
    let others: Range<Int> = members.count..<members.count + generator.spread(1, 4)
    for member in others {
      drawMember()
      members[member].cluster = 1
      faults.append(
        PlannedFault(start: 1.5 * Double(member - others.lowerBound), kind: .join(member: member)))
      if generator.chance(0.7) { addChatter(from: member, at: Self.opening, seconds: time) }
    }
    let ends: [Int] = [generator.below(founders), generator.pick(Array(others))]
    let first: Int = generator.below(2)
    faults.append(PlannedFault(start: time, kind: .meet(member: ends[first], other: ends[1 - first])))
    guard generator.chance(0.5) else { return }
    let (victim, seconds): (Int, Double) = (
      (ends[0] + 1 + generator.below(founders - 1)) % founders, generator.seconds(3, 10)
    )
    faults.append(PlannedFault(start: time - 2.7, kind: .partition(apart: [victim], seconds: seconds)))
    drawMember()
    faults.append(PlannedFault(start: time - 2.5, kind: .join(member: members.count - 1)))
    addChatter(from: members.count - 1, at: time - 1, seconds: 0.5)
  }

  /// Adds steady messages of mixed lengths, which fill a small part of a log.
  private mutating func addChatter(from sender: Int, at start: Double, seconds: Double) {
    let count: Int = generator.spread(10, 300)
    var burst: Burst = Burst(start: start, sender: sender, interval: seconds / Double(count), messages: [])
    let bytes: Int = Int(min(500_000, 10 * access.leastRate / Double(founders)))
    allow(bytes: bytes, messages: count)
    let longest: Int = generator.pick([200, 5_000, 400_000])
    for _ in 0..<count where burst.messages.reduce(0, { $0 + $1.length }) < bytes {
      add(.upTo(longest), to: &burst)
    }
    bursts.append(burst)
  }
}
