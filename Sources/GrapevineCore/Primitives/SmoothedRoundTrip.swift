// The round-trip estimate of one path.

/// The smoothing of round trips: RFC 6298 §2. The caller stores the two numbers.
enum SmoothedRoundTrip {
  /// Updates the smoothed round trip and its mean deviation with a sample. The mean is 0 before the first.
  static func add(_ sample: Nanoseconds, to mean: inout Nanoseconds, _ deviation: inout Nanoseconds) {
    guard mean != 0 else {
      (mean, deviation) = (max(1, sample), sample / 2)
      return
    }
    let distance = sample > mean ? sample - mean : mean - sample
    deviation = deviation - deviation / 4 + distance / 4
    mean = mean - mean / 8 + sample / 8
  }
}
