// Conditions during a run, and at its end.

import GrapevineCore

extension TupleLedger {
  /// Nothing is shown after its time.
  func checkExpiry(in simulation: Simulation) {
    for process in seats.indices where seats[process].isRunning {
      let time = simulation.timeOfDay(of: process)
      for (key, version) in seats[process].shown {
        guard let expiry = writes[key, version]?.expiresAt, expiry != 0, expiry + 100 < time else { continue }
        if seats[process].isWild {
          exceptions.add(.expiryAtWrongClock)
          continue
        }
        fail("\(process) still shows \(String(decoding: key, as: UTF8.self)) \(version)", simulation)
      }
    }
  }

  /// Whether all members have the same map.
  ///
  /// While removals are given up, which each does in its own time, the fingerprints tell those apart that have not
  /// yet: then it is enough that all show the same tuples. So it is while tuples are renewed, which never ends.
  func areEqual(in simulation: Simulation) -> Bool {
    let members = seats.indices.filter { seats[$0].isRunning }
    guard let first = members.first else { return true }
    let (fingerprint, tuples) = (simulation.tupleFingerprint(at: first), simulation.tuples(at: first))
    let removals = simulation.tombstoneCount(at: first)
    return members.allSatisfy { member in
      guard simulation.lifecycle(of: member) == .connected else { return false }
      let others = simulation.tuples(at: member)
      guard others == tuples else {
        return others.count == tuples.count
          && zip(others, tuples).allSatisfy {
            $0 == $1 || $0.key == $1.key && isSameRenewed($0.key, $0.version, $1.version)
          }
      }
      return simulation.tupleFingerprint(at: member) == fingerprint
        || simulation.tombstoneCount(at: member) != removals
    }
  }

  /// Whether two versions are the same tuple, which its writer goes on renewing.
  private func isSameRenewed(_ key: [UInt8], _ left: TupleVersion, _ right: TupleVersion) -> Bool {
    guard let (left, right) = writes[key, left].flatMap({ left in writes[key, right].map { (left, $0) } })
    else {
      return false
    }
    return left.isRenewed && right.isRenewed && left.process == right.process && left.value == right.value
  }

  /// At the end, members must have the last writes that were not lost.
  func checkEnd(in simulation: Simulation) {
    let members = seats.indices.filter { seats[$0].isRunning }
    for process in members {
      let tuples = simulation.tuples(at: process)
      let visible = Dictionary(uniqueKeysWithValues: tuples.map { ($0.key, $0.version) })
      if visible != seats[process].shown {
        fail("\(process) shows other tuples than it has reported", simulation)
      }
    }
    for key in versions.keys { checkOrder(of: key, members, in: simulation) }
    for (key, list) in versions where !contested.contains(key) {
      let known = members.compactMap { seats[$0].floors[key] }.max()
      guard let known, list.contains(known), let write = writes[key, known] else { continue }
      let expected = expectation(write, known, in: simulation)
      if expected == nil { exceptions.add(.expiryUndecided) }
      for process in members {
        let present = simulation.tuple(key, at: process)
        guard let expected, present?.version != expected.version else { continue }
        if let version = expected.version, let present, isSameRenewed(key, present.version, version) {
          continue
        }
        fail(
          "\(process) has \(present.map { "\($0.version)" } ?? "nothing") of \(String(decoding: key, as: UTF8.self)) "
            + "in the end, not \(expected.version.map { "\($0)" } ?? "nothing")", simulation)
      }
    }
  }

  /// No member may show a replaced version, even with wrong clocks, as long as one of them has known the replacing
  /// one. A process that did not come back has told nobody.
  private func checkOrder(of key: [UInt8], _ members: [Int], in simulation: Simulation) {
    let replaced = replaced(of: key, knownTo: members.reduce(0) { $0 | 1 << UInt64($1) })
    for process in members {
      guard let present = simulation.tuple(key, at: process)?.version,
        replaced.contains(first(present, of: key))
      else { continue }
      fail(
        "\(process) shows \(present) of \(String(decoding: key, as: UTF8.self)), which was written over",
        simulation)
    }
  }

  /// The versions of a key that known writes took the place of. A renewal takes that of nothing else.
  private func replaced(of key: [UInt8], knownTo members: UInt64) -> Set<TupleVersion> {
    var replaced: Set<TupleVersion> = []
    for version in versions[key] ?? [] where (writes[key, version]?.holders ?? 0) & members != 0 {
      var next = writes[key, version]?.follows
      while let before = next, !replaced.contains(first(before, of: key)) {
        if !isSameRenewed(key, before, version) { replaced.insert(first(before, of: key)) }
        next = writes[key, before]?.follows
      }
    }
    return replaced
  }

  /// The version that a write had first.
  func first(_ version: TupleVersion, of key: [UInt8]) -> TupleVersion {
    writes[key, version]?.original ?? version
  }

  /// The visible state of a key at the end, if a write is the last one; nil when there may be one or none.
  private func expectation(_ write: TupleWrite, _ version: TupleVersion, in simulation: Simulation) -> (
    version: TupleVersion?, Void
  )? {
    if write.isRemoval { return (nil, ()) }
    let writer = simulation.identity(of: write.process)
    let isLiving = writer == version.writer && simulation.lifecycle(of: write.process) == .connected
    if write.isEphemeral { return (isLiving ? version : nil, ()) }
    guard write.expiresAt != 0 else { return (version, ()) }
    if write.isRenewed, isLiving { return (version, ()) }
    let time = simulation.timeOfDay(of: write.process)
    if write.expiresAt + 2 * slack < time { return (nil, ()) }
    return hadWildClock || write.expiresAt < time + 2 * slack ? nil : (version, ())
  }
}
