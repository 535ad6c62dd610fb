// When a node should not trust its own verdicts.
//
// In Lifeguard (Dadgar, Phillips, Currey, arXiv 1707.00788, §IV-A), a node that misses replies from several
// others extends its timeouts, since the fault may be its own. Two cases can be detected directly. A node
// whose timers fire late was paused: by a signal, a suspended machine, or a lack of CPU time. A node that
// receives nothing from any of many members is deaf. Suspicions that timed out meanwhile prove nothing about
// others.

/// A node's reasons to doubt itself.
struct SelfDoubt {
  /// Lifeguard's local health multiplier: 0 to 8.
  private(set) var multiplier = 0
  /// The maximum of the multiplier.
  static let limit = 8
  /// When the last datagram from any member was received.
  private(set) var lastHeard = Instant()
  /// When the node should have been stepped at the latest.
  private var due = Instant.never
  /// Whether verdicts are suspended, because nothing is received.
  private(set) var isDeaf = false
  /// The least incarnation of this run for which no failure was reported to the application.
  private var unreported: UInt32 = 0

  /// How late timers may fire before the node assumes that it was paused.
  let patience: Nanoseconds
  /// The timeout within which some datagram must be received.
  var silence: Nanoseconds
  /// The least number of other members for which silence means deafness: one or two may have failed at once.
  static let leastMembers = 3
  /// The time after which a deaf node trusts its verdicts: all others are gone, or it is partitioned.
  /// Chosen here: longer than a switch needs to learn a new path, and half a minute with all that follows.
  static var deafLimit: Nanoseconds { 28_000_000_000 }

  private static var leastPatience: Nanoseconds { 100_000_000 }

  /// Creates a node's doubt.
  ///
  /// - Parameters:
  ///   - timeout: The timeout of a probe. Timers that are late by a quarter of it change verdicts; delays
  ///     below a tenth of a second occur on every busy machine.
  ///   - period: The period of probes. Within one and a half, somebody has probed us or answered, unless
  ///     links set another timeout.
  init(timeout: Nanoseconds, period: Nanoseconds) {
    patience = max(timeout / 4, Self.leastPatience)
    silence = period + period / 2
  }

  /// Records a received datagram.
  mutating func didHear(now: Instant) { lastHeard = now }

  /// Records that the next step is scheduled for `deadline` at the latest.
  mutating func expect(_ deadline: Instant) { due = deadline }

  /// Measures how late a step is.
  ///
  /// - Returns: The time for which the node was paused; 0 when it was not.
  mutating func stoppedFor(now: Instant) -> Nanoseconds {
    let late = now.since(due)
    due = .never
    guard late > patience else { return 0 }
    // Nothing could be received meanwhile.
    lastHeard = min(now, lastHeard + late)
    return late
  }

  /// Updates whether the node is deaf, among `others`.
  ///
  /// A long silence is a partition, and says nothing about the node's health afterwards. Chosen here: four timeouts, within which a
  /// node that only loses datagrams hears one.
  ///
  /// - Returns: Whether it was deaf, and receives again.
  mutating func listen(others: Int, now: Instant) -> Bool {
    let wasDeaf = isDeaf
    let quiet = now.since(lastHeard)
    isDeaf = others >= Self.leastMembers && quiet > silence && quiet < verdictTime
    if isDeaf, quiet > 4 &* silence { multiplier = 0 }
    return wasDeaf && !isDeaf && quiet <= silence
  }

  /// Whether nothing was received for so long that this node is alone, among `others` that should send.
  func isAlone(others: Int, now: Instant) -> Bool {
    others > 0 && now.since(lastHeard) >= verdictTime
  }

  /// The limit, or longer where members seldom send.
  private var verdictTime: Nanoseconds { max(Self.deafLimit, 2 &* silence) }

  /// Records the first incarnation of this run. Verdicts on earlier ones are about another run.
  mutating func begin(incarnation: UInt32) { unreported = incarnation }

  /// Returns whether it is news that an incarnation of this run was declared failed.
  mutating func learnOfFailure(of incarnation: UInt32, present: UInt32) -> Bool {
    guard Int32(bitPattern: incarnation &- unreported) >= 0, Int32(bitPattern: present &- incarnation) >= 0
    else { return false }
    unreported = incarnation &+ 1
    return true
  }

  /// Adjusts the multiplier.
  mutating func change(by step: Int) {
    multiplier = min(Self.limit, max(0, multiplier + step))
  }

  /// Resets to the initial state.
  mutating func reset(now: Instant) {
    multiplier = 0
    lastHeard = now
    due = .never
    isDeaf = false
  }
}

extension Notice.Kind {
  /// Another member declared this member failed, and may have taken over its entities and jobs. This member
  /// announces automatically that it is alive.
  ///
  /// This needs no action if the other member has just returned from a partition, because an isolated member
  /// declares all others failed. Otherwise, look for a pause of this process, or a network partition.
  public static let declaredFailed: Notice.Kind = Notice.Kind("declaredFailed") { _ in
    """
    another member had declared this member failed: this needs no action if that member has just returned \
    from a partition; otherwise look for a process pause or a network partition
    """
  }
}
