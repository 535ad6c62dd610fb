// The neighbours' times of day, which they send with their summaries. Their median decides, not a single one of several.
//
// Machines without a battery-backed clock start with an old time of day, and their stores hold a later one. Such a node
// continues at the latest time in its store (`HybridClock.resume`), so its writes win over the versions they replace. It returns
// to its own clock when that has caught up, or when most neighbours' clocks agree with it. In that case the stored time was
// written by a fast clock.

/// What a node knows of its neighbours' clocks.
struct NeighbourClocks: ~Copyable {
  var majority: MajorityClock = MajorityClock()

  struct Link: BitwiseCopyable {
    /// Its clock, as the time of day at this node's driver's origin; nil while that is not known.
    var clock: Int64?
    /// The deadline for a reply to count as a measurement of its clock.
    var clockBy: Instant = Instant()
    /// Whether its clock was requested. Without a request for its summary, that is done only once.
    var hasAsked: Bool = false
    /// Whether it has requested our clock.
    var owesClock: Bool = false
    /// Whether it ignores its own clock, which was set back and which its neighbours contradict.
    var isSteady: Bool = false
    /// Since when it has used its own clock without ever having shared a tuple; `never` when that is not so.
    var newSince: Instant = .never
    /// Whether that is so recent that its clock counts for nothing against the time of a store.
    var hasNewClock: Bool = false
    /// Up to when it has shared its tuples, in milliseconds since 1970, as reported with its clock.
    var sharedAt: UInt64 = 0
  }

  /// How long most neighbours must use the times of their stores before this node does too. Chosen here: twice as long as they
  /// need to find out that their clocks are correct.
  private static var adoptionTime: Nanoseconds { 2 * ClockWatch.objectionTime }

  private let links: FixedTable<Link>
  /// The links that are up.
  private(set) var slots: SlotSet = []
  /// Since when most neighbours use the times of their stores, which this node's clock is behind.
  private var storesSince: Instant = .never

  init(links: Int) {
    self.links = FixedTable(count: links)
    for slot in 0..<links { self.links[slot] = Link() }
  }

  static func bytes(links: Int) -> Int { links * MemoryLayout<Link>.stride }

  /// Forgets all about a link.
  mutating func reset(_ slot: Int, isUp: Bool) {
    links[slot] = Link()
    if isUp { slots.insert(slot) } else { slots.remove(slot) }
  }

  /// Forgets all clocks, which are to be requested again.
  func forget() { for slot in slots { links[slot].clock = nil } }

  /// Whether a neighbour has reported its clock.
  func isKnown(_ slot: Int) -> Bool { links[slot].clock != nil }

  /// Whether a neighbour's clock is neither known nor requested.
  func isUnasked(_ slot: Int) -> Bool { !isKnown(slot) && !links[slot].hasAsked }

  /// Adds our time of day for a neighbour that requested it, and requests theirs.
  ///
  /// - Parameters:
  ///   - correction: The milliseconds that were added to the driver's time of day.
  ///   - deadline: When a reply would measure the clock too roughly.
  func write(
    to summary: inout TupleSummary, for slot: Int, _ own: HybridClock, correction: Int64,
    until deadline: Instant, now: Instant
  ) {
    if links[slot].owesClock {
      summary.flags |= TupleSummary.tellsClock | (own.isInQuestion ? TupleSummary.isSteady : 0)
      // Members that reported corrected clocks would keep confirming each other's time after their clocks were set.
      summary.clock = HybridClock.milliseconds(own.told &- correction, now)
      links[slot].owesClock = false
    }
    // Every request for a summary also requests the clock. A reply requests it only once, or replies would never end.
    guard summary.flags & TupleSummary.asks != 0 || isUnasked(slot) else { return }
    summary.flags |= TupleSummary.asksClock
    (links[slot].hasAsked, links[slot].clockBy) = (true, deadline)
  }

  /// Handles the clock data in a neighbour's summary, and returns whether it measures that clock.
  func read(_ theirs: TupleSummary, from slot: Int, now: Instant) -> Bool {
    if theirs.flags & TupleSummary.asksClock != 0 { links[slot].owesClock = true }
    guard theirs.flags & TupleSummary.tellsClock != 0 else { return false }
    links[slot].isSteady = theirs.flags & TupleSummary.isSteady != 0
    links[slot].sharedAt = theirs.sharedAt.milliseconds
    // A newcomer may have started with an old time as well. It will soon adopt the time of the stores.
    let isNew = !links[slot].isSteady && links[slot].sharedAt == 0
    links[slot].newSince = isNew ? min(links[slot].newSince, now) : .never
    links[slot].hasNewClock = isNew && now < links[slot].newSince + 2 * Self.adoptionTime
    guard now <= links[slot].clockBy else { return false }
    links[slot].clock = HybridClock.origin(theirs.clock, now)
    return true
  }

  /// Returns by how many milliseconds a neighbour's clock is ahead of this node's; nil unless that is more than is allowed.
  func wrongLead(of slot: Int, _ own: HybridClock) -> Int64? {
    links[slot].clock.map { $0 &- own.told }.flatMap { $0.magnitude > own.skew ? $0 : nil }
  }

  /// Whether a neighbour uses the time that it reports.
  func usesClock(_ slot: Int) -> Bool { !links[slot].isSteady }

  /// Returns the median of the clocks, as the time of day at the driver's origin, and their number. Of two in the middle, the
  /// one nearer to ours counts. Returns nil while fewer than `least` of several neighbours have reported.
  ///
  /// - Parameter near: Our own clock; nil for the driver's time.
  func commonOrigin(_ own: HybridClock, near: Int64? = nil, least: Int = 2) -> (origin: Int64, voices: Int)? {
    let origins = origins(own)
    guard !origins.isEmpty, origins.count >= min(least, slots.count) else { return nil }
    let (low, high) = (origins[(origins.count - 1) / 2], origins[origins.count / 2])
    let near = near ?? own.told
    return ((low &- near).magnitude <= (high &- near).magnitude ? low : high, origins.count)
  }

  /// Returns the clocks that count, in ascending order.
  func origins(_ own: HybridClock) -> [Int64] { slots.compactMap { voice(of: $0, own) }.sorted() }

  /// Returns a neighbour's clock, if the neighbour uses it. Otherwise it only counts for a node whose own clock was set back: all
  /// clocks may have been corrected at once.
  private func voice(of slot: Int, _ own: HybridClock) -> Int64? {
    let isSetBack = own.isInQuestion && !own.isResumed
    if own.isResumed, links[slot].hasNewClock { return nil }
    return links[slot].isSteady && !isSetBack ? nil : links[slot].clock
  }

  /// Whether more neighbours use their clocks than the times of their stores.
  func isStoreOutvoted(_ up: SlotSet) -> Bool {
    let steady = up.count { links[$0].isSteady }
    return up.count { links[$0].clock != nil && !links[$0].isSteady && !links[$0].hasNewClock } > steady
  }

  /// Returns the time of the neighbours' stores when most use it and this node's clock is behind. Otherwise a newcomer without
  /// a store would refuse their tuples until its clock is correct.
  mutating func timeOfStores(_ up: SlotSet, _ own: HybridClock, now: Instant) -> UInt64? {
    let kept = up.filter { links[$0].isSteady }.map { links[$0].sharedAt }
    guard !own.isInQuestion, let earliest = kept.min(), kept.count * 2 > up.count,
      earliest > own.milliseconds(now) &+ own.skew
    else {
      storesSince = .never
      return nil
    }
    storesSince = min(storesSince, now)
    return now.since(storesSince) >= Self.adoptionTime ? earliest : nil
  }
}
