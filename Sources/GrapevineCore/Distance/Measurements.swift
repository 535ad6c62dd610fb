// Recent round trips, kept to filter outliers and to use each sample more than once.

/// The last round trips to one member, in milliseconds.
struct Measurement: BitwiseCopyable {
  var id: UInt64 = 0
  var place: UInt32 = 0
  var count: UInt32 = 0
  var latest: (Float, Float, Float) = (0, 0, 0)

  init() {}

  /// Records a round trip.
  mutating func add(_ time: Float) {
    latest = (time, latest.0, latest.1)
    count = min(3, count + 1)
  }

  /// The median of the last three, or the minimum of fewer. serf's LatencyFilterSize is 3.
  var usual: Float {
    let (first, second, third) = latest
    switch count {
    case 0, 1: return first
    case 2: return min(first, second)
    default: return max(min(first, second), min(max(first, second), third))
    }
  }
}

/// The members that were measured recently.
struct Measurements: ~Copyable {
  private let table: FixedTable<Measurement>
  private var used = 0
  private var next = 0

  /// Members remembered: neighbours, and those that were probed in the last minute. Chosen here.
  static let capacity = 64

  init(isOn: Bool) { table = FixedTable(count: isOn ? Self.capacity : 1) }

  static var bytes: Int { capacity * MemoryLayout<Measurement>.stride }

  /// Records a round trip.
  ///
  /// - Returns: The filtered round trip to this member.
  mutating func add(_ time: Double, to id: UInt64, at place: Int) -> Double {
    let index = index(of: id)
    table[index].place = UInt32(truncatingIfNeeded: place)
    table[index].add(Float(time))
    return Double(table[index].usual)
  }

  /// Returns the index of a member's entry. A new member replaces the oldest entry when the table is full.
  private mutating func index(of id: UInt64) -> Int {
    for index in 0..<used where table[index].id == id { return index }
    let index = next
    next = (next + 1) % table.count
    used = max(used, index + 1)
    table[index] = Measurement()
    table[index].id = id
    return index
  }

  /// Returns a random entry.
  func draw(using generator: inout Generator) -> Measurement? {
    used > 0 ? table[generator.below(used)] : nil
  }
}
