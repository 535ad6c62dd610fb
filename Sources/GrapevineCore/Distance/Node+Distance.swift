// How far members are from each other.

extension Node {
  /// Returns the estimated round trip to a member, and its relative error; nil while this node or the member
  /// has no coordinate. Nothing is sent.
  package func roundTrip(to member: StableID) -> (estimate: Nanoseconds, error: Double)? {
    roundTrip(from: StableID(membership.own.id), to: member)
  }

  /// Returns the estimated round trip between two members; nil while one of them has no coordinate.
  package func roundTrip(from one: StableID, to other: StableID) -> (estimate: Nanoseconds, error: Double)? {
    guard let one = coordinateSubject(one.value), let other = coordinateSubject(other.value) else {
      return nil
    }
    return coordinates.roundTrip(from: one, to: other)
  }

  /// Returns the estimated round trip to the member with a run.
  package func roundTrip(to run: MemberID) -> (estimate: Nanoseconds, error: Double)? {
    guard coordinates.isOn, let place = membership.table.place(ofRun: run.value) else { return nil }
    return coordinates.roundTrip(
      from: coordinateSubject(at: MemberTable.own), to: coordinateSubject(at: place))
  }

  private func coordinateSubject(_ id: UInt64) -> Coordinates.Subject? {
    guard coordinates.isOn, let place = membership.table.find(id) else { return nil }
    return coordinateSubject(at: place)
  }

  private func coordinateSubject(at place: Int) -> Coordinates.Subject {
    let entry = membership.table[place]
    return Coordinates.Subject(place: place, id: entry.id, run: entry.run)
  }

  /// Updates this node's position with a round trip to the run of a member.
  mutating func measured(_ roundTrip: Nanoseconds, toRun run: UInt64, now: Instant) {
    guard coordinates.isOn, let place = membership.table.place(ofRun: run) else { return }
    let (member, own) = (coordinateSubject(at: place), coordinateSubject(at: MemberTable.own))
    coordinates.measured(roundTrip, to: member, own: own, now: now, counters: &counters)
  }

  /// Handles COORDINATES from a neighbour.
  mutating func onCoordinates(_ slot: Int, from cursor: inout Cursor) throws(DecodeError) {
    let count = try cursor.read(UInt8.self)
    guard coordinates.isOn, (1...ToldCoordinate.countLimit).contains(count) else { throw .outOfRange }
    for _ in 0..<count {
      let told = try ToldCoordinate(from: &cursor)
      guard told.isSensible else {
        counters.coordinatesRefused &+= 1
        continue
      }
      guard let place = membership.table.find(told.id),
        UInt8(truncatingIfNeeded: membership.table[place].run) == told.run
      else { continue }
      coordinates.onTold(told, at: place, from: slot)
    }
  }
}
