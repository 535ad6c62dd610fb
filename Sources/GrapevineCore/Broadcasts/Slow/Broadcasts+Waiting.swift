// Whom the log keeps messages for, and what a neighbour lacks of them.
//
// It keeps them for the neighbours that `NeighbourWaits` names, unless one lacks a message that has left the logs of all its
// neighbours. A neighbour that catches up after an absence is served from the archive meanwhile.

extension Broadcasts {
  /// Whether messages of a stream are kept until a neighbour has them.
  ///
  /// If every neighbour is behind the log, our own messages still wait. Eviction would lose them everywhere.
  @inline(__always)
  func isWaitedFor(_ slot: Int, in place: Int) -> Bool {
    waits.awaited.contains(slot)
      && (!streams[place, on: slot].isBehindLog
        || place == 0 && waits.awaited.allSatisfy { streams[0, on: $0].isBehindLog })
  }

  /// Returns the number up to which a stream's messages may leave the log, whatever the neighbours have.
  ///
  /// A link that times out under load is usually back at once. A flood would meanwhile evict messages that nobody else has.
  func releasable(of place: Int) -> UInt64 {
    place == 0 && waits.awaitsLink && !store.canArchiveLog ? streams.ownConfirmed : .max
  }

  /// Updates the wait for a neighbour after its digest of a stream.
  ///
  /// A neighbour that lacks messages that have left this log may get them from another. It then needs the later ones from here.
  ///
  /// - Parameter hasRisen: Whether the digest shows progress.
  @inline(__always)
  mutating func reconsiderWaiting(
    for slot: Int, in place: Int, after entry: DigestEntry, hasRisen: Bool, _ links: borrowing Links
  ) {
    let didKeepUp: Bool = waits.awaited.contains(slot) && !streams[place, on: slot].isBehindLog
    if hasRisen { waits.didConfirm(slot) }
    // A released member does not say it.
    let isUnsupplied: Bool = links[slot].level >= .release5 ? entry.isUnsupplied : !hasRisen
    streams[place, on: slot].isBehindLog =
      isUnsupplied && streams[place, on: slot].floor < store[place].evictedHigh
    if !didKeepUp, waits.awaited.contains(slot), !streams[place, on: slot].isBehindLog { forgetHeld() }
  }

  /// Lets the log move on ahead of a neighbour that catches up, by half of its progress.
  ///
  /// Senders thus need not wait until it has fetched all that it missed, and its backlog shrinks however fast they are.
  func passBeyond(_ slot: Int, whoseFloorOf place: Int, risesTo floor: UInt64) {
    let before: UInt64 = streams[place, on: slot].floor
    let index: UInt64? = store.log.find(stream: place, sequence: before &+ 1)
    guard index.map({ waits.isPassed($0, on: slot) }) ?? (before < store[place].evictedHigh) else { return }
    waits.pass(
      floor / 2 - before / 2, on: slot, logHead: store.log.head, ownFloor: place == 0 ? streams[0].floor : nil
    )
  }

  /// Whether an entry may leave for the archive although a neighbour lacks it.
  @inline(__always)
  func isPassed(_ index: UInt64, on slot: Int) -> Bool {
    waits.isPassed(index, on: slot) && store.canArchiveLog
  }

  /// Records that a neighbour holds up a message, and returns whether the message still waits for it.
  ///
  /// Members that forward a message wait an eighth less for each hop that it travelled, and half as long at least. The
  /// member before them, which waits meanwhile, then sees them continue in time. Nobody waits for the origin, so it
  /// adds the time of some repairs on a long path.
  mutating func waitFor(_ slot: Int, hops: UInt8, _ links: borrowing Links, now: Instant) -> Bool {
    let longest: Nanoseconds = links.configuration.stallLimit.asNanoseconds
    let limit: Nanoseconds =
      hops == 0
      ? longest + 6 * links[slot].path.roundTrip.least : longest - longest / 8 * UInt64(min(hops, 4))
    return waits.holdsUp(
      slot, isOwn: hops == 0, stallLimit: limit, isHeldBack: pushes.hasRepairs(slot), now: now)
  }
}

// What a neighbour lacks.
extension Broadcasts {
  /// Returns the messages that a neighbour has not confirmed; nil for none.
  func arrears(of slot: Int, _ links: borrowing Links, now: Instant) -> Arrears? {
    var (worst, most, all): (Int?, UInt64, UInt64) = (nil, 0, 0)
    for place in 0..<streams.placesUsed where store[place].logged > 0 {
      let floor: UInt64 = streams[place].floor
      guard lacks(floor, of: place, on: slot, links, now: now) else { continue }
      let count: UInt64 = floor - streams[place, on: slot].floor
      if count > most { (worst, most) = (place, count) }
      all &+= min(count, UInt64(store.log.messageCount))
    }
    guard let place = worst else { return nil }
    var arrears = Arrears(
      newest: (streams[place].origin, streams[place].floor),
      isLarge: digests.volume.isHalfOfRoom(all, store.log))
    if let oldest = age(of: streams[place, on: slot].floor &+ 1, place, now: now),
      let latest = age(of: streams[place].floor, place, now: now), oldest > latest
    {
      arrears.span = oldest - latest
    }
    return arrears
  }

  private func age(of sequence: UInt64, _ place: Int, now: Instant) -> Nanoseconds? {
    store.log.find(stream: place, sequence: sequence).map { store.log[$0].sentAt.age(at: now) }
  }

  /// Whether a neighbour has not confirmed a message.
  func lacks(_ name: MessageName, on slot: Int, _ links: borrowing Links, now: Instant) -> Bool {
    streams.place(of: name.origin, .reliable).map { lacks(name.sequence, of: $0, on: slot, links, now: now) }
      ?? false
  }

  /// Idle streams do not count, since a member may refuse a stream for good. Nor does a stream in which it awaits a gap.
  private func lacks(_ sequence: UInt64, of place: Int, on slot: Int, _ links: borrowing Links, now: Instant)
    -> Bool
  {
    guard streams[place].level == .reliable, streams[place, on: slot].floor < sequence,
      links[slot].peer != streams[place].origin,
      !streams[place, on: slot].isBehindLog || waits.leftBehind.contains(slot)
    else { return false }
    return now.since(streams[place].lastActive) < SlowMembers.lifetime
      || age(of: streams[place].floor, place, now: now) ?? .max < SlowMembers.lifetime
  }
}
