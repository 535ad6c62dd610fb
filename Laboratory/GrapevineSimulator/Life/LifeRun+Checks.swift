// Checks of a quiet cluster: one for each promise of the documentation.

import GrapevineCore

extension LifeRun {
  /// Time that members have to agree, once nothing happens any more. Chosen here: a slow failure detection and a few
  /// comparisons of maps.
  private static var patience: UInt64 { 180 }
  /// Seconds after the last removal until none is remembered.
  private static var releaseTime: UInt64 { 250 }
  /// Seconds by which an entry may outlast the member memory: a newcomer learns of departures of the last ten minutes, and
  /// dates them anew.
  private static var memorySlack: UInt64 { 1_200 }

  /// Runs to a quiet time, and checks everything there.
  func check(at second: Int) {
    simulation.run(until: Instant(nanoseconds: UInt64(second) * Self.second))
    log?("check, \(histories)")
    let start = time
    while !isWhole || messages.isAwaited(at: Set(up)), time < start + Self.patience { run(2) }
    checkMembers()
    checkSettings()
    for text in messages.missing(at: Set(up)) { fail(.messages, text) }
    checkRemovals()
    checkIdle()
    checkSpace()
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
      let process = members[index].process
      let (count, failed) = (
        simulation.tombstoneCount(at: process), simulation.memberCounts(of: process).failed
      )
      fail(.removals, "member \(index) still remembers \(count) removals, and \(failed) failed members")
    }
  }

  /// Tables regain their space: no stream is in use, no work waits, and members that departed long ago have no entry.
  private func checkSpace() {
    let since = time - min(time, UInt64(plan.memory) + Self.memorySlack)
    let most = members.count + replacements + (jobStarts + restoredDepartures).count { $0 >= since }
    for index in up {
      guard let (tables, backlog) = simulation.use(of: members[index].process) else { continue }
      if tables.members > most { fail(.space, "member \(index) has \(tables.members) members, not \(most)") }
      guard !becomesFree(members[index].process) else { continue }
      fail(.space, "member \(index) still uses \(tables.streams) streams, and has the \(backlog)")
    }
  }

  /// Whether a node has no work and no stream in use, now or soon. For a minute after its start it
  /// announces the streams of its former run.
  private func becomesFree(_ process: Int) -> Bool {
    (0..<70).contains { attempt in
      if attempt > 0 { run(1) }
      guard case (let tables, var backlog)? = simulation.use(of: process) else { return true }
      // Neighbours need not confirm messages that have left the log.
      backlog.isHandedOver = true
      return tables.streams == 0 && backlog.isEmpty
    }
  }

  /// A quiet cluster costs what it cost when it was new: in datagrams, and in steps, which stand for processor time.
  private func checkIdle() {
    run(20)
    let cost = measureIdleCost()
    // "A member that is alone keeps asking for the others."
    guard up.count > 1, members.allSatisfy({ simulation.now.since($0.start) > 120 * Self.second }) else {
      return
    }
    guard let baseline else {
      // Fewer members have fewer links, and send less.
      if members.allSatisfy(\.isUp) { baseline = cost }
      return
    }
    // Members try to reach those that are away. A datagram costs up to three steps.
    if cost.datagrams > baseline.datagrams * 1.5 + 1 || cost.steps > baseline.steps * 1.5 + 3 {
      fail(.idle, "a second of a member has the \(cost); it had the \(baseline) when it was new")
    }
  }

  private func measureIdleCost() -> IdleCost {
    let (sent, steps, seconds) = (
      simulation.traffic.sent, simulation.eventCount, Double(60 * max(1, up.count))
    )
    run(60)
    return IdleCost(
      datagrams: Double(simulation.traffic.sent - sent) / seconds,
      steps: Double(simulation.eventCount - steps) / seconds)
  }
}

/// The work of one member in a second without events.
struct IdleCost {
  var datagrams: Double
  var steps: Double
}
