// Many nodes in one process, in virtual time, on a network that misbehaves on purpose.
//
// The nodes are the core's own, with the bytes that they would send over UDP. All chance comes from one seed
// and all order from one queue, so a run is a function of its seed and can be repeated to the byte.

import GrapevineCore
import GrapevinePlatform

/// A discrete-event simulation of a cluster.
///
/// `observer` gets each delivery and event. `model` may change during a run. `trace` is a hash of all events.
package final class Simulation {
  /// Observations of the simulation, for its observer.
  package enum Observation: Sendable {
    /// A node delivered a message; its payload is in the buffer at the index given to the observer.
    case delivery(node: Int, origin: MemberID, sequence: UInt64, level: DeliveryLevel, hops: UInt8)
    /// A node reported an event.
    case event(node: Int, Event)
  }

  /// One process: a place with an address, at which nodes live one after the other.
  ///
  /// The node is behind a pointer: reached through an optional, a value of its size would be moved out and in
  /// again with every call.
  struct Process {
    var node: UnsafeMutablePointer<Node>?
    var armed = Instant.never
    /// How often in a row it had something to do at once.
    var haste = 0
    var overdue = OverdueSteps()
    var group = 0
    var starts: UInt64 = 0
    /// When everything sent has left the access link.
    var linkFree = Instant()
    /// State that only some processes have, so that the others pay eight bytes for it.
    var special: Special?
    /// The application of the node, once it has queued a message or fallen behind.
    var application: Application?
    /// The replay windows of the node, in a cluster with a key.
    var seal: Seal?

    /// Puts a node into the place, instead of one that may be there.
    mutating func start(_ next: consuming Node) {
      end()
      let place = UnsafeMutablePointer<Node>.allocate(capacity: 1)
      place.initialize(to: next)
      node = place
    }

    /// Ends the node of the place.
    mutating func end() {
      guard let node else { return }
      node.deinitialize(count: 1)
      node.deallocate()
      (self.node, application, seal) = (nil, nil, nil)
    }
  }

  /// The delays of a model that draws them anew for each datagram, whether it does, and the shares of datagrams to which
  /// something happens.
  struct PlainDelays {
    let low: Nanoseconds
    let high: Nanoseconds
    let arePerDatagram: Bool
    let isLinkUnlimited: Bool
    let loss: Double
    let duplication: Double
    let corruption: Double
    let reordering: Double
    let sites: SiteDelays?

    init(_ model: NetworkModel) {
      low = model.delayLow.asDelay
      high = max(low, model.delayHigh.asDelay)
      arePerDatagram = model.latency == .perDatagram
      isLinkUnlimited = model.bandwidth == nil
      (loss, duplication) = (model.loss, model.duplication)
      (corruption, reordering) = (model.corruption, model.reordering)
      sites = if case .sites(let sites) = model.latency { sites } else { nil }
    }
  }

  /// The network; may be changed at any time.
  package var model: NetworkModel {
    didSet { delays = PlainDelays(model) }
  }
  /// The present.
  @exclusivity(unchecked) package internal(set) var now = Instant()
  /// Events handled so far.
  @exclusivity(unchecked) package internal(set) var eventCount: UInt64 = 0
  /// Counts of the datagrams so far.
  @exclusivity(unchecked) package internal(set) var traffic = NetworkCounters()
  /// A hash over everything that happened: equal for equal runs.
  @exclusivity(unchecked) package internal(set) var trace: UInt64 = 0xcbf2_9ce4_8422_2325
  /// Called for every delivery and event, with the payload of a delivery.
  @exclusivity(unchecked) package var observer: ((Observation, UnsafeRawBufferPointer) -> Void)?
  /// Called for every change of a tuple at a node: for those that watch, and for those that store.
  package var changeObserver: ((Int, TupleObservation) -> Void)? {
    didSet { effects.wantChanges(changeObserver != nil) }
  }
  /// Whether the stores know only records, as those of applications do. `changeObserver` then gets the removed keys too.
  var hasOwnStores: Bool = false
  /// Called for direct messages that a node gets, and for outcomes of its own. To react, schedule an event with `at`.
  @exclusivity(unchecked) package var directObserver: ((Int, DirectObservation) -> Void)?
  /// Called for everything that becomes of a large message at a node.
  @exclusivity(unchecked) package var transferObserver: ((Int, TransferUpdate) -> Void)?
  /// Called for everything that a node tells people.
  @exclusivity(unchecked) package var noticeObserver: ((Int, Notice) -> Void)?
  /// Called for every datagram that passes from one site to another, with its bytes.
  @exclusivity(unchecked) package var crossingObserver: ((UnsafeRawBufferPointer) -> Void)?
  /// Called for every delivery, with its process, its record, its topic and its payload.
  @exclusivity(unchecked) package var deliveryObserver:
    ((Int, DeliveryBuffer.Record, UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Void)?
  /// Whether nodes start bursts slowly, as those of the library do. For senders that wait for room; see `enqueue`.
  @exclusivity(unchecked) package var startsBurstsSlowly: Bool = false
  /// Changes the configuration of a process's node before each of its starts.
  package var adjustment: ((Int, inout Configuration) -> Void)?
  /// The time of day at the beginning, in milliseconds since 1970; nil while nodes are not told.
  @exclusivity(unchecked) package var epoch: UInt64?
  /// Whether each step ends with a check of the invariants; a broken one stops the program. On where the environment has
  /// `GRAPEVINE_INVARIANTS`.
  @exclusivity(unchecked) package var checksInvariants = getenv("GRAPEVINE_INVARIANTS") != nil

  /// The runs that each node remembers, in a cluster with a key; nil without one.
  var replayCapacity: Int?
  /// The runs that nodes have evicted from their replay windows.
  var runsForgotten: Int = 0

  let seed: UInt64
  /// Returns the site of a process that is added.
  var siteOfProcess: ((Int) -> Site?)?
  /// Decides, with the two ends of a link, its delay.
  let linkSalt: UInt64
  /// A copy of what each datagram needs of the model: taking it out of there costs as much as drawing.
  @exclusivity(unchecked) private(set) var delays: PlainDelays
  /// Whether any process is special; asked first, so that the others cost nothing.
  @exclusivity(unchecked) var hasSpecial = false
  let configuration: Configuration
  @exclusivity(unchecked) var generator: Generator
  @exclusivity(unchecked) var queue = EventQueue()
  @exclusivity(unchecked) var processes: [Process] = []
  var actions: [(Simulation) -> Void] = []
  @exclusivity(unchecked) var effects: Effects
  /// Whether datagrams pass from a group to those with greater numbers.
  private(set) var isPartitionOneWay = false
  /// A process that exchanges datagrams with only one other.
  @exclusivity(unchecked) var relay: (sender: Int, through: Int)?

  /// Creates an empty cluster.
  ///
  /// - Throws: `ConfigurationError` when the nodes' configuration is invalid.
  package init(seed: UInt64, configuration: Configuration = .init(), model: NetworkModel = .init())
    throws(ConfigurationError)
  {
    try configuration.validate()
    self.seed = seed
    self.configuration = configuration
    self.model = model
    delays = PlainDelays(model)
    var links = Generator(seed: seed ^ 0x6c69_6e6b_732e_2e2e)
    linkSalt = links.next()
    generator = Generator(seed: seed)
    effects = Effects(for: configuration)
    effects.wantChanges(false)
  }

  deinit {
    for process in processes.indices {
      endStandstill(of: process)
      processes[process].end()
    }
    while let event = queue.removeFirst() { event.bytes?.deallocate() }
  }
}

// Commands.
extension Simulation {
  /// The address of a process.
  package static func endpoint(of process: Int) -> Endpoint {
    Endpoint(ipv4: 0x0a00_0000 | UInt32(truncatingIfNeeded: process + 1), port: 7946)
  }

  /// The number of processes, running or not.
  package var processCount: Int { processes.count }

  /// Adds a process and starts a node in it, which joins through the processes in `contacts`.
  @discardableResult
  package func start(contacts: [Int]) -> Int {
    let process = addProcess()
    restart(process, contacts: contacts)
    return process
  }

  /// Adds a process without a node; `restart` starts one in it.
  package func addProcess() -> Int {
    processes.append(Process())
    if let site = siteOfProcess?(processes.count - 1) { place(processes.count - 1, at: site) }
    return processes.count - 1
  }

  /// The configuration of the next node of a process.
  func configuration(of process: Int) -> Configuration {
    var own = configuration
    (own.pagesRemovedKeys, own.host.sendsTrains) = (!hasOwnStores, true)
    adjustment?(process, &own)
    return own
  }

  /// Starts a new node in a process that crashed or left: with its address and an identity of its own.
  ///
  /// - Parameters:
  ///   - process: The number of the process.
  ///   - contacts: The processes that it joins through.
  ///   - recalled: The store's tuples of an earlier run.
  /// - Returns: The tuples that it refused.
  @discardableResult
  package func restart(_ process: Int, contacts: [Int], recalled: TupleStoreImage? = nil) -> [StoredTuple] {
    guard placeNode(in: process) else { return [] }
    let refused = recalled.map { recall($0, into: process) } ?? []
    processes[process].node?.pointee.join(
      contacts.map(Self.endpoint), now: clock(of: process), into: &effects)
    settle(process)
    return refused
  }

  /// Puts a new node into a process, which has not joined.
  ///
  /// - Returns: False when its configuration is invalid.
  func placeNode(in process: Int) -> Bool {
    processes[process].starts += 1
    var identities = Generator(
      seed: seed &+ UInt64(process) &* 0x1_0000_0001 &+ processes[process].starts &* 0x51_7cc1_b727)
    let identity = MemberID(identities.next())
    guard
      let node = try? Node(
        configuration: configuration(of: process), identity: identity, seed: identities.next(),
        receiveWindow: receiveWindow, advertised: Self.endpoint(of: process))
    else { return false }
    endStandstill(of: process)
    processes[process].start(node)
    processes[process].seal = replayCapacity.map { Seal(run: identity, capacity: $0) }
    tellTimeOfDay(process)
    return true
  }

  /// Has a node that left, or found nobody, join again.
  package func rejoin(_ process: Int, contacts: [Int]) {
    processes[process].node?.pointee.join(
      contacts.map(Self.endpoint), now: clock(of: process), into: &effects)
    settle(process)
  }

  /// Ends a process without a word.
  package func crash(_ process: Int) {
    processes[process].end()
    processes[process].armed = .never
    endStandstill(of: process)
  }

  /// Has a node leave gracefully, unless it is paused.
  package func leave(_ process: Int) {
    guard !isPaused(process) else { return }
    processes[process].node?.pointee.leave(now: clock(of: process), into: &effects)
    settle(process)
  }

  /// Puts every process into a group; datagrams pass only within a group.
  ///
  /// - Parameters:
  ///   - isOneWay: Datagrams pass to groups with greater numbers too, but not back.
  ///   - group: The group of a process.
  package func partition(isOneWay: Bool = false, _ group: (Int) -> Int) {
    isPartitionOneWay = isOneWay
    for process in processes.indices { processes[process].group = group(process) }
  }

  /// Ends every partition.
  package func heal() { partition { _ in 0 } }

  /// Runs `action` at a time from now on.
  package func at(_ time: Instant, _ action: @escaping (Simulation) -> Void) {
    actions.append(action)
    queue.schedule(.action, actions.count - 1, at: max(time, now))
  }

  /// Gives a datagram to a process as if it came from `source`.
  package func inject(_ bytes: [UInt8], into process: Int, from source: Int) {
    let copy = UnsafeMutableRawPointer.allocate(byteCount: max(1, bytes.count), alignment: 8)
    bytes.withUnsafeBytes {
      copy.copyMemory(from: $0.baseAddress ?? UnsafeRawPointer(copy), byteCount: $0.count)
    }
    queue.schedule(.arrival, process, at: now, source: source, bytes: copy, length: bytes.count)
  }
}

// Questions.
extension Simulation {
  /// Where the node of a process is in its life; nil after a crash.
  package func lifecycle(of process: Int) -> Lifecycle? { processes[process].node?.pointee.lifecycle }

  /// The identity of the node of a process; nil after a crash.
  package func identity(of process: Int) -> MemberID? { processes[process].node?.pointee.identity }

  /// The counters of the node of a process; zero after a crash.
  package func counters(of process: Int) -> Counters {
    processes[process].node?.pointee.counters ?? Counters()
  }

  /// The number of neighbours of the node of a process.
  package func neighbourCount(of process: Int) -> Int { processes[process].node?.pointee.neighbourCount ?? 0 }

  /// The number of members that the node of a process knows besides its neighbours.
  package func knownCount(of process: Int) -> Int { processes[process].node?.pointee.knownCount ?? 0 }

  /// Whether the node of a process has all of a reliable message, or has skipped it.
  func holds(_ message: MessageID, at process: Int) -> Bool {
    processes[process].node?.pointee.holds(message.sequence, of: message.origin) ?? false
  }

  /// Whether links connect all running nodes with each other by some path.
  package func isConnected() -> Bool {
    let running = processes.indices.filter { processes[$0].node != nil }
    guard let first = running.first else { return true }
    var seen = Set([first])
    var frontier = [first]
    while let process = frontier.popLast() {
      for neighbour in neighbours(of: process) where seen.insert(neighbour).inserted {
        frontier.append(neighbour)
      }
    }
    return seen.count == running.count
  }

  /// The processes of a node's neighbours, those that run.
  package func neighbours(of process: Int) -> [Int] {
    guard let list = processes[process].node?.pointee.neighbours else { return [] }
    return list.compactMap { neighbour in
      guard let ipv4 = neighbour.endpoint.ipv4 else { return nil }
      let index = Int(ipv4 & 0x00ff_ffff) - 1
      return processes.indices.contains(index) && processes[index].node != nil ? index : nil
    }
  }
}
