// The interface of all engines for foreign wires.
//
// Drivers, bridges and tests do not know the system: they pass datagrams, messages and the time to the engine, and
// carry out its effects.

import GrapevineCore

/// A peer of another gossip system without sockets or clocks: bytes, messages and the time go in; datagrams and
/// deliveries come out.
///
/// One owner at a time calls it, with a time that never goes back. No datagram stops it: malformed and unexpected
/// ones are counted in `counters` and dropped. An engine delivers each message at most once, and never its own.
public protocol DialectEngine: ~Copyable {
  /// The longest payload that `broadcast` takes, in bytes.
  var payloadLimit: Int { get }
  /// The longest datagram that it receives or sends, in bytes.
  var datagramLimit: Int { get }
  /// Where the peer is in its life.
  var lifecycle: Lifecycle { get }
  /// The peers it knows, without itself, in the order in which it met them.
  var members: [Endpoint] { get }
  /// The counters since the start.
  var counters: DialectCounters { get }
  /// When `advance` must be called next: not later than now while datagrams wait that had no room; `Instant.never`
  /// when only input can change anything.
  var nextDeadline: Instant { get }

  /// Asks `contacts` to take it in; with none, founds a cluster.
  ///
  /// - Throws: `DialectError.alreadyJoined`; `addressUnusable` for a contact that the wire cannot name.
  mutating func join(_ contacts: [Endpoint], now: Instant) throws(DialectError)

  /// Takes a message to spread among all members.
  ///
  /// - Returns: The number that others deliver it with; where the wire has none, its number among this peer's messages,
  ///   from 1.
  /// - Throws: `DialectError`, and nothing changed.
  @discardableResult
  mutating func broadcast(_ payload: UnsafeRawBufferPointer, now: Instant) throws(DialectError) -> UInt64

  /// Takes one datagram. Answers may wait for `advance`, even when `effects` has room.
  mutating func receive(
    _ datagram: UnsafeRawBufferPointer, from source: Endpoint, now: Instant,
    into effects: inout DialectEffects)

  /// Does the work that is due, and writes the waiting datagrams, as far as `effects` has room.
  mutating func advance(now: Instant, into effects: inout DialectEffects)

  /// Messages of this peer that nobody is known to have.
  var unconfirmed: Int { get }

  /// Sends those messages again. Call it now and then before leaving, while there are any.
  mutating func insist(now: Instant)

  /// Parts from the cluster as far as the wire has words for it; `lifecycle` becomes `disconnected` once they are
  /// written.
  mutating func leave(now: Instant)
}

extension DialectEngine where Self: ~Copyable {
  /// 1,024 bytes, which is the default of `DialectEffects`.
  public var datagramLimit: Int { 1_024 }

  /// None: messages count as received once they are sent.
  public var unconfirmed: Int { 0 }

  /// Does nothing.
  public mutating func insist(now _: Instant) {}
}

/// A peer of a system whose programs can send a message to one member.
public protocol AddressingDialectEngine: DialectEngine, ~Copyable {
  /// Sends a message to one member. The system decides whether that member forwards it.
  ///
  /// - Returns: Its number, as `broadcast` returns it.
  /// - Throws: As `broadcast`, and `DialectError.nobodyKnown` for an address that is not in `members`.
  @discardableResult
  mutating func send(
    _ payload: UnsafeRawBufferPointer, toMember member: Endpoint, now: Instant
  ) throws(DialectError) -> UInt64
}
