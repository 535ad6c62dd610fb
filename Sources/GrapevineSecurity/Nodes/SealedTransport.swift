// Seals the datagrams that a node sends, and opens those that it receives.

import GrapevineCore
import GrapevineTransport

/// The location of an opened datagram.
struct OpenedPlace: BitwiseCopyable {
  /// Its index in the inner transport's batch.
  var index: Int
  /// Where it begins in the memory of opened datagrams; negative for a plain one, which stays where it was.
  var offset: Int
  /// Its length.
  var count: Int
}

/// A transport that encrypts datagrams with the cluster's keys. One thread uses it.
///
/// Refused datagrams are dropped and counted in `counters.layer`. It allocates nothing for a datagram. Frames have no
/// context, since the sender does not know the receiver's run. A link's own checksum and numbers refuse datagrams
/// that were sealed for another member or another run.
public final class SealedTransport: TrainTransport {
  private let inner: any DatagramTransport
  private let keys: ClusterKeys
  @exclusivity(unchecked) private var protection: FrameProtection
  /// The generation of the keys that `protection` has.
  private var generation: UInt64
  private var clocks: ClockWatch = ClockWatch()

  @exclusivity(unchecked) private var outgoing = DatagramBuffer(
    datagrams: SealedTransport.batch, datagramLimit: SealedTransport.datagramBytes)
  private let opened: FixedTable<UInt8>
  private let places: FixedTable<OpenedPlace>
  private var count = 0
  /// The bytes of `opened` that are in use, and the most that one datagram takes.
  private var openedBytes: Int = 0
  private var longest: Int = SealedTransport.datagramBytes
  /// The number of datagrams that the inner transport received last, and how many of these were handled.
  private var arrived = (count: 0, taken: 0)
  private var truncated: UInt64 = 0
  private var sealFailures: UInt64 = 0
  /// Whether a stranger was answered in this batch.
  private var hasAnswered = false
  /// The node that uses this transport; nil without one, or below a layer of the program's own.
  private var node: (exchange: FreshExchange, isLiving: (MemberID) -> Bool)?
  /// The unknown sender that was last asked in this batch.
  private var asked: MemberID?
  private var question = DatagramBuffer(datagrams: 1, datagramLimit: SealedTransport.datagramBytes)
  /// The dropped frames of unknown senders.
  private var dropped: (unproven: UInt64, withoutRoom: UInt64) = (0, 0)

  /// The limits of every transport.
  private static var batch: Int { 64 }
  private static var datagramBytes: Int { 2_048 }
  /// Batches with only refused datagrams that one call of `receive` skips. Chosen here: as many batches as a
  /// node receives in one turn of its loop.
  private static var refusedBatches: Int { 4 }

  /// Wraps a transport; begins a run under an identity of its own.
  ///
  /// - Throws: `memory`.
  public init(_ inner: any DatagramTransport, keys: ClusterKeys) throws(SecurityError) {
    self.inner = inner
    self.keys = keys
    // Read before the keys, so that a change in between is applied with the next batch.
    generation = keys.present
    protection = try keys.makeProtection()
    opened = FixedTable(count: Self.batch * Self.datagramBytes)
    places = FixedTable(count: Self.batch)
  }

  /// The inner transport's endpoint.
  public var localEndpoint: Endpoint { inner.localEndpoint }

  /// The inner transport's descriptor.
  public var fileDescriptor: Int32 { inner.fileDescriptor }

  /// The inner transport's window.
  public var receiveWindow: Int { inner.receiveWindow }

  /// The overhead of sealed frames plus that of the inner transport.
  public var overhead: Int { SealedFrame.overhead + inner.overhead }

  /// The inner transport's counters, refused datagrams included, and those of sealing.
  public var counters: TransportCounters {
    var counters = inner.counters
    let frames = protection.counters
    var layer = LayerCounters()
    layer.sealed = frames.sealed
    layer.sealFailures = sealFailures
    layer.opened = frames.opened
    layer.plain = frames.plain
    layer.refusedTruncated = truncated
    layer.refusedMalformed = frames.refused(.malformed)
    layer.refusedPlain = frames.refused(.plain)
    layer.refusedSealed = frames.refused(.sealed)
    layer.refusedUnknownKey = frames.refused(.unknownKey)
    layer.refusedForged = frames.refused(.forged)
    layer.refusedReplayed = frames.refused(.replayed)
    layer.refusedTooOld = frames.refused(.tooOld)
    layer.refusedOwn = frames.refused(.reflected)
    (layer.refusedUnproven, layer.refusedSenders) = (dropped.unproven, dropped.withoutRoom)
    layer.runsForgotten = protection.windows.evictions
    counters.layer = layer
    return counters
  }

  /// Applies changed keys. When there is no memory for that, the present ones stay in use.
  private func followKeys() {
    let present = keys.present
    guard present != generation else { return }
    do throws(SecurityError) {
      try keys.update(&protection)
      generation = present
    } catch {}
  }

  // MARK: Receiving

  package func takeTrains() { (inner as? any TrainTransport)?.takeTrains() }

  package var sendsTrains: Bool { (inner as? any TrainTransport)?.sendsTrains ?? false }

  package func takeLongDatagrams() -> Bool {
    guard (inner as? any TrainTransport)?.takeLongDatagrams() == true else { return false }
    longest = HostFacts.longestDatagram
    return true
  }

  /// Whether the inner transport received more datagrams than fit into a batch.
  package var hasMore: Bool { arrived.taken < arrived.count }

  /// Receives until a batch has a datagram that is not refused, or nothing is pending. It also returns 0
  /// after a few batches of only refused datagrams.
  public func receive() -> Int {
    (count, openedBytes) = (0, 0)
    for _ in 0..<Self.refusedBatches {
      if !hasMore { arrived = (inner.receive(), 0) }
      guard hasMore else { return 0 }
      followKeys()
      (hasAnswered, asked) = (false, nil)
      while hasMore, count < Self.batch, opened.count - openedBytes >= longest {
        open(arrived.taken)
        arrived.taken += 1
      }
      if count > 0 { return count }
    }
    return 0
  }

  private func open(_ index: Int) {
    guard !inner.isTruncated(index) else {
      truncated &+= 1
      return
    }
    let frame = inner.datagram(index)
    guard Stranger.reason(in: frame.bytes) == nil else {
      // A reply to a stranger, from a member with other keys or none. It is always plain.
      places[count] = OpenedPlace(index: index, offset: -1, count: frame.count)
      count += 1
      return
    }
    let (start, before): (Int, Int) = (openedBytes, count)
    let room = UnsafeMutableRawBufferPointer(start: opened.pointer(at: start), count: longest)
    defer { if count > before { openedBytes += frame.count } }
    func accept(_ payload: Range<Int>) {
      places[count] = OpenedPlace(index: index, offset: start + payload.lowerBound, count: payload.count)
      count += 1
    }
    switch protection.open(frame, into: room) {
    case .refused(.tooManySenders):
      guard let payload = openUnknown(in: room, from: inner.source(index)) else { return }
      accept(payload)
    case .sealed(let payload, _, _):
      if FreshExchange.isAnswer(UnsafeRawBufferPointer(rebasing: room[payload]), protection.windows) {
        return
      }
      accept(payload)
    case .plain:
      places[count] = OpenedPlace(index: index, offset: -1, count: frame.count)
      count += 1
    case .refused(.reflected):
      // Its own greeting tells a node that a contact is itself. From elsewhere, it could make the node found a cluster.
      guard Stranger.isSealedQuestion(frame.bytes), let payload = protection.openOwn(frame, into: room),
        localEndpoint.covers(inner.source(index))
      else { return }
      accept(payload)
    case .refused(let refusal):
      answer(refusal, to: frame, from: inner.source(index))
    }
  }

  /// Sends a stranger the reason why its request for a link is refused: once in each batch, unencrypted.
  private func answer(_ refusal: FrameRefusal, to frame: UnsafeRawBufferPointer, from source: Endpoint) {
    let reason: StrangerReason? =
      switch refusal {
      case .plain where Stranger.isQuestion(frame.bytes): .keys
      // One key in 256 has the hint of a known one, so its frames seem forged.
      case .unknownKey, .forged: Stranger.isSealedQuestion(frame.bytes) ? .otherKeys : nil
      default: nil
      }
    guard let reason, !hasAnswered, source.isUsable else { return }
    hasAnswered = true
    outgoing.removeAll()
    outgoing.commit(length: Stranger.write(reason, to: outgoing.nextDatagram()), to: source)
    _ = inner.send(outgoing, from: 0)
  }

  /// Returns the bytes of an accepted datagram.
  public func datagram(_ index: Int) -> UnsafeRawBufferPointer {
    let place = place(index)
    guard place.offset >= 0 else { return inner.datagram(place.index) }
    return UnsafeRawBufferPointer(start: opened.pointer(at: place.offset), count: place.count)
  }

  /// Returns false: a truncated datagram is refused.
  public func isTruncated(_ index: Int) -> Bool { false }

  /// Returns the source address of an accepted datagram. It proves nothing: a stranger can forward a datagram
  /// that a member sealed, once.
  public func source(_ index: Int) -> Endpoint { inner.source(place(index).index) }

  private func place(_ index: Int) -> OpenedPlace {
    precondition(index >= 0 && index < count, "datagram index out of range")
    return places[index]
  }

  // MARK: Sending

  /// Sends datagrams, sealed if the policy requires it. Those that the system does not accept are sealed
  /// again later, under another counter.
  public func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int {
    followKeys()
    guard protection.policy.seals else { return inner.send(buffer, from: first) }
    let time: UInt64 = WallClock.milliseconds()
    if clocks.hasJumped(milliseconds: time, now: MonotonicClock.now()) {
      protection.renewIdentity(salt: time)
    }
    var next = first
    while next < buffer.count {
      outgoing.removeAll()
      while next + outgoing.count < buffer.count, outgoing.hasRoom, seal(buffer, next + outgoing.count) {}
      guard outgoing.count > 0 else {
        // A datagram that cannot be sealed must not block the following ones.
        sealFailures &+= 1
        next += 1
        continue
      }
      let sent = inner.send(outgoing, from: 0)
      next += sent
      if sent < outgoing.count { break }
    }
    return max(0, next - first)
  }

  /// Seals one datagram and appends it to the outgoing batch; returns whether that succeeded.
  private func seal(_ buffer: borrowing DatagramBuffer, _ index: Int) -> Bool {
    let record = buffer.record(index)
    do throws(SecurityError) {
      let room: Int = min(longest, record.length + SealedFrame.overhead)
      guard outgoing.freeBytes >= room else { return false }
      let length = try protection.seal(buffer.bytes(index), into: outgoing.nextDatagram(upTo: room))
      outgoing.commit(length: length, to: record.destination)
      return true
    } catch {
      return false
    }
  }
}

// Senders that may have been forgotten.
extension SealedTransport: ReplayGuard {
  package func attach(_ exchange: FreshExchange, isLiving: @escaping (MemberID) -> Bool) {
    node = (exchange, isLiving)
  }

  package func expect(_ run: MemberID, at endpoint: Endpoint) {
    if protection.windows.needsExchange, !protection.windows.knows(run) { ask(endpoint) }
  }

  /// Handles an authentic frame whose sender has no window, and returns its payload if the node is to receive that.
  private func openUnknown(in room: UnsafeMutableRawBufferPointer, from source: Endpoint) -> Range<Int>? {
    guard let node, let (header, payload, _) = protection.unknown else {
      dropped.withoutRoom &+= 1
      return nil
    }
    let verdict: FreshExchange.Verdict = FreshExchange.judge(
      UnsafeRawBufferPointer(rebasing: room[payload]), protection.windows)
    if case .admit(let run) = verdict {
      if !protection.admit(as: run, isLiving: node.isLiving) { dropped.withoutRoom &+= 1 }
      return nil
    }
    if verdict != .pass, exchange(&asked, with: header.sender) != header.sender { ask(source) }
    guard verdict == .askAndDrop else { return payload }
    dropped.unproven &+= 1
    return nil
  }

  /// Sends the question. If that is lost, the sender's next frame causes another.
  private func ask(_ endpoint: Endpoint) {
    guard let node, endpoint.isUsable else { return }
    question.removeAll()
    node.exchange.writeQuestion(for: protection.windows, to: question.nextDatagram())
    question.commit(length: FreshExchange.length, to: endpoint)
    _ = send(question, from: 0)
  }
}
