// Layers between a node and the transport of its datagrams.
//
// A node only needs to know how many bytes a layer adds, so that the wire's limit holds. So a layer that
// needs a C library, such as `ClusterKeys` of GrapevineSecurity, can be passed to a node that links none.

import GrapevineCore

/// A transformation of every datagram that is sent, which is undone when it is received: sealing, for
/// example.
public protocol DatagramLayer: Sendable {
  /// The greatest number of bytes by which a datagram grows.
  var overhead: Int { get }

  /// Puts the layer around a transport.
  ///
  /// - Returns: A transport for one thread. Its `overhead` includes that of the inner transport.
  /// - Throws: When the layer cannot work, such as for want of memory.
  func wrap(_ transport: any DatagramTransport) throws -> any DatagramTransport
}

/// A layer that seals, as far as its present step asks for that.
package protocol SealingLayer: DatagramLayer {
  var step: (seals: Bool, acceptsPlain: Bool) { get }
}

/// A transport that remembers senders to refuse replays, and needs its node to make room for more.
package protocol ReplayGuard: DatagramTransport {
  /// Connects it to its node. It calls `isLiving` only within `receive`.
  func attach(_ exchange: FreshExchange, isLiving: @escaping (MemberID) -> Bool)

  /// Begins the exchange with a new member if that needs one, so that its first probe or message is not dropped.
  func expect(_ run: MemberID, at endpoint: Endpoint)
}

/// Counters of a layer that seals datagrams.
public struct LayerCounters: Equatable, Sendable {
  /// Datagrams sealed.
  public var sealed: UInt64 = 0
  /// Datagrams that could not be sealed, and were not sent.
  public var sealFailures: UInt64 = 0
  /// Sealed datagrams opened.
  public var opened: UInt64 = 0
  /// Plain datagrams accepted.
  public var plain: UInt64 = 0
  /// Datagrams dropped: cut short by the transport.
  public var refusedTruncated: UInt64 = 0
  /// Datagrams dropped: empty, too short, or of no known form.
  public var refusedMalformed: UInt64 = 0
  /// Datagrams dropped: plain, where only sealed ones are accepted.
  public var refusedPlain: UInt64 = 0
  /// Datagrams dropped: sealed, where only plain ones are accepted.
  public var refusedSealed: UInt64 = 0
  /// Datagrams dropped: sealed with a key that this member does not have.
  public var refusedUnknownKey: UInt64 = 0
  /// Datagrams dropped: changed or forged.
  public var refusedForged: UInt64 = 0
  /// Datagrams dropped: received before.
  public var refusedReplayed: UInt64 = 0
  /// Datagrams dropped: so late that they may be repetitions.
  public var refusedTooOld: UInt64 = 0
  /// Datagrams dropped: this member's own.
  public var refusedOwn: UInt64 = 0
  /// Datagrams dropped: no room to remember their sender.
  public var refusedSenders: UInt64 = 0
  /// Datagrams dropped: their sender may be a forgotten run, and has not answered a fresh question yet.
  public var refusedUnproven: UInt64 = 0
  /// Runs of other members that were forgotten to make room.
  public var runsForgotten: UInt64 = 0

  /// Creates counters that are all 0.
  public init() {}

  /// All dropped datagrams.
  public var refused: UInt64 {
    refusedTruncated &+ refusedMalformed &+ refusedPlain &+ refusedSealed &+ refusedUnknownKey
      &+ refusedForged &+ refusedReplayed &+ refusedTooOld &+ refusedOwn &+ refusedSenders &+ refusedUnproven
  }
}
