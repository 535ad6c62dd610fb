// A member's position in a space in which distances are round trips.
//
// Dabek, Cox, Kaashoek, Morris, "Vivaldi: a decentralized network coordinate system", SIGCOMM 2004, with the
// height of §5.4. The corrections and their numbers are those of HashiCorp's serf, coordinate/config.go: an
// adjustment, a weak pull to the origin, and a reset when a position is invalid.

/// A position with its height, in milliseconds.
struct Position: BitwiseCopyable, Equatable {
  var x = 0.0
  var y = 0.0
  var z = 0.0
  /// The latency that the member's own access link adds to every round trip.
  var height = Position.leastHeight
  /// Half of the average difference between measured round trips and those that the positions predict.
  var adjustment = 0.0
  /// The expected error of its distances, as a share of the round trip.
  var error = Position.greatestError

  /// The least height: serf's HeightMin, 10 µs.
  static let leastHeight = 0.01
  /// The error of a member that has measured nothing: serf's VivaldiErrorMax.
  static let greatestError = 1.5
  /// How much one round trip changes the error and the position at most: serf's VivaldiCE and VivaldiCC, which are c_e
  /// and c_c of Vivaldi's figure 3.
  private static let errorShare = 0.25
  private static let stepShare = 0.25
  /// The pull to the origin: serf's GravityRho of 150, which is for distances in seconds.
  private static let gravity = 1_000.0 * 150 * 150
  /// Positions closer than this coincide: serf's zeroThreshold, 1 µs.
  private static let leastDistance = 0.001

  /// Returns the Euclidean distance, without the heights.
  private func span(to other: Position) -> Double {
    let (right, up, ahead) = (x - other.x, y - other.y, z - other.z)
    return (right * right + up * up + ahead * ahead).squareRoot()
  }

  /// Returns the round trip that the positions predict, without the adjustments.
  func distance(to other: Position) -> Double { span(to: other) + height + other.height }

  /// Returns the distance from an earlier position of the same member, by its effect on round trips.
  func change(since earlier: Position) -> Double {
    span(to: earlier) + abs(height + adjustment - earlier.height - earlier.adjustment)
  }

  /// Whether it is finite and within the range of the wire format.
  var isSensible: Bool { ToldPosition.canTell(self) }

  /// Returns the estimated round trip.
  func roundTrip(to other: Position) -> Double {
    let distance = distance(to: other)
    let adjusted = distance + adjustment + other.adjustment
    return adjusted > 0 ? adjusted : distance
  }

  /// Moves closer to where a measured round trip puts this member: Vivaldi, figure 3.
  mutating func move(by measured: Double, from other: Position, using generator: inout Generator) {
    let expected = roundTrip(to: other)
    let weight = error / (error + other.error)
    // Relative to the longer one. Otherwise a near member that seems far away would count a hundredfold.
    let wrongness = abs(expected - measured) / max(expected, measured)
    error += (wrongness - error) * Self.errorShare * weight
    push(Self.stepShare * weight * (measured - expected), from: other, using: &generator)
    fall()
  }

  /// Moves away from another position, or towards it when `force` is less than zero.
  private mutating func push(_ force: Double, from other: Position, using generator: inout Generator) {
    let span = span(to: other)
    guard span > Self.leastDistance else { return leave(by: force, using: &generator) }
    let step = force / span
    let heights = height + other.height
    (x, y, z) = (x + (x - other.x) * step, y + (y - other.y) * step, z + (z - other.z) * step)
    height = max(Self.leastHeight, height + force * heights / (span + heights))
  }

  /// Moves away from a coinciding position, in a random direction.
  private mutating func leave(by force: Double, using generator: inout Generator) {
    func draw() -> Double { Double(generator.next() >> 11) * 0x1p-53 - 0.5 }
    let (right, up, ahead) = (draw(), draw(), draw())
    let length = max(Self.leastDistance, (right * right + up * up + ahead * ahead).squareRoot())
    (x, y, z) = (x + right * force / length, y + up * force / length, z + ahead * force / length)
  }

  /// Applies the pull to the origin, so that the members do not drift away together.
  private mutating func fall() {
    let distance = span(to: Position())
    guard distance > Self.leastDistance else { return }
    let share = min(1, distance / Self.gravity)
    (x, y, z) = (x - x * share, y - y * share, z - z * share)
  }
}

/// How much measured round trips exceed the predicted ones: Lee et al., "On suitability of Euclidean
/// embedding for host-based network coordinate systems", IEEE/ACM ToN 18(1), 2010, as in serf.
struct Adjustment {
  /// The window of samples: serf's AdjustmentWindowSize.
  private var differences: SIMD32<Double> = SIMD32()
  private var next = 0

  init() {}

  /// Records a difference.
  ///
  /// - Returns: Half of the average, since both ends add theirs.
  mutating func add(_ difference: Double) -> Double {
    differences[next] = difference
    next = (next + 1) % 20
    var sum = 0.0
    for index in 0..<20 { sum += differences[index] }
    return sum / 40
  }
}
