// Checks that the map converges while writes continue.
//
// Members rewrite statuses and hot keys, import values of all sizes, and create short-lived keys. Every write, or a later
// one for its key, must reach each member within a bound that follows from the network.

import GrapevineCore

/// A run in which writes never stop.
final class TupleLoadRun {
  private struct Write {
    var key: [UInt8]
    /// Nil if the key must be absent.
    var version: TupleVersion?
    /// Whether the key is removed or expires, so that its absence may be the later write.
    var isShortLived: Bool
    var second: Double
  }

  private static let tick: Double = 0.02

  private let plan: TupleLoadPlan
  private let simulation: Simulation
  private var generator: Generator
  private var writes: [Write] = []
  /// The writes before this index were checked.
  private var checked: Int = 0
  /// The number of writes that each writer has made.
  private var made: [Int]
  private var members: Int = 0
  private var isNewcomerReady: Bool = false
  private var failure: String?
  private var second: Double = 0

  init(seed: UInt64, ablations: Ablations) throws(ConfigurationError) {
    generator = Generator(seed: seed ^ 0x6c6f_6164)
    plan = TupleLoadPlan(&generator)
    made = plan.writers.map { _ in 0 }
    var configuration = Configuration()
    configuration.ablations = ablations
    configuration.membership?.capacity = 64
    configuration.tuples?.capacity = TupleLoadPlan.capacity
    var model = NetworkModel()
    (model.delayLow, model.delayHigh, model.loss) = (.seconds(plan.delay), .seconds(plan.delay), plan.loss)
    model.bandwidth = Bandwidth(bytesPerSecond: plan.rate, queueBytes: max(50_000, plan.rate / 20))
    simulation = try Simulation(seed: seed, configuration: configuration, model: model)
    simulation.epoch = 1_735_689_600_000
  }

  /// Returns the first broken promise, if there is one.
  func play(log: ((String) -> Void)?) -> String? {
    log?("under load: \(plan.text)")
    while members < plan.members { addMember() }
    while second < plan.duration, failure == nil {
      changeNetwork()
      for writer in plan.writers.indices { write(writer) }
      second += Self.tick
      simulation.run(until: Instant(nanoseconds: Nanoseconds(second * 1e9)))
      while checked < writes.count, second > max(writes[checked].second, plan.caughtUpAt) + plan.bound {
        for member in 0..<members { check(writes[checked], at: member) }
        checked += 1
      }
      checkNewcomer()
    }
    for member in 0..<members where simulation.counters(of: member).tuplesRefusedFull > 0 {
      fail("\(member) refused tuples for lack of room")
    }
    return failure
  }

  private func fail(_ text: String) { failure = failure ?? "under load, at \(Int(second)) s: \(text)" }

  private func addMember() {
    _ = simulation.start(contacts: members == 0 ? [] : [0])
    members += 1
  }

  private func changeNetwork() {
    func isNow(_ time: Double?) -> Bool { time.map { second <= $0 && $0 < second + Self.tick } ?? false }
    let last: Int = plan.members - 1
    if isNow(plan.partition?.lowerBound) { simulation.partition { $0 == last ? 1 : 0 } }
    if isNow(plan.partition?.upperBound) { simulation.heal() }
    if isNow(plan.joinAt) { addMember() }
  }
}

// Writers.
extension TupleLoadRun {
  /// Makes the writes that are due. A writer that had to wait catches up later.
  private func write(_ index: Int) {
    let writer: TupleLoadPlan.Writer = plan.writers[index]
    var due: Int = Int((second - writer.start) * writer.perSecond)
    if case .bulkImport(let count) = writer.kind { due = min(due, count) }
    // A longer backlog of expiring keys would be alive all at once, and rightly fill the map.
    if case .expiry = writer.kind { made[index] = max(made[index], due - Int(writer.perSecond)) }
    do throws(TupleError) {
      while made[index] < due {
        try write(made[index], of: writer, prefix: "\(index)/")
        made[index] += 1
      }
    } catch {
      if error != .wouldBlock { fail("\(writer.member) cannot write: \(error)") }
    }
  }

  private func write(_ number: Int, of writer: TupleLoadPlan.Writer, prefix: String) throws(TupleError) {
    var write = Write(key: Array("\(prefix)\(number)".utf8), isShortLived: false, second: second)
    var (size, lifetime): (Int, TupleLifetime) = (writer.size, .permanent)
    switch writer.kind {
    case .rewrite: write.key = Array(prefix.utf8)
    case .bulkImport: size = generator.below(writer.size + 1)
    case .expiry: (write.isShortLived, lifetime) = (true, .expires(after: .seconds(1)))
    case .removal:
      write.isShortLived = true
      let old: [UInt8] = Array("\(prefix)\(number - Int(writer.perSecond))".utf8)
      if try simulation.removeTuple(at: old, from: writer.member) != nil {
        writes.append(Write(key: old, isShortLived: true, second: second))
      }
    }
    let value: [UInt8] = Array(repeating: UInt8(truncatingIfNeeded: number), count: size)
    write.version = try simulation.publish(value, at: write.key, from: writer.member, lifetime: lifetime)
    writes.append(write)
  }
}

// Checks.
extension TupleLoadRun {
  private func check(_ write: Write, at member: Int) {
    let present: TupleVersion? = simulation.tuple(write.key, at: member)?.version
    if let present, let version = write.version, present >= version { return }
    guard present != nil || !write.isShortLived else { return }
    let kind: String = write.version == nil ? "removal" : "write"
    fail(
      "\(member) lacks the \(kind) of \(String(decoding: write.key, as: UTF8.self)) from \(Int(write.second)) s"
    )
  }

  /// The member that joins must become ready, and must then have what had reached all members before its join.
  private func checkNewcomer() {
    guard let joinAt = plan.joinAt, members > plan.members, !isNewcomerReady else { return }
    isNewcomerReady = simulation.isReady(plan.members)
    if isNewcomerReady, plan.partition == nil {
      for write in writes.prefix(while: { $0.second + plan.bound < joinAt }) {
        check(write, at: plan.members)
      }
    } else if !isNewcomerReady, second > plan.caughtUpAt {
      fail("the member that joined at \(Int(joinAt)) s is not ready")
    }
  }
}
