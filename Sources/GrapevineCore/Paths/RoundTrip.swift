// The round trip of a path, and the times that follow from it.

/// An estimate of the round trip, from datagrams that the other end answers at once.
struct RoundTrip: BitwiseCopyable {
  /// The smoothed round trip and its mean deviation (RFC 9002 §5.3).
  private(set) var mean: Nanoseconds = 0
  private var deviation: Nanoseconds = 0
  /// The last sample, and the one before it; 0 while the round trip is only assumed.
  private(set) var latest: Nanoseconds = 0
  private var previous: Nanoseconds = 0
  /// The least samples of this period and of the one before, and when this one ends.
  private var leasts: (now: Nanoseconds, before: Nanoseconds) = (.max, .max)
  private var periodEnd: Instant = Instant()
  /// The least round trip before the route seemed to change in this period.
  private var forgotten: Nanoseconds = .max
  /// The smoothed amount by which a sample is below the one before. A queue that fills only raises samples; noise lowers
  /// them as often.
  private(set) var noise: Nanoseconds = 0

  /// The shortest timeout. Chosen here: most schedulers run a member by then.
  static var leastTimeout: Nanoseconds { 15_000_000 }
  /// The delay that noise explains at most on a short path. Chosen here: above the pauses of most schedulers and radios.
  static var greatestNoise: Nanoseconds { 25_000_000 }
  /// The period of the least sample. Chosen here: a longer route counts within two minutes, and few queues stand so long.
  private static var period: Nanoseconds { 60_000_000_000 }
  /// The longest sample. Chosen here: no link lives with more, and sums of such times stay far from an overflow.
  private static var longest: Nanoseconds { 60_000_000_000 }

  init() {}

  /// Whether there is a sample.
  var isMeasured: Bool { latest != 0 }

  /// The round trip of the empty path.
  var least: Nanoseconds { isMeasured ? min(leasts.now, leasts.before) : mean }

  /// The same without recent changes of the route. A queue that fills at once looks like such a change.
  var formerLeast: Nanoseconds { min(least, forgotten) }

  /// The time after which a datagram that the other end answers at once counts as lost (RFC 9002 §6.2.1).
  var timeout: Nanoseconds { max(Self.leastTimeout, mean &+ margin) }

  /// The time after which a request counts as lost. Its answer may wait a round trip for room in the other end's window.
  var answerTime: Nanoseconds { max(Self.leastTimeout, 2 &* mean &+ margin) }

  /// Four deviations, and at least the eighth of RFC 9002 §6.1.2.
  private var margin: Nanoseconds { max(4 &* deviation, mean / 8) }

  /// How much later than others a datagram may arrive (RFC 8985 §6.2).
  var reordering: Nanoseconds { mean / 4 }

  /// The time that datagrams wait in queues on the way, as far as noise does not explain it.
  var queueing: Nanoseconds {
    let (recent, explained) = (
      min(latest, previous), least &+ min(6 &* noise, max(Self.greatestNoise, least / 4))
    )
    return recent &- min(recent, explained)
  }

  /// Sets the estimate to a guess, unless there is a sample.
  mutating func assume(_ time: Nanoseconds) {
    guard !isMeasured else { return }
    mean = min(max(1, time), Self.longest)
    deviation = mean / 2
  }

  /// Records a time that the round trip did not exceed, and assumes the least such time.
  mutating func bound(by time: Nanoseconds) {
    leasts.now = min(leasts.now, max(1, time))
    assume(leasts.now)
  }

  /// Makes the last samples the least round trip, because the route has changed.
  mutating func forgetLeast() { (forgotten, leasts) = (formerLeast, (min(latest, previous), .max)) }

  /// Adds a sample.
  mutating func add(_ time: Nanoseconds, now: Instant) {
    let sample = min(max(1, time), Self.longest)
    if isMeasured {
      deviation = deviation - deviation / 4 + (max(sample, mean) - min(sample, mean)) / 4
      mean = mean - mean / 8 + sample / 8
      noise = noise - noise / 8 + (latest - min(latest, sample)) / 8
    } else {
      assume(sample)
      latest = sample
    }
    (previous, latest) = (latest, sample)
    if now >= periodEnd { (leasts, periodEnd, forgotten) = ((sample, leasts.now), now + Self.period, .max) }
    leasts.now = min(leasts.now, sample)
  }
}
