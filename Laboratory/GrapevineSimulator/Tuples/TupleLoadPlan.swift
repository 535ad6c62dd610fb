// The network and the writers of a run in which writes never stop.

import GrapevineCore

/// The parameters of a `TupleLoadRun`, drawn from a seed. Times are in seconds.
struct TupleLoadPlan {
  /// A member that writes tuples at a steady rate.
  struct Writer {
    enum Kind {
      /// Rewrites one key.
      case rewrite
      /// Writes so many new keys of any size up to `size`.
      case bulkImport(count: Int)
      /// Writes new keys, and removes each a second later.
      case removal
      /// Writes new keys that expire after a second.
      case expiry
    }

    var member: Int
    var kind: Kind
    var size: Int
    var perSecond: Double
    var start: Double = 3
  }

  let members: Int
  /// The uplink of each member, in bytes per second.
  let rate: Int
  let delay: Double
  let loss: Double
  private(set) var writers: [Writer] = []
  /// When the last of the first members is cut off from the others.
  let partition: ClosedRange<Double>?
  /// When one more member joins.
  let joinAt: Double?

  static var capacity: Int { 2_048 }

  init(_ generator: inout Generator) {
    rate = [250_000, 1_250_000, 12_500_000][generator.below(3)]
    members = 2 + generator.below(rate < 1_000_000 ? 2 : 6)
    delay = [0.001, 0.01, 0.02, 0.15][generator.below(4)]
    loss = [0, 0, 0.01, 0.05][generator.below(4)]
    partition = generator.chance(0.3) ? 5...Double(7 + generator.below(10)) : nil
    joinAt = generator.chance(0.4) ? Double(8 + generator.below(15)) : nil
    let statusSize: Int = [100, 1_100, 2_000, 4_000][generator.below(4)]
    writers = (0..<members).map { Writer(member: $0, kind: .rewrite, size: statusSize, perSecond: 5) }
    if generator.chance(0.6) {
      let size: Int = [100, 2_000, 9_000, 64 << 10][generator.below(4)]
      let perSecond: Double = min(50, 400_000 / Double(size))
      writers.append(
        Writer(member: generator.below(members), kind: .rewrite, size: size, perSecond: perSecond))
    }
    if generator.chance(0.6) {
      let (size, count): (Int, Int) = [(3_000, 400), (64 << 10, 25)][generator.below(2)]
      let member: Int = generator.below(members)
      writers.append(
        Writer(member: member, kind: .bulkImport(count: count), size: size, perSecond: 10_000, start: 6))
    }
    if generator.chance(0.4) {
      let kind: Writer.Kind = generator.chance(0.5) ? .removal : .expiry
      writers.append(Writer(member: generator.below(members), kind: kind, size: 20, perSecond: 200))
    }
  }

  /// The bytes per second that reach every member at least. A writer may send a copy to each, and a window of a
  /// third of a megabyte needs up to four round trips if datagrams are lost.
  private var leastRate: Double { min(Double(rate / members) / 2, 330_000 / (8 * delay)) }

  /// The bytes that may be queued before a write: the lane's window and the outbox of each writer that can fill them.
  private var backlog: Double {
    let offered: Double = writers.reduce(0) { $0 + Double($1.size) * $1.perSecond }
    return offered < leastRate / 2 ? offered : 700_000
  }

  /// The time in which a write, or a later one for its key, must reach every connected member.
  var bound: Double { 3 + 30 * delay + backlog / leastRate }

  /// When members that were cut off or have joined must have caught up: they need up to 15 s to reconnect, two rounds
  /// of anti-entropy, and the time for a map of 2 MB.
  var caughtUpAt: Double {
    guard partition != nil || joinAt != nil else { return 0 }
    return max(partition.map { $0.upperBound + 15 } ?? 0, joinAt ?? 0) + 20 + 2_000_000 / leastRate
  }

  var duration: Double { max(caughtUpAt, 20) + 2 * bound }

  var text: String {
    "\(members) members, uplinks of \(rate) B/s, delay \(delay) s, loss \(loss), "
      + "partition \(partition.map { "\($0)" } ?? "none"), join \(joinAt.map { "\($0)" } ?? "none"), bound \(bound) s; "
      + writers.map { "\($0.member) \($0.kind) \($0.size) B \($0.perSecond)/s" }.joined(separator: ", ")
  }
}
