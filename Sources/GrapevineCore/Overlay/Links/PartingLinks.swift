// Links that the overlay has given up, and that stay open while they have a backlog or may be the only path.
//
// A log keeps a message for the neighbours that it has. The next neighbour of a member that is far behind may have evicted what
// that member lacks. So a link is drained before it is closed, as a connection of HTTP/2 is after GOAWAY (RFC 9113 §6.8). The
// other end notices nothing until then. In a small cluster, a link also waits for a detour: see `DetourSearch`.

/// The links that stand beside the view until they are drained and have a detour.
struct PartingLinks {
  private(set) var slots: SlotSet = []
  var detours: DetourSearch = DetourSearch()
  /// When to look at their backlogs; `never` without any.
  private(set) var checkAt: Instant = .never

  /// The most links that wait. They use slots of handshakes, and the other half of those stays free for new neighbours.
  static var limit: Int { Configuration.handshakeSlots / 2 }
  /// The time between two looks. Chosen here: a look may read the whole log, and a late one only keeps a link for longer.
  private static var pause: Nanoseconds { 250_000_000 }

  /// Adds a link. Without a backlog, it is closed in the same step.
  fileprivate mutating func insert(_ slot: Int) {
    slots.insert(slot)
    checkAt = Instant()
  }

  /// Removes a link that is closed, or returns to the view.
  mutating func remove(_ slot: Int) {
    slots.remove(slot)
    detours.end(slot)
    if slots.isEmpty { checkAt = .never }
  }

  /// Records that another path leads to the other end of a link.
  mutating func didFindDetour(for slot: Int) {
    guard detours.unproven.contains(slot) else { return }
    detours.end(slot)
    checkAt = Instant()
  }

  /// Schedules the next look for the next search, if that is earlier or all links wait for it.
  fileprivate mutating func awaitSearch() {
    guard !detours.unproven.isEmpty else { return }
    checkAt = detours.unproven == slots ? detours.nextAt : min(checkAt, detours.nextAt)
  }

  /// Schedules the next look, and returns whether one is due.
  @inline(__always)
  mutating func beginCheck(now: Instant) -> Bool {
    guard now >= checkAt else { return false }
    checkAt = now + Self.pause
    return true
  }
}

extension Links {
  /// Gives up a link. It is closed in the same step, unless it has a backlog or may be the only path.
  ///
  /// - Parameter seeksDetour: False for SCAMP, whose members subscribe again when their last holder closes its link.
  mutating func displace(_ slot: Int, seeksDetour: Bool = true) {
    let needsDetour: Bool = seeksDetour && maySplit && parting.slots.count < PartingLinks.limit
    parting.insert(slot)
    if needsDetour { parting.detours.begin(slot) }
  }
}

extension Node {
  /// Gives up lazy links instead of links that carry messages. The ends of a cut cannot tell which neighbour lies beyond it, so the
  /// other side would wait for a digest and the graft timeout, and then hang from a deeper branch.
  private mutating func spareTrees(now: Instant) {
    guard configuration.overlay == .hyParView, links.surroundings.far.isEmpty else { return }
    let busy: SlotSet = broadcasts.busyLinks(now: now) | lane.broadcasts.busyLinks(now: now)
    for slot in (links.maySplit ? links.parting.detours.unproven : links.parting.slots) & busy {
      let kept: SlotSet = busy | links.parting.slots
      // The newest link has asked for the room, so it is the last choice. Only a detour can close it.
      let newest: SlotSet = links.youngestNeighbour().map { SlotSet($0) } ?? []
      guard links.parting.slots.count <= PartingLinks.limit,
        let lazy = links.youngestNeighbour(except: kept | newest)
          ?? (links.maySplit ? links.youngestNeighbour(except: kept) : nil)
      else { return }
      links.parting.remove(slot)
      links.displace(lazy)
    }
  }

  /// Closes the parting links that are drained and have a detour. Beyond their limit, the one with the least backlog is closed too.
  @inline(never)
  mutating func closeDrainedLinks(now: Instant, into effects: inout Effects) {
    spareTrees(now: now)
    links.searchDetours(now: now, counters: &counters, into: &effects)
    defer { links.parting.awaitSearch() }
    let bypassed: SlotSet = links.parting.slots - links.parting.detours.unproven
    for slot in bypassed - broadcasts.backlogged(among: bypassed, links, now: now) {
      links.close(slot, now: now, counters: &counters, into: &effects)
    }
    let rest: SlotSet = bypassed & links.up
    guard links.parting.slots.count > PartingLinks.limit,
      let least = (rest.isEmpty ? links.parting.slots : rest).min(by: {
        broadcasts.backlog(of: $0, links) < broadcasts.backlog(of: $1, links)
      })
    else { return }
    links.close(least, now: now, counters: &counters, into: &effects)
  }
}
