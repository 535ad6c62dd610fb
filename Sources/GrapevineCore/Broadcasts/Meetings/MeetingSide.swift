// One of two clusters at the moment of their first link, as the member at its end of that link knows it.
//
//   MEETING   0 0x45  partner(8)  parts(v)  runs(1) x run(8)  then origin(8) number(v) to the end
//
// Each end broadcasts its side on the system lane, in as many parts as it needs. `partner` is the run at the other end.

extension SystemMessage {
  /// A part of a `MeetingSide`.
  static let meeting: UInt8 = 0x45
}

/// The members of a cluster, and the highest numbers of its senders.
struct MeetingSide {
  /// The runs at this end of the link and at the other.
  let end: UInt64
  let partner: UInt64
  /// The runs and the ids of the members.
  private(set) var runs: Set<UInt64> = []
  private(set) var numbers: [UInt64: UInt64] = [:]
  /// The parts that have not arrived.
  private(set) var missing: UInt64 = 0

  /// The most parts. Chosen here: a whole lane, which is enough for the default numbers of members and streams.
  private static var partLimit: UInt64 { 1_024 }

  /// Creates the side of this node.
  init(end: UInt64, partner: UInt64, runs: Set<UInt64>, numbers: [UInt64: UInt64]) {
    (self.end, self.partner, self.runs, self.numbers) = (end, partner, runs, numbers)
  }

  /// Reads a part after its kind.
  init(end: UInt64, from cursor: inout Cursor) throws(DecodeError) {
    self.end = end
    partner = try cursor.read(UInt64.self)
    missing = try cursor.readVariable(in: 1...Self.partLimit) - 1
    for _ in 0..<(try cursor.read(UInt8.self)) { runs.insert(try cursor.read(UInt64.self)) }
    while cursor.remaining > 0 {
      let origin: UInt64 = try cursor.read(UInt64.self)
      guard origin != 0 else { throw .outOfRange }
      numbers[origin] = try cursor.readVariable(in: 0...UInt64.max / 2)
    }
  }

  /// Adds another part of the same side.
  mutating func add(_ part: MeetingSide) {
    guard missing > 0 else { return }
    runs.formUnion(part.runs)
    numbers.merge(part.numbers, uniquingKeysWith: min)
    missing -= 1
  }

  /// Whether the two clusters have neither a member nor a sender in common. Otherwise they were one before, and each must
  /// deliver the other's messages.
  func isStranger(to other: MeetingSide) -> Bool {
    runs.isDisjoint(with: other.runs)
      && !numbers.keys.contains { other.numbers[$0] != nil || other.runs.contains($0) }
      && !other.numbers.keys.contains(where: runs.contains)
  }

  /// Returns the payloads of its parts; none when they would be too many.
  func parts(limit: Int) -> [[UInt8]] {
    let (room, runCount): (Int, Int) = (limit - 2 - 8 - 2 - 1, min(255, (limit - 13) / 8))
    var (runs, origins): (ArraySlice<UInt64>, ArraySlice<UInt64>) = (
      self.runs.sorted()[...], numbers.keys.sorted()[...]
    )
    var parts: [(runs: ArraySlice<UInt64>, origins: [UInt64])] = []
    while parts.isEmpty || !runs.isEmpty || !origins.isEmpty {
      var part: (runs: ArraySlice<UInt64>, origins: [UInt64]) = (runs.prefix(runCount), [])
      runs = runs.dropFirst(runCount)
      var left: Int = room - 8 * part.runs.count
      while let origin = origins.first, left >= 8 + variableLength(numbers[origin] ?? 0) {
        left -= 8 + variableLength(numbers[origin] ?? 0)
        part.origins.append(origins.removeFirst())
      }
      parts.append(part)
    }
    guard parts.count <= Self.partLimit else { return [] }
    return parts.map { payload($0.runs, $0.origins, of: parts.count, limit: limit) }
  }

  private func payload(_ runs: ArraySlice<UInt64>, _ origins: [UInt64], of parts: Int, limit: Int) -> [UInt8]
  {
    [UInt8](unsafeUninitializedCapacity: limit) { bytes, count in
      var writer: Writer = Writer(UnsafeMutableRawBufferPointer(bytes))
      writer.write(UInt16(SystemMessage.meeting))
      writer.write(partner)
      writer.writeVariable(UInt64(parts))
      writer.write(UInt8(runs.count))
      for run in runs { writer.write(run) }
      for origin in origins {
        writer.write(origin)
        writer.writeVariable(numbers[origin] ?? 0)
      }
      count = writer.count
    }
  }
}
