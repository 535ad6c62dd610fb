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
  /// Outgoing datagrams that were encrypted.
  public var sealed: UInt64 = 0
  /// Outgoing datagrams dropped because they could not be encrypted.
  public var sealFailures: UInt64 = 0
  /// Incoming datagrams that were decrypted and authenticated.
  public var opened: UInt64 = 0
  /// Unencrypted datagrams that were accepted.
  public var plain: UInt64 = 0
  /// Datagrams dropped because the transport had truncated them.
  public var refusedTruncated: UInt64 = 0
  /// Datagrams dropped because they were empty, too short or in an unknown format.
  public var refusedMalformed: UInt64 = 0
  /// Unencrypted datagrams dropped because encryption is required. The sender has no keys, or is at an
  /// earlier step of `--plaintext`.
  public var refusedPlain: UInt64 = 0
  /// Encrypted datagrams dropped because this member accepts only unencrypted traffic.
  public var refusedSealed: UInt64 = 0
  /// Datagrams dropped because they were encrypted with an unknown key. The cause is another cluster, a
  /// member that missed a key rotation, or an attack.
  public var refusedUnknownKey: UInt64 = 0
  /// Datagrams dropped because they failed authentication. The cause is another cluster, a member that missed
  /// a key rotation, or an attack.
  public var refusedForged: UInt64 = 0
  /// Datagrams dropped because they had been received before: the network duplicated them, or they were
  /// replayed.
  public var refusedReplayed: UInt64 = 0
  /// Datagrams dropped because they arrived too late to rule out a replay.
  public var refusedTooOld: UInt64 = 0
  /// Datagrams dropped because this member had sent them itself.
  public var refusedOwn: UInt64 = 0
  /// Datagrams dropped because the replay protection table had no room for their sender.
  public var refusedSenders: UInt64 = 0
  /// Datagrams dropped because their sender had not yet answered a challenge against replays. Once the replay
  /// protection table has been full, a few are normal whenever a member starts; many indicate replays.
  public var refusedUnproven: UInt64 = 0
  /// Process instances of other members evicted from the replay protection table to make room.
  public var runsForgotten: UInt64 = 0

  /// Creates counters that are all 0.
  public init() {}

  /// All dropped datagrams.
  public var refused: UInt64 {
    refusedTruncated &+ refusedMalformed &+ refusedPlain &+ refusedSealed &+ refusedUnknownKey
      &+ refusedForged &+ refusedReplayed &+ refusedTooOld &+ refusedOwn &+ refusedSenders &+ refusedUnproven
  }
}
