// Envelopes, and their way into datagrams.

import GrapevineCore
import GrapevineDialect

extension GossipPythonEngine {
  /// The next number for a header: 1 to 9,999, since a fifth digit would shift all that follows.
  mutating func nextSequence() -> Int {
    lastSequence = lastSequence % PythonOrigin.lastSequence + 1
    return lastSequence
  }

  /// A number that others cannot guess: a peer that names it has received it.
  mutating func drawNumber() -> Int { 1 + generator.below(PythonOrigin.lastSequence) }

  /// Queues a message; one that has no room, or that strangers may not draw, is counted and left to repair.
  @discardableResult
  mutating func enqueue(
    _ type: PythonMessageType, _ body: [UInt8], to recipient: Endpoint, sequence: Int? = nil,
    age: PythonAge? = nil, isMarked: Bool = false, attempts: Int, now: Instant
  ) -> Int {
    let sequence = sequence ?? nextSequence()
    let envelope = PythonEnvelope(
      recipient: recipient, type: type, sequence: sequence, body: body, age: age, isMarked: isMarked,
      attempts: max(1, attempts), nextAt: now)
    let isKnown = place(of: recipient).map { peers[$0].isProven } ?? false
    guard
      isKnown || contacts.contains(recipient)
        || strangers.pay(8 + body.count, for: recipient, now: now),
      outbound.append(envelope)
    else {
      counters.droppedExcess &+= 1
      return sequence
    }
    return sequence
  }

  /// Acknowledges as originals do: with the number in the header. Originals ignore that, so those that are known get
  /// acknowledgements by `PythonTally` instead.
  mutating func acknowledge(_ sequence: Int, to recipient: Endpoint, now: Instant) {
    guard hosts[recipient] == nil, place(of: recipient).map({ peers[$0].kind }) != .original else { return }
    enqueue(
      .acknowledgement, PythonMessage.acknowledgement(0).body, to: recipient, sequence: sequence, attempts: 1,
      now: now)
  }

  /// Sends a message to a peer that is no original. `number` is that of a message of this peer.
  mutating func sendData(
    _ body: [UInt8], to index: Int, age: PythonAge, isReplay: Bool = false, isMarked: Bool = false,
    number: Int? = nil, now: Instant
  ) {
    let sequence = enqueue(
      .data, body, to: peers[index].endpoint, age: peers[index].kind == .sound ? age : nil,
      isMarked: isMarked, attempts: isReplay ? 1 : configuration.attempts.data, now: now)
    if let number { receipts.expect(number, sequence, from: peers[index].endpoint) }
  }

  /// Members that keep to the wire, drawn by lot.
  mutating func drawSound(_ count: Int, except source: Endpoint) -> [Int] {
    draw(
      count,
      of: peers.indices.filter {
        peers[$0].isReady && peers[$0].kind == .sound && peers[$0].endpoint != source
      })
  }

  /// Some of `places`, drawn by lot.
  mutating func draw(_ count: Int, of places: [Int]) -> [Int] {
    var places = places
    var drawn: [Int] = []
    while drawn.count < count, !places.isEmpty {
      drawn.append(places.swapRemove(generator.below(places.count)))
    }
    return drawn
  }

  /// Writes the envelopes that are due.
  mutating func write(now: Instant, into effects: inout DialectEffects) {
    var written = (datagrams: UInt64(0), copies: UInt64(0), repeats: UInt64(0))
    let failed = outbound.send(now: now, retryInterval: configuration.retryInterval.asNanoseconds) {
      envelope in
      guard effects.datagrams.hasRoom else { return false }
      let datagram =
        PythonDatagram.header(
          envelope.type, reserved: envelope.reserved(at: now), sequence: envelope.sequence)
        + envelope.body
      let isTaken = datagram.withUnsafeBytes { effects.datagrams.append($0, to: envelope.recipient) }
      // A datagram that is too long for the sink can never leave: it counts as sent and lost.
      guard isTaken else { return true }
      written.datagrams += 1
      if envelope.type == .data { written.copies += 1 }
      if envelope.sentAt != nil { written.repeats += 1 }
      return true
    }
    counters.datagramsSent &+= written.datagrams
    counters.copiesSent &+= written.copies
    counters.repeats &+= written.repeats
    for envelope in failed { noteSilence(envelope) }
  }

  /// Drops a member that was silent since the first sending of a datagram that it did not acknowledge.
  private mutating func noteSilence(_ envelope: PythonEnvelope) {
    guard let index = place(of: envelope.recipient), let sentAt = envelope.sentAt,
      peers[index].heardAt < sentAt
    else { return }
    drop(index)
  }
}

extension Endpoint {
  /// Any order will do that is everywhere the same.
  func isBelow(_ other: Endpoint) -> Bool { (low, port) < (other.low, other.port) }
}

extension Array {
  /// Removes an element by putting the last one in its place.
  mutating func swapRemove(_ index: Int) -> Element {
    swapAt(index, count - 1)
    return removeLast()
  }
}
