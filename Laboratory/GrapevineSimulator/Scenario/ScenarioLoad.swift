// The loads of a scenario's first process, and what they do to its links.

import GrapevineCore

/// Processes behind access links.
struct AccessPlan: Sendable {
  var link: AccessLink
  var count: Int
  var isShared: Bool
}

/// What the first process sends as fast as it may.
enum ScenarioLoad: Sendable {
  case messages(count: Int, sizes: ClosedRange<Int>)
  case tuples(count: Int, bytes: Int)
  case upload(Nanoseconds)
}

/// The figures of a load, from its beginning until it was everywhere.
package struct LoadFigures: Sendable, Equatable {
  package var seconds: Double
  /// Bytes a second: of the load at each member, and of the uploads.
  package var goodput: Double
  package var upload: Double
  /// Bytes that the first process sent for one byte of the load.
  package var overhead: Double
  /// The share of packets that the queues of access links dropped.
  package var drops: Double
}

/// Makes the loads of one run, and measures them.
final class LoadMeter {
  /// The figures; nil until the load is everywhere.
  private(set) var figures: LoadFigures?
  private let sites: [Site]
  private var uploads: [CompetingUpload] = []
  private var (bytes, messages, tuples, written): (Int, Int, Int, Int) = (0, 0, 0, 0)
  /// The numbers of the load's messages, and how many of them each process has delivered.
  private var numbers: Set<UInt64> = []
  private var delivered: [Int: Int] = [:]
  private var generator: Generator = Generator(seed: 1)
  private var beginning: Reading?
  private var isWatching: Bool = false

  /// Counts since the start of the run.
  private struct Reading {
    var time: Instant
    var (sent, uploaded, packets, drops): (Int, Int, Int, Int)
  }

  /// The time between two looks at the members. Chosen here: short beside the loads that are worth measuring.
  private static let interval: Nanoseconds = 5_000_000

  init(_ plans: [AccessPlan]) {
    sites = plans.flatMap { plan in
      plan.isShared
        ? [Site](repeating: Site(plan.link), count: plan.count)
        : (0..<plan.count).map { _ in Site(plan.link) }
    }
  }

  /// Whether a load is under way.
  var isBusy: Bool { beginning != nil && figures == nil }

  /// Returns the site of a process, if it has one.
  func site(of process: Int) -> Site? { process < sites.count ? sites[process] : nil }

  /// Records that a process was added: a load is measured from the last start on.
  func didAddProcess(to simulation: Simulation) {
    guard beginning != nil else { return }
    (beginning, figures) = (read(simulation), nil)
    watch(simulation)
  }

  /// Begins a load. `enqueue` queues a message of so many bytes, and passes its number on once it is sent.
  func begin(
    _ load: ScenarioLoad, in simulation: Simulation, enqueue: (Int, @escaping (UInt64) -> Void) -> Void
  ) {
    if case .upload(let duration) = load {
      guard let site = sites.first else { return }
      return uploads.append(CompetingUpload(from: site, until: simulation.now + duration, in: simulation))
    }
    guard simulation.processCount > 0 else { return }
    (beginning, figures) = (beginning ?? read(simulation), nil)
    switch load {
    case .messages(let count, let sizes):
      for _ in 0..<count {
        let size: Int = sizes.lowerBound + generator.below(sizes.count)
        (messages, bytes) = (messages + 1, bytes + size)
        enqueue(size) { [unowned self] in numbers.insert($0) }
      }
    case .tuples(let count, let size):
      (tuples, bytes) = (tuples + count, bytes + count * size)
      write(size, in: simulation)
    case .upload: break
    }
    watch(simulation)
  }

  /// Counts a reliable message of the first process, if it belongs to the load.
  func didDeliver(_ number: UInt64, at process: Int) {
    if numbers.contains(number) { delivered[process, default: 0] += 1 }
  }

  /// Writes the tuples that are left, and tries again later when the node has no room.
  private func write(_ size: Int, in simulation: Simulation) {
    while written < tuples {
      let value = Ledger.payload(written, bytes: size)
      guard (try? simulation.publish(value, at: Array("key/\(written)".utf8), from: 0)) != nil else {
        return simulation.at(simulation.now + Self.interval) { [self] in write(size, in: $0) }
      }
      written += 1
    }
  }

  private func watch(_ simulation: Simulation) {
    guard !isWatching else { return }
    isWatching = true
    simulation.at(simulation.now + Self.interval) { [self] simulation in
      isWatching = false
      let isEverywhere = simulation.running.allSatisfy {
        simulation.tupleCount(at: $0) >= tuples
          && ($0 == 0 || delivered[$0, default: 0] >= messages)
      }
      if isEverywhere { finish(read(simulation)) } else { watch(simulation) }
    }
  }

  private func read(_ simulation: Simulation) -> Reading {
    let counters = simulation.counters(of: 0)
    var seen = Set<ObjectIdentifier>()
    let ways = sites.filter { seen.insert(ObjectIdentifier($0)).inserted }.flatMap { site in
      (site.link.up == nil ? [] : [site.up]) + (site.link.down == nil ? [] : [site.down])
    }
    return Reading(
      time: simulation.now,
      sent: Int(counters.bytesSent) + Int(counters.datagramsSent) * AccessLink.headerBytes,
      uploaded: uploads.reduce(0) { $0 + $1.bytesDelivered }, packets: ways.reduce(0) { $0 + $1.packets },
      drops: ways.reduce(0) { $0 + $1.drops })
  }

  private func finish(_ end: Reading) {
    guard let beginning else { return }
    let seconds = Double(end.time.since(beginning.time)) / 1e9
    figures = LoadFigures(
      seconds: seconds, goodput: Double(bytes) / seconds,
      upload: Double(end.uploaded - beginning.uploaded) / seconds,
      overhead: Double(end.sent - beginning.sent) / Double(bytes),
      drops: Double(end.drops - beginning.drops) / Double(max(1, end.packets - beginning.packets)))
  }
}

extension Configuration {
  /// Restores the default sizes of the log, which scenarios otherwise reduce: they limit a load.
  mutating func useUsualLog() {
    let usual = Configuration()
    (logBytes, logMessages, sequenceWindow) = (usual.logBytes, usual.logMessages, usual.sequenceWindow)
  }
}
