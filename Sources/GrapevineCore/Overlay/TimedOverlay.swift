// An overlay that is asked only when it has something to do.

/// The algorithm of the overlay, and when it has work.
struct TimedOverlay {
  /// Each call that may change it makes it due.
  var algorithm: any OverlayAlgorithm {
    didSet { dueAt = Instant() }
  }
  /// When there is something to do, unless links change; zero when that is not known.
  private var dueAt = Instant()
  private var seen = Links.Outline()

  init(_ algorithm: any OverlayAlgorithm) { self.algorithm = algorithm }

  /// Schedules the algorithm for the next step: distances between members have changed.
  mutating func wake() { dueAt = Instant() }

  /// Does the work that is due.
  @inline(__always)
  mutating func advance(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard links.isOpen, now >= dueAt || seen != links.outline else { return }
    work(&links, now: now, counters: &counters, into: &effects)
  }

  private mutating func work(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    algorithm.advance(&links, now: now, counters: &counters, into: &effects)
    seen = links.outline
    dueAt = algorithm.nextDeadline(links)
  }

  /// The earliest time at which `advance` has work.
  func nextDeadline(_ links: borrowing Links) -> Instant {
    guard links.isOpen else { return .never }
    return dueAt != Instant() && seen == links.outline ? dueAt : algorithm.nextDeadline(links)
  }
}
