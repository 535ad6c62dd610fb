// libpittacus: the functions of gossip.h over the engine and one socket.
//
// Handles are plain memory and nothing here is a class, so a datagram costs no allocation and no count of
// references, and the same source builds for Embedded Swift.

import CGrapevinePittacus
import GrapevineCore
import GrapevineDialect
import Pittacus

/// The value behind a handle.
private struct Gossip: ~Copyable {
  var engine: PittacusEngine
  var effects: DialectEffects
  /// Datagrams of `effects` that were sent already, and all of them as the system is handed them.
  var sent = 0
  let outgoing: UnsafeMutablePointer<ps_datagram>
  /// Messages that the caller has queued since its last `process_send`.
  var queued: Int32 = 0
  /// Datagrams that left since then to make room. The next `process_send` reports them.
  var leftEarly: Int32 = 0
  /// Whether the system takes trains of datagrams, as far as earlier calls have shown.
  var takesTrains: Int32 = 1
  let socket: Int32
  let receiver: data_receiver_t?
  let context: UnsafeMutableRawPointer?
  /// Only the pages that datagrams are received into become resident.
  let storage = FixedTable<UInt8>(count: Gossip.bufferSize)
  /// The datagrams in `buffer` that are still to be taken.
  var arrived = Arrived()
  /// Is set when the caller destroys the handle in a callback.
  var isDestroyed: UnsafeMutablePointer<Bool>?

  /// The most that the system hands over at once.
  static let bufferSize = 1 << 16
  /// Datagrams that are made and sent at once. A build with a small queue saves memory here too.
  static var batch: Int { Int(min(max(MAX_OUTPUT_MESSAGES / 8, 8), Int32(ps_batch))) }

  /// The receive buffer.
  var buffer: UnsafeMutableRawBufferPointer {
    UnsafeMutableRawBufferPointer(start: storage.pointer(at: 0), count: storage.count)
  }

  /// Hands the waiting datagrams to the system; false when it has no room for all of them.
  ///
  /// - Parameter left: Is raised by the number of datagrams that left.
  mutating func send(_ left: inout Int32) -> Bool {
    let rest = effects.datagrams.count - sent
    let done = ps_send(socket, outgoing + sent, Int32(truncatingIfNeeded: rest), &takesTrains, &left)
    sent += Int(done)
    return Int(done) == rest
  }

  /// Makes datagrams of queued and due messages; false when there are none.
  mutating func fill(now: Instant) -> Bool {
    effects.datagrams.removeAll()
    sent = 0
    engine.flush(now: now, into: &effects)
    for index in 0..<effects.datagrams.count {
      let bytes = effects.datagrams.bytes(index)
      let to = effects.datagrams.record(index).destination
      outgoing[index] = ps_datagram(
        bytes: bytes.baseAddress, size: bytes.count,
        destination: ps_endpoint(high: to.high, low: to.low, scope: to.scope, port: to.port))
    }
    return effects.datagrams.count > 0
  }

  /// Sends all waiting datagrams, as far as the system has room.
  ///
  /// - Returns: The number of datagrams that left, and whether the system refused all of them for good.
  mutating func flush(now: Instant) -> (left: Int32, isRefused: Bool) {
    var left: Int32 = 0
    var done: Int = 0
    repeat {
      let before: Int = sent
      let hasRoom: Bool = send(&left)
      done += sent - before
      // The remaining datagrams stay where they are.
      if !hasRoom { return (left, false) }
    } while fill(now: now)
    // An address that the system refuses holds up nobody else.
    return (left, left == 0 && done > 0)
  }

  /// Sends the waiting datagrams if a message of `length` bytes would not fit beside them.
  ///
  /// The original's queue has its own copy of each message, so programs expect that a burst is not limited by
  /// DATA_LOG_SIZE or by the number of recipients.
  mutating func makeRoom(for length: Int, now: Instant) {
    guard engine.mustFlush(before: length) else { return }
    leftEarly = Int32(clamping: Int64(leftEarly) + Int64(flush(now: now).left))
  }

  deinit {
    pt_close(socket)
    outgoing.deallocate()
  }
}

/// Datagrams of one sender, one behind the other; all have `piece` bytes, but the last may be shorter.
private struct Arrived {
  var next = 0
  var end = 0
  var piece = 0
  var source = ps_endpoint()

  /// The place of the next datagram, which counts as taken then.
  mutating func take() -> Range<Int> {
    let place = next..<min(next + piece, end)
    next = place.upperBound
    return place
  }
}

/// The handle behind a pointer of a caller.
private func gossip(_ handle: OpaquePointer?) -> UnsafeMutablePointer<Gossip>? {
  handle.map { UnsafeMutablePointer<Gossip>($0) }
}

private func now() -> Instant { Instant(nanoseconds: ps_now()) }

/// Says where other hosts reach a node that receives at all addresses, once one of them is known.
private func learnAddress(_ gossip: UnsafeMutablePointer<Gossip>, from peer: ps_endpoint) {
  guard gossip.pointee.engine.needsOutside(for: endpoint(peer)) else { return }
  var (peer, own) = (peer, ps_endpoint())
  guard ps_route(&peer, &own) == 0 else { return }
  own.port = gossip.pointee.engine.identity.endpoint.port
  gossip.pointee.engine.outside = endpoint(own)
}

private func endpoint(_ address: ps_endpoint) -> Endpoint {
  Endpoint(high: address.high, low: address.low, scope: address.scope, port: address.port)
}

/// The engine's configuration for the values of config.h, which Scripts/pittacus-library has checked.
private func builtConfiguration() -> PittacusConfiguration {
  var configuration = PittacusConfiguration()
  configuration.datagramLimit = Int(MESSAGE_MAX_SIZE)
  configuration.fanout = Int(MESSAGE_RUMOR_FACTOR)
  configuration.attempts = Int(MESSAGE_RETRY_ATTEMPTS)
  configuration.retryInterval = .milliseconds(MESSAGE_RETRY_INTERVAL)
  // The original repeats HELLO like every other message.
  configuration.helloRetry = min(configuration.helloRetry, configuration.retryInterval)
  configuration.tickInterval = .milliseconds(GOSSIP_TICK_INTERVAL)
  configuration.outputSlots = Int(MAX_OUTPUT_MESSAGES)
  configuration.logMessages = Int(DATA_LOG_SIZE)
  configuration.logBytes = Int(DATA_LOG_BYTES)
  // Only messages within the window can be repaired.
  configuration.window = max(configuration.window, configuration.logMessages)
  return configuration
}

/// See gossip.h.
@c(pittacus_gossip_create)
public func gossipCreate(
  _ address: UnsafePointer<pittacus_addr_t>?, _ receiver: data_receiver_t?,
  _ context: UnsafeMutableRawPointer?
) -> OpaquePointer? {
  var bound = ps_endpoint()
  let socket = ps_open(address?.pointee.addr, address?.pointee.addr_len ?? 0, &bound)
  guard socket >= 0 else { return nil }
  let handle = UnsafeMutablePointer<Gossip>.allocate(capacity: 1)
  do throws(DialectError) {
    let (date, address) = (ps_date(), endpoint(bound))
    let engine = try PittacusEngine(
      configuration: builtConfiguration(), address: address, uid: UInt32(truncatingIfNeeded: date / 1_000),
      milliseconds: UInt32(truncatingIfNeeded: date % 1_000), seed: ps_entropy(),
      isEverywhere: address.ipv4 == 0 || address.high | address.low == 0)
    let limit = engine.datagramLimit
    handle.initialize(
      to: Gossip(
        engine: engine,
        effects: DialectEffects(
          datagrams: Gossip.batch, datagramLimit: limit,
          deliveries: DialectDeliveries(messages: 1, bytes: limit)),
        outgoing: .allocate(capacity: Gossip.batch), socket: socket, receiver: receiver, context: context))
    return OpaquePointer(handle)
  } catch {
    handle.deallocate()
    pt_close(socket)
    ps_refuse_address()
    return nil
  }
}

/// See gossip.h.
@c(pittacus_gossip_destroy)
public func gossipDestroy(_ handle: OpaquePointer?) -> Int32 {
  guard let gossip = gossip(handle) else { return PITTACUS_ERR_BAD_STATE.rawValue }
  gossip.pointee.isDestroyed?.pointee = true
  gossip.deinitialize(count: 1)
  gossip.deallocate()
  return PITTACUS_ERR_NONE.rawValue
}

/// See gossip.h.
@c(pittacus_gossip_join)
public func gossipJoin(
  _ handle: OpaquePointer?, _ seeds: UnsafePointer<pittacus_addr_t>?, _ count: UInt16
) -> Int32 {
  guard let gossip = gossip(handle) else { return PITTACUS_ERR_BAD_STATE.rawValue }
  guard gossip.pointee.engine.lifecycle == .initialized else { return PITTACUS_ERR_BAD_STATE.rawValue }
  var contacts: [Endpoint] = []
  if count > 0 {
    guard let seeds else { return PITTACUS_ERR_INIT_FAILED.rawValue }
    for seed in UnsafeBufferPointer(start: seeds, count: Int(count)) {
      var address = ps_endpoint()
      guard ps_read(seed.addr, seed.addr_len, &address) == 0 else { return PITTACUS_ERR_INIT_FAILED.rawValue }
      learnAddress(gossip, from: address)
      // Programs give all nodes one list of seeds, in which a seed finds itself.
      if !gossip.pointee.engine.isOwn(endpoint(address)) { contacts.append(endpoint(address)) }
    }
  }
  do throws(DialectError) {
    try gossip.pointee.engine.join(contacts, now: now())
    return PITTACUS_ERR_NONE.rawValue
  } catch {
    return PITTACUS_ERR_INIT_FAILED.rawValue
  }
}

/// See gossip.h.
///
/// A callback may call this function too. It goes on with the datagrams that are left, so none is lost.
@c(pittacus_gossip_process_receive)
public func gossipProcessReceive(_ handle: OpaquePointer?) -> Int32 {
  guard let gossip = gossip(handle) else { return PITTACUS_ERR_BAD_STATE.rawValue }
  guard hasInput(gossip) else { return PITTACUS_ERR_READ_FAILED.rawValue }
  let time = now()
  var result = PITTACUS_ERR_NONE.rawValue
  repeat {
    let answer = takeDatagram(gossip, now: time)
    if result == PITTACUS_ERR_NONE.rawValue { result = answer }
    if gossip.pointee.effects.deliveries.count > 0, !deliver(gossip) { break }
  } while gossip.pointee.arrived.next < gossip.pointee.arrived.end
  return result
}

/// Whether there is a datagram to take; asks the system when none is left of the last time.
private func hasInput(_ gossip: UnsafeMutablePointer<Gossip>) -> Bool {
  if gossip.pointee.arrived.next < gossip.pointee.arrived.end { return true }
  let buffer = gossip.pointee.buffer
  var arrived = Arrived()
  let count = ps_receive(
    gossip.pointee.socket, buffer.baseAddress, buffer.count, &arrived.source, &arrived.piece)
  guard count > 0 else { return false }
  arrived.end = count
  gossip.pointee.arrived = arrived
  learnAddress(gossip, from: arrived.source)
  return true
}

/// Hands the next datagram to the engine, and returns what the original says of such a one.
private func takeDatagram(_ gossip: UnsafeMutablePointer<Gossip>, now: Instant) -> Int32 {
  let datagram = UnsafeRawBufferPointer(rebasing: gossip.pointee.buffer[gossip.pointee.arrived.take()])
  gossip.pointee.makeRoom(for: datagram.count, now: now)
  let before = gossip.pointee.engine.counters
  gossip.pointee.engine.receive(
    datagram, from: endpoint(gossip.pointee.arrived.source), now: now, into: &gossip.pointee.effects)
  let after = gossip.pointee.engine.counters
  if after.droppedMalformed != before.droppedMalformed { return fault(of: datagram) }
  if after.droppedOversized != before.droppedOversized {
    return PITTACUS_ERR_BUFFER_NOT_ENOUGH.rawValue
  }
  if after.droppedUnexpected != before.droppedUnexpected,
    gossip.pointee.engine.lifecycle != .connected
  {
    return PITTACUS_ERR_BAD_STATE.rawValue
  }
  return PITTACUS_ERR_NONE.rawValue
}

/// The original's answer to a datagram that is not a message.
private func fault(of datagram: UnsafeRawBufferPointer) -> Int32 {
  guard datagram.count >= 12 else { return PITTACUS_ERR_INVALID_MESSAGE.rawValue }
  do throws(DecodeError) {
    _ = try PittacusMessage.decodeAnyLength(datagram)
    return PITTACUS_ERR_NONE.rawValue
  } catch {
    return error == .unknownKind
      ? PITTACUS_ERR_INVALID_MESSAGE.rawValue : PITTACUS_ERR_BUFFER_NOT_ENOUGH.rawValue
  }
}

/// Hands the one message of a datagram to the caller; false when that destroyed the handle.
///
/// From a copy on the stack, and last of all: the callback may call every function of this file with the same handle.
private func deliver(_ gossip: UnsafeMutablePointer<Gossip>) -> Bool {
  withUnsafeTemporaryAllocation(byteCount: gossip.pointee.engine.datagramLimit, alignment: 16) { copy in
    let count = gossip.pointee.effects.deliveries.withMessage(0) { _, payload in
      copy.copyMemory(from: UnsafeRawBufferPointer(rebasing: payload.prefix(copy.count)))
      return min(payload.count, copy.count)
    }
    gossip.pointee.effects.deliveries.removeAll()
    guard let receiver = gossip.pointee.receiver else { return true }
    let bytes = count > 0 ? copy.baseAddress?.assumingMemoryBound(to: UInt8.self) : nil
    return survives(gossip) { receiver(gossip.pointee.context, OpaquePointer(gossip), bytes, count) }
  }
}

/// Runs a callback; false when it destroyed the handle. It may be one of several under way.
private func survives(_ gossip: UnsafeMutablePointer<Gossip>, _ callback: () -> Void) -> Bool {
  let outer = gossip.pointee.isDestroyed
  var isDestroyed = false
  withUnsafeMutablePointer(to: &isDestroyed) {
    gossip.pointee.isDestroyed = $0
    callback()
  }
  if isDestroyed { outer?.pointee = true } else { gossip.pointee.isDestroyed = outer }
  return !isDestroyed
}

/// See gossip.h.
@c(pittacus_gossip_process_send)
public func gossipProcessSend(_ handle: OpaquePointer?) -> Int32 {
  guard let gossip = gossip(handle), gossip.pointee.engine.lifecycle != .initialized else {
    return PITTACUS_ERR_BAD_STATE.rawValue
  }
  let (left, isRefused): (Int32, Bool) = gossip.pointee.flush(now: now())
  let total = Int32(clamping: Int64(gossip.pointee.leftEarly) + Int64(left))
  (gossip.pointee.queued, gossip.pointee.leftEarly) = (0, 0)
  return total == 0 && isRefused ? PITTACUS_ERR_WRITE_FAILED.rawValue : total
}

/// See gossip.h.
@c(pittacus_gossip_send_data)
public func gossipSendData(_ handle: OpaquePointer?, _ data: UnsafePointer<UInt8>?, _ size: UInt32) -> Int32 {
  guard let gossip = gossip(handle), gossip.pointee.engine.lifecycle == .connected else {
    return PITTACUS_ERR_BAD_STATE.rawValue
  }
  guard data != nil || size == 0 else { return PITTACUS_ERR_INIT_FAILED.rawValue }
  guard Int(size) <= gossip.pointee.engine.payloadLimit, gossip.pointee.queued < MAX_OUTPUT_MESSAGES else {
    return PITTACUS_ERR_BUFFER_NOT_ENOUGH.rawValue
  }
  let time: Instant = now()
  gossip.pointee.makeRoom(for: Int(size), now: time)
  do throws(DialectError) {
    try gossip.pointee.engine.broadcast(UnsafeRawBufferPointer(start: data, count: Int(size)), now: time)
    // A node without members queues nothing.
    if gossip.pointee.engine.memberCount > 0 { gossip.pointee.queued += 1 }
    return PITTACUS_ERR_NONE.rawValue
  } catch {
    return PITTACUS_ERR_BUFFER_NOT_ENOUGH.rawValue
  }
}

/// See gossip.h.
@c(pittacus_gossip_tick)
public func gossipTick(_ handle: OpaquePointer?) -> Int32 {
  guard let gossip = gossip(handle) else { return PITTACUS_ERR_BAD_STATE.rawValue }
  let time = now()
  gossip.pointee.engine.tick(now: time)
  let pause = gossip.pointee.engine.nextTimer.since(time) / 1_000_000
  return min(Int32(clamping: pause + 1), GOSSIP_TICK_INTERVAL)
}

/// See gossip.h.
@c(pittacus_gossip_state)
public func gossipState(_ handle: OpaquePointer?) -> pittacus_gossip_state_t {
  guard let gossip = gossip(handle) else { return STATE_DESTROYED }
  switch gossip.pointee.engine.lifecycle {
  case .initialized: return STATE_INITIALIZED
  case .joining: return STATE_JOINING
  case .connected: return STATE_CONNECTED
  case .leaving: return STATE_LEAVING
  case .disconnected: return STATE_DISCONNECTED
  case .destroyed: return STATE_DESTROYED
  }
}

/// See gossip.h.
@c(pittacus_gossip_socket_fd)
public func gossipSocket(_ handle: OpaquePointer?) -> Int32 {
  gossip(handle)?.pointee.socket ?? -1
}
