// Which members are near: the node passes its findings to the overlay and the tree.

extension Node {
  /// Looks again at who is near, when links or members have changed.
  @inline(__always)
  mutating func advanceRegions(now: Instant) {
    if regions.isOn { advanceSurvey(now: now) }
  }

  private mutating func advanceSurvey(now: Instant) {
    regions.note(membership.table, moves: coordinates.moves)
    if links.surroundings.areCandidatesUsedUp { regions.hasten() }
    if now >= regions.dueAt { survey(known: links.up, now: now) }
  }

  /// The member that passes messages on between this node's region and others; nil without regions.
  package var gateway: MemberID? {
    guard regions.isOn, let place = regions.gateway, place < membership.table.placesUsed else { return nil }
    return MemberID(membership.table[place].run)
  }

  /// Updates the surroundings.
  ///
  /// - Parameter known: The links that the engines know to be up.
  mutating func survey(known: SlotSet, now: Instant) {
    let bridges = links.surroundings.bridges
    links.surroundings = regions.survey(
      membership.table, links, positions: coordinates.entries, moves: coordinates.moves, now: now)
    coordinates.isPressing = regions.isMeasured
    overlay.wake()
    broadcasts.didSurvey(newBridges: links.surroundings.bridges - bridges, known: known, links)
    lane.broadcasts.didSurvey(
      newBridges: links.surroundings.bridges - bridges, known: known, links)
    lane.wake()
  }
}
