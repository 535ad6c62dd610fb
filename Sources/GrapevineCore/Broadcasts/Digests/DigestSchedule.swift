// Decides when each neighbour gets a digest, and about which streams.
//
// A change of a stream makes it *dirty* on all links. The digest waits for further changes, for as long as `DigestPace` says, unless
// somebody needs it sooner. An announced stream is *unsettled* until the neighbour's floor has reached ours.
//
// Invariants:
// - Only reliable streams are announced.
// - A link with a dirty stream has a digest scheduled, and changes delay that digest no further than `digestBy`.
// - An unsettled stream is announced again, with a backoff. `resendAt` is the earliest such time of all links.

/// The timers and the pending streams of all links' digests.
struct DigestSchedule: ~Copyable {
  struct Link: BitwiseCopyable {
    /// When the digest is due; `never` while nothing changed.
    var digestAt: Instant = .never
    /// When it is due at the latest, however many messages arrive until then.
    var digestBy: Instant = .never
    /// When to repeat announcements that the other end has not confirmed.
    var resendAt: Instant = .never
    /// Whether the next digest asks for one in return.
    var asks: Bool = false
    var resends = Retry()
    /// How long the other end may delay its digest.
    var confirmationDelay: Nanoseconds = 0
    /// When the other end last confirmed a message of our own; `never` once its silence was reported.
    var confirmedAt = Instant()
    /// When a hole in the link's frames may next be reported or answered at once.
    var holeAt = Instant()
    /// When the last digest was written.
    var writtenAt = Instant()
  }

  private let inPlace = InPlace()
  private(set) var pace: DigestPace
  private(set) var volume: DigestVolume
  /// Cached, so that an idle step visits no link.
  private(set) var resendAt: Instant = .never
  private let states: FixedTable<Link>
  private let sets: StreamSets
  /// The stream that is pending in all digests since `markedAt`; -1 when another step is needed for that.
  private var marked: Int = -1
  private var markedAt = Instant()

  init(_ configuration: Configuration) {
    let delay: Nanoseconds = max(configuration.digestDelay.asNanoseconds, configuration.rumourSettling / 4)
    pace = DigestPace(usual: delay, mayHasten: configuration.rumourRules == nil)
    volume = DigestVolume(configuration)
    states = FixedTable(count: configuration.linkSlots)
    sets = StreamSets(streams: configuration.streamCapacity, links: configuration.linkSlots)
  }

  static func bytes(_ configuration: Configuration) -> Int {
    configuration.linkSlots
      * (MemoryLayout<Link>.stride + StreamSets.bytes(streams: configuration.streamCapacity, links: 1))
  }

  /// Schedules a digest of all streams, which asks for the neighbour's digest.
  mutating func linkUp(_ slot: Int, _ streams: borrowing StreamTable, now: Instant) {
    marked = -1
    states[slot] = Link(
      digestAt: now, digestBy: now, asks: true, confirmationDelay: pace.usual, confirmedAt: now)
    sets.removeAll(on: slot, below: streams.placesUsed)
    for place in 0..<streams.placesUsed where streams[place].level == .reliable {
      if streams[place].floor > 0 || streams[place].hasHole { sets.insert(place, .dirty, on: slot) }
    }
  }

  mutating func linkDown(_ slot: Int, others: SlotSet) {
    states[slot] = Link()
    resendAt = firstResend(on: others)
  }

  mutating func forget(_ place: Int) {
    marked = -1
    sets.remove(place)
  }
}

// When a digest is due.
extension DigestSchedule {
  @inline(__always)
  func dueAt(_ slot: Int) -> Instant { states[slot].digestAt }

  /// Whether a digest is worth adding to a frame: half of its longest delay is over, or the usual delay after one hop.
  @inline(__always)
  func isHalfDue(_ slot: Int, now: Instant) -> Bool {
    let end = states[slot].digestBy
    guard end != .never else { return false }
    return pace.isAllOneHop(now: now)
      ? now >= states[slot].writtenAt + pace.usual : end <= now + pace.delays(now: now).all / 2
  }

  /// Schedules a digest of a changed stream for every neighbour. Each change delays that digest again, up to `digestBy`.
  @inline(__always)
  mutating func announce(
    _ place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links, now: Instant
  ) {
    guard marked != place || markedAt != now, streams[place].level == .reliable else { return }
    (marked, markedAt) = (place, now)
    let prompt: (next: Nanoseconds, all: Nanoseconds) = pace.delays(now: now)
    let isSlowed: Bool = pace.tailDelay(now: now) != .max
    // In a mesh, prompt digests between all receivers would cost a datagram on every link for each rare message.
    let isLazy: Bool = place != 0 && pace.isAllOneHop(now: now)
    for slot in links.up {
      let delays: (next: Nanoseconds, all: Nanoseconds) =
        isLazy && links[slot].peer != streams[place].origin
        ? (DigestPace.longest, DigestPace.longest) : prompt
      sets.insert(place, .dirty, on: slot)
      states[slot].digestBy = min(states[slot].digestBy, now + delays.all)
      // Behind a push that may be lost, only a further push delays the digest.
      let limit: Instant = isSlowed && links[slot].sent.isWaiting ? states[slot].digestAt : .never
      states[slot].digestAt = min(limit, states[slot].digestBy, now + delays.next)
      (states[slot].confirmationDelay, states[slot].resends) = (delays.all, Retry())
    }
  }

  /// Schedules the digest that follows pushes on a link, in case they are the last of a series.
  func didPush(on slot: Int, now: Instant) {
    guard states[slot].digestAt != .never, case let tail = pace.tailDelay(now: now), tail != .max else {
      return
    }
    states[slot].digestAt = min(states[slot].digestBy, now + min(tail, pace.delays(now: now).next))
  }

  /// Schedules a link's digest for an instant at the latest, whatever arrives until then.
  func hasten(_ slot: Int, to instant: Instant) {
    states[slot].digestBy = min(states[slot].digestBy, instant)
    states[slot].digestAt = min(states[slot].digestAt, instant)
  }

  /// Schedules a digest of one stream for one neighbour.
  func tell(_ place: Int, _ slot: Int, _ links: borrowing Links, now: Instant) {
    sets.insert(place, .dirty, on: slot)
    hasten(slot, to: now + links.configuration.reorderGrace.asNanoseconds)
  }

  /// Asks a neighbour to confirm the messages of a stream now; by default our own.
  func ask(_ slot: Int, of place: Int = 0, now: Instant) {
    states[slot].asks = true
    sets.insert(place, .dirty, on: slot)
    hasten(slot, to: now)
  }

  /// Announces a stream to all neighbours at once.
  func confirm(_ place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links, now: Instant) {
    for slot in links.up {
      if streams[place].level == .reliable { sets.insert(place, .dirty, on: slot) }
      hasten(slot, to: now)
    }
  }

  /// Sends the waiting digests at once when a portion of the log has filled. A portion that fills quickly is a flood.
  @inline(__always)
  mutating func didGrow(_ store: borrowing MessageStore, _ links: borrowing Links, now: Instant) {
    if volume.isFull(store.log) { endPortion(store, links, now: now) }
  }

  @inline(never)
  private mutating func endPortion(_ store: borrowing MessageStore, _ links: borrowing Links, now: Instant) {
    pace.didFillPortion(in: volume.begin(store.log, now: now), now: now)
    for slot in links.up where states[slot].digestAt != .never { hasten(slot, to: now) }
  }

  /// The events from which `DigestPace` derives the delays.
  @inline(__always)
  mutating func didLog(isOneHop: Bool = false, now: Instant) { pace.didTake(isOneHop: isOneHop, now: now) }
  mutating func didMiss(losesFrames: Bool, now: Instant) { pace.didMiss(losesFrames: losesFrames, now: now) }
  mutating func didComeLate(now: Instant) { pace.didComeLate(now: now) }
}

// What a digest is about.
extension DigestSchedule {
  /// Whether the next digest asks for a digest in return.
  func asks(_ slot: Int) -> Bool { states[slot].asks }

  func nextChanged(on slot: Int, from place: Int, _ streams: borrowing StreamTable) -> Int? {
    sets.first(.dirty, on: slot, from: place, below: streams.placesUsed)
  }

  /// Whether a stream is to be announced on a link, or is not confirmed there.
  func isOpen(_ place: Int, on slot: Int) -> Bool {
    sets.contains(place, .dirty, on: slot) || sets.contains(place, .unsettled, on: slot)
  }

  func didAnnounce(_ place: Int, on slot: Int, awaitsConfirmation: Bool) {
    sets.remove(place, .dirty, on: slot)
    if awaitsConfirmation { sets.insert(place, .unsettled, on: slot) }
  }

  /// Whether a digest of new messages of a stream is still pending. New links are sent all streams, also those
  /// that have long been idle.
  func isUntold(_ place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links, now: Instant)
    -> Bool
  {
    guard now < streams[place].lastActive + 2 * DigestPace.longest else { return false }
    return links.up.contains { sets.contains(place, .dirty, on: $0) }
  }

  mutating func didWrite(
    _ slot: Int, isComplete: Bool, _ path: Path, _ streams: inout StreamTable, now: Instant
  ) {
    marked = -1
    guard isComplete else {
      hasten(slot, to: now)
      return
    }
    let (tail, hasRidden): (Nanoseconds, Bool) = (pace.tailDelay(now: now), now < states[slot].digestAt)
    (states[slot].asks, states[slot].writtenAt) = (false, now)
    (states[slot].digestAt, states[slot].digestBy) = (.never, .never)
    // A digest that rides with the last push of a series would be lost with that push, so its streams stay dirty.
    if tail != .max, hasRidden {
      var next: Int = 0
      while let place = sets.first(.unsettled, on: slot, from: next, below: streams.placesUsed) {
        sets.insert(place, .dirty, on: slot)
        next = place + 1
      }
      if next > 0 { hasten(slot, to: now + pace.delays(now: now).all) }
      didPush(on: slot, now: now)
    }
    // After the end of a series, no message delays the answer.
    let isTail: Bool = tail != .max && now.since(pace.lastMessage) >= min(tail, pace.delays(now: now).next)
    guard states[slot].resendAt == .never || isTail else { return }
    guard hasUnsettled(slot, streams) else { return streams.releaseStarts(of: slot) }
    let delay: Nanoseconds =
      isTail ? min(states[slot].confirmationDelay, 2 * tail) : states[slot].confirmationDelay
    let timeout: Nanoseconds = delay + max(delay, path.roundTrip.timeout)
    let wait: Nanoseconds = states[slot].resends.wait(timeout: timeout, limit: 2 * DigestPace.longest)
    states[slot].resendAt = min(states[slot].resendAt, now + wait)
    resendAt = min(resendAt, states[slot].resendAt)
  }
}

// Confirmations and retransmissions.
extension DigestSchedule {
  /// Whether a neighbour has a lower floor, or has shown nothing behind the hole at which this node waits. That hole may stay for
  /// minutes. Heavy traffic has holes all the time, and digests too.
  @inline(__always)
  func isUnconfirmed(_ place: Int, on slot: Int, _ streams: borrowing StreamTable, now: Instant) -> Bool {
    let (theirs, floor): (LinkProgress, UInt64) = (streams[place, on: slot], streams[place].floor)
    return theirs.floor < floor || streams[place].hasHole && theirs.high <= floor && !pace.isHeavy(now: now)
  }

  /// Handles a neighbour's floor of a stream, which either confirms the stream or calls for an answer.
  func didRead(
    _ place: Int, from slot: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    now: Instant
  ) {
    let floor: UInt64 = streams[place, on: slot].floor
    guard isUnconfirmed(place, on: slot, streams, now: now) else {
      return sets.remove(place, .unsettled, on: slot)
    }
    guard floor < streams[place].floor else { return }
    sets.insert(place, .dirty, on: slot)
    // A message that was only just sent is probably on its way there, so the scheduled digest is soon enough.
    if states[slot].digestAt != .never, pace.isCalm(now: now),
      let index = store.log.find(stream: place, sequence: floor &+ 1),
      store.log[index].sentAt.units(until: now) <= 1
    {
      return
    }
    // Where the rhythm of messages ends too early, the other end may have lost its way in the tree.
    hasten(slot, to: now + pace.usual)
  }

  /// Returns whether a hole in a neighbour's frames is acknowledged at once, since that neighbour may be calm.
  ///
  /// A path that reorders has holes all the time, so one in each usual delay counts.
  mutating func takeHole(on slot: Int, now: Instant) -> Bool {
    pace.didSeeHole(now: now)
    guard pace.isLight(now: now), now >= states[slot].holeAt else { return false }
    states[slot].holeAt = now + pace.usual
    return true
  }

  /// Answers a neighbour's report of a lost frame with the digest that a calm node delays.
  mutating func didLoseFrame(on slot: Int, _ streams: borrowing StreamTable, now: Instant) {
    pace.didSeeHole(now: now)
    guard pace.isCalm(now: now) else { return }
    guard now >= states[slot].holeAt else { return hasten(slot, to: states[slot].holeAt) }
    states[slot].holeAt = now + pace.usual
    resendUnsettled(slot, streams, now: now)
  }

  func didConfirmOwn(on slot: Int, now: Instant) {
    states[slot].confirmedAt = max(states[slot].confirmedAt, now)
  }

  /// Returns, once for each link, that the neighbour has confirmed none of our messages for a time.
  func takeSilence(of slot: Int, lasting time: Nanoseconds, now: Instant) -> Bool {
    guard now.since(states[slot].confirmedAt) >= time else { return false }
    states[slot].confirmedAt = .never
    return true
  }

  /// Handles the timeouts of some links, and returns the links that had one.
  mutating func resendDue(on slots: SlotSet, _ streams: inout StreamTable, now: Instant) -> SlotSet {
    var due: SlotSet = []
    for slot in slots where now >= states[slot].resendAt {
      resend(slot, &streams, now: now)
      due.insert(slot)
    }
    resendAt = firstResend(on: slots)
    return due
  }

  /// Announces again the messages that the other end has not confirmed in time, and asks it to confirm.
  private mutating func resend(_ slot: Int, _ streams: inout StreamTable, now: Instant) {
    states[slot].resendAt = .never
    guard hasUnsettled(slot, streams) else { return streams.releaseStarts(of: slot) }
    resendUnsettled(slot, streams, now: now)
    states[slot].resends.fail()
  }

  /// Announces at once all that the other end has not confirmed.
  func resendUnsettled(_ slot: Int, _ streams: borrowing StreamTable, now: Instant) {
    sets.retryUnsettled(on: slot, below: streams.placesUsed)
    states[slot].asks = true
    hasten(slot, to: now)
  }

  private func hasUnsettled(_ slot: Int, _ streams: borrowing StreamTable) -> Bool {
    sets.first(.unsettled, on: slot, below: streams.placesUsed) != nil
      || streams.dropped.hasUnconfirmed(on: slot)
  }

  /// Returns the earliest time to resend a digest on some links.
  func firstResend(on slots: SlotSet) -> Instant {
    var first = Instant.never
    for slot in slots { first = min(first, states[slot].resendAt) }
    return first
  }
}
