// Checks of a quiet cluster: one for each promise of the documentation.

import GrapevineCore

extension LifeRun {
  /// Time that members have to agree, once nothing happens any more. Chosen here: a slow failure detection and a few
  /// comparisons of maps.
  private static var patience: UInt64 { 180 }
  /// Seconds after the last removal until none is remembered.
  private static var releaseTime: UInt64 { 250 }

  /// Runs to a quiet time, and checks everything there.
  func check(at second: Int) {
    simulation.run(until: Instant(nanoseconds: UInt64(second) * Self.second))
    log?("check, \(histories)")
    let start = time
    while !isWhole, time < start + Self.patience { run(2) }
    checkMembers()
    checkSettings()
    for text in messages.missing() { fail(.messages, text) }
    checkRemovals()
    checkIdle()
  }

  private func run(_ seconds: UInt64) {
    simulation.run(until: simulation.now + seconds * Self.second)
  }

  /// Members that can reach each other form one cluster, with one map.
  private var isWhole: Bool {
    let running = members.indices.filter { members[$0].isUp }
    let prints = Set(running.map { simulation.tupleFingerprint(at: members[$0].process) })
    return running.allSatisfy { isConnected($0) && aliveCount($0) == running.count } && prints.count < 2
      && simulation.isConnected()
  }

  private func aliveCount(_ index: Int) -> Int { simulation.memberCounts(of: members[index].process).alive }

  private func checkMembers() {
    let running = members.indices.filter { members[$0].isUp }
    for index in running where !isConnected(index) || aliveCount(index) != running.count {
      let state = simulation.lifecycle(of: members[index].process).map { "\($0)" } ?? "gone"
      fail(
        .oneCluster, "member \(index) is \(state) and knows \(aliveCount(index)) of \(running.count) members")
    }
  }

  /// A write that was acknowledged is never undone by an older one.
  private func checkSettings() {
    for index in members.indices { members[index].removers = [:] }
    for index in up {
      let tuples = simulation.tuples(at: members[index].process).map { ($0.key, $0.value) }
      let wrong = settings.wrong(in: Dictionary(tuples) { $1 })
      for text in wrong { fail(.settings, "member \(index): \(text)") }
    }
  }

  /// Removals are forgotten soon, unless somebody who may have missed them can come back.
  private func checkRemovals() {
    let horizon = (UInt64(plan.horizon) + Self.releaseTime) * Self.second
    guard lastDeparture == Instant() || simulation.now > lastDeparture + horizon,
      members.allSatisfy(\.isUp)
    else { return }
    while time < settings.lastRemoval + Self.releaseTime { run(1) }
    for index in up where simulation.tombstoneCount(at: members[index].process) > 0 {
      fail(
        .removals,
        "member \(index) still remembers \(simulation.tombstoneCount(at: members[index].process)) removals")
    }
  }

  /// A quiet cluster costs what it cost when it was new.
  private func checkIdle() {
    run(20)
    let before = simulation.traffic.sent
    run(60)
    let rate = Double(simulation.traffic.sent - before) / 60 / Double(max(1, up.count))
    guard members.allSatisfy({ simulation.now.since($0.start) > 120 * Self.second }) else { return }
    guard let baseline else {
      // Fewer members have fewer links, and send less.
      if members.allSatisfy(\.isUp) { baseline = rate }
      return
    }
    if rate > baseline * 1.5 + 1 {
      fail(.idle, "a member sends \(rate) datagrams a second, and \(baseline) when it was new")
    }
  }
}
