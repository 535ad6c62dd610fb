// Carrying messages between clusters.
//
// Every message that comes out of one side goes into all others, once. No peer hands over its own messages, so a
// single bridge makes no loops. Several bridges could, so they listen for each other (`Crossings`). Of several
// bridges between our cluster and another one, one carries and the others stand by (`NativePort`).
//
// A newcomer gets messages from before it came. Another bridge, or an earlier run of this one, may have carried
// these, so nothing is carried at first.

import GrapevineCore
import GrapevineDialect
import GrapevineTransport

/// A bridge between clusters of different systems.
///
/// ```swift
/// import GossipPython
/// import GrapevineBridge
///
/// let python = try await DialectNode(bind: "127.0.0.1:0") { try GossipPythonEngine(address: $0, seed: $1) }
/// try await python.join([Endpoint(ipv4: 0x7f00_0001, port: 7070)])
/// let port = NativePort(node: node)                  // before the node joins
/// try await node.join(["127.0.0.1:7946"])
/// let bridge = Bridge([port, DialectPort(name: "gossip-python", node: python)]) { print($0) }
/// try await bridge.run()                             // until bridge.leave()
/// ```
public actor Bridge {
  /// An event of a bridge.
  @nonexhaustive
  public enum Event: Sendable, Equatable {
    /// A message was carried from one side to another.
    case carried(BridgeMessage, from: String, to: String)
    /// A message was not, and why: another has no room for it or cannot say it.
    case refused(BridgeMessage, from: String, to: String, reason: String)
    /// This bridge begins to carry to and from a cluster, or leaves that to another bridge.
    case duty(String, isOurs: Bool)
    /// The settling time is over: messages are carried from now on.
    case carries
  }

  /// Counts of messages that came out of a side and went into it.
  public struct Traffic: Sendable, Equatable {
    /// Messages that came out of it.
    public var taken: UInt64 = 0
    /// Messages that went into it.
    public var given: UInt64 = 0
    /// Messages that it refused.
    public var refused: UInt64 = 0
    /// Messages that another bridge carries, or has carried, and those of the settling time.
    public var left: UInt64 = 0
  }

  /// The counts so far, in the order of the sides.
  public private(set) var traffic: [Traffic]

  private let ports: [any BridgePort]
  private let native: Int?
  private let onEvent: @Sendable (Event) -> Void
  /// Whether this bridge carries for each side.
  private var isOnDuty: [Bool]
  private let settling: Duration
  private var startedAt: ContinuousClock.Instant?
  private var crossings: Crossings
  private var rankedAt = Instant()
  /// For each side, the task that gives it messages, while it has none.
  private var givers: [CheckedContinuation<Void, Never>?]
  /// Readers with a message for which there is no room.
  private var readers: [CheckedContinuation<Void, Never>] = []
  private var hasEnded = false

  /// Creates a bridge between peers that have joined their clusters.
  ///
  /// - Parameters:
  ///   - ports: The sides, two at least; one of them at most a cluster of ours.
  ///   - settling: Time at first in which nothing is carried. Default: 3 s, in which peers hand over their earlier
  ///     messages.
  ///   - onEvent: Told of every message that is carried or refused.
  public init(
    _ ports: [any BridgePort], settling: Duration = .seconds(3),
    onEvent: @escaping @Sendable (Event) -> Void = { _ in }
  ) {
    self.ports = ports
    self.settling = settling
    crossings = Crossings(sides: ports.count, seed: .random(in: 0 ... .max))
    givers = ports.map { _ in nil }
    self.onEvent = onEvent
    native = ports.firstIndex { $0 is NativePort }
    traffic = Array(repeating: Traffic(), count: ports.count)
    isOnDuty = Array(repeating: true, count: ports.count)
  }

  /// Carries messages until the sides have left; see `leave`.
  ///
  /// - Throws: `MemberDataError` when other bridges cannot be told of this one.
  public func run() async throws {
    if let native, let port = ports[native] as? NativePort {
      try await port.announce(ports.indices.filter { $0 != native }.map { ports[$0] })
    }
    startedAt = .now
    await withTaskGroup(of: Void.self) { group in
      group.addTask {
        try? await Task.sleep(for: self.settling)
        if !Task.isCancelled { self.onEvent(.carries) }
      }
      for side in ports.indices { group.addTask { await self.giveAll(to: side) } }
      await withTaskGroup(of: Void.self) { group in
        for side in ports.indices {
          group.addTask { await self.ports[side].read { await self.take($0, from: side) } }
        }
      }
      hasEnded = true
      for side in ports.indices { wake(side) }
    }
  }

  /// Whether this bridge, and no other, carries for the clusters of a system now.
  public func carries(for name: String) async -> Bool {
    for side in ports.indices where ports[side].name == name {
      guard await twins(of: side).isFirst else { return false }
    }
    return true
  }

  /// Leaves all clusters, after which `run` returns.
  public func leave() async {
    await withTaskGroup(of: Void.self) { group in
      for port in ports { group.addTask { await port.leave() } }
    }
  }

  private func take(_ message: BridgeMessage, from source: Int) async {
    traffic[source].taken += 1
    let isCarried = await isOurs(message, from: source)
    let isFirstHand = await isFirstHand(message, from: source)
    await takeRank()
    while !crossings.hasRoom, !hasEnded { await withCheckedContinuation { readers.append($0) } }
    guard
      crossings.hear(
        message, from: source, isFirstHand: isFirstHand, isCarried: isCarried, now: MonotonicClock.now())
    else {
      traffic[source].left += 1
      return
    }
    for target in ports.indices { wake(target) }
  }

  /// Whether this bridge is to carry a message, unless it is a copy.
  private func isOurs(_ message: BridgeMessage, from source: Int) async -> Bool {
    guard let startedAt, startedAt.duration(to: .now) >= settling else { return false }
    guard source != native else { return true }
    // Another bridge takes it, or has brought it.
    let twins = await twins(of: source)
    return twins.isFirst && !(message.address.map { twins.addresses.contains($0) } ?? false)
  }

  /// Whether the sender of a message is known to be no bridge.
  private func isFirstHand(_ message: BridgeMessage, from source: Int) async -> Bool {
    guard source == native, let port = ports[source] as? NativePort, let sender = message.sender else {
      return false
    }
    return await !port.isBridge(sender)
  }

  /// Learns now and then the place of this bridge among others, by the first side that tells it.
  private func takeRank() async {
    let now = MonotonicClock.now()
    guard now.since(rankedAt) >= 1_000_000_000 else { return }
    rankedAt = now
    for side in (native.map { [$0] } ?? []) + ports.indices {
      if let rank = await ports[side].rank() { return crossings.take(rank: rank) }
    }
  }

  /// Gives a side the messages that are due there, until the bridge ends.
  private func giveAll(to target: Int) async {
    while !hasEnded {
      switch crossings.next(for: target, now: MonotonicClock.now()) {
      case .give(let crossing):
        for reader in readers { reader.resume() }
        readers.removeAll()
        await give(crossing.message, from: crossing.sender.side, to: target)
      case .wait(let end): await rest(target, until: end)
      }
    }
  }

  /// Waits for something to do for a side.
  private func rest(_ target: Int, until end: Instant) async {
    let alarm = Task {
      let pause = end == .never ? UInt64(3_600_000_000_000) : end.since(MonotonicClock.now())
      guard (try? await Task.sleep(for: .nanoseconds(Int64(clamping: pause)))) != nil else { return }
      self.wake(target)
    }
    await withCheckedContinuation { givers[target] = $0 }
    alarm.cancel()
  }

  private func wake(_ target: Int) {
    givers[target]?.resume()
    givers[target] = nil
  }

  private func give(_ message: BridgeMessage, from source: Int, to target: Int) async {
    if source == native, let sender = message.sender {
      let twins = await twins(of: target)
      guard twins.isFirst, !twins.runs.contains(sender) else {
        traffic[target].left += 1
        return
      }
    }
    do {
      try await ports[target].broadcast(message.payload)
      traffic[target].given += 1
      onEvent(.carried(message, from: ports[source].name, to: ports[target].name))
    } catch {
      traffic[target].refused += 1
      let limit = await ports[target].payloadLimit()
      let reason = BridgeRefusal.text(error, length: message.payload.count, limit: limit)
      onEvent(.refused(message, from: ports[source].name, to: ports[target].name, reason: reason))
    }
  }

  private func twins(of side: Int) async -> BridgeTwins {
    guard let native, let port = ports[native] as? NativePort else { return BridgeTwins() }
    let twins = await port.twins(of: ports[side])
    if isOnDuty[side] != twins.isFirst {
      isOnDuty[side] = twins.isFirst
      onEvent(.duty(ports[side].name, isOurs: twins.isFirst))
    }
    return twins
  }
}

/// Why a cluster did not take a message.
enum BridgeRefusal {
  static func text(_ error: any Error, length: Int, limit: Int) -> String {
    switch error {
    case DialectError.payloadTooLong, BroadcastError.tooLarge:
      "it has \(length) bytes, and at most \(limit) are carried there"
    case DialectError.payloadUnfit(let reason): "\(reason)"
    case DialectError.nobodyKnown: "nobody is known there who would take it"
    case DialectError.notConnected, BroadcastError.notConnected: "the bridge is no member there any more"
    default: "\(error)"
    }
  }
}
