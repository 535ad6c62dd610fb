// Arriving datagrams, and the messages of applications in them.

import GrapevineCore
import GrapevineDialect

extension GossipPythonEngine {
  /// Takes one datagram; answers wait for `advance`.
  public mutating func receive(
    _ datagram: UnsafeRawBufferPointer, from source: Endpoint, now: Instant,
    into effects: inout DialectEffects
  ) {
    counters.datagramsReceived &+= 1
    guard datagram.count <= PythonDatagram.lengthLimit else {
      counters.droppedOversized &+= 1
      return
    }
    let received: PythonDatagram
    do throws(PythonWireError) {
      received = try PythonDatagram(reading: datagram)
    } catch {
      counters.droppedMalformed &+= 1
      return
    }
    guard source != address, source.isUsable, source.ipv4 != nil else {
      counters.droppedUnexpected &+= 1
      return
    }
    count(received.message.type, from: source, now: now)
    handle(received, from: source, now: now, into: &effects)
    if let index = place(of: source) { serve(index, after: received.message.type, now: now) }
  }

  /// Counts a datagram, as the host of an original must.
  private mutating func count(_ type: PythonMessageType, from source: Endpoint, now: Instant) {
    guard let index = place(of: source) else { return strays.count(from: source) }
    peers[index].arrivals += 1
    if type != .hello { peers[index].tally.count(type, now: now) }
    if type != .acknowledgement { peers[index].spokeAt = now }
  }

  private mutating func handle(
    _ received: PythonDatagram, from source: Endpoint, now: Instant, into effects: inout DialectEffects
  ) {
    switch received.message {
    case .hello(let member): return onHello(member, received.sequence, from: source, now: now)
    case .welcome(let echo, let member): return onWelcome(echo, member, from: source, now: now)
    default: break
    }
    guard lifecycle == .connected else {
      counters.droppedUnexpected &+= 1
      return
    }
    switch received.message {
    case .acknowledgement(let number):
      onAcknowledgement(number == 0 ? received.sequence : number, from: source, now: now)
    case .memberList(let members):
      acknowledge(received.sequence, to: source, now: now)
      noteConnected(source, now: now)
      if received.isOfOriginal { noteOrphan(source, now: now) }
      onMemberList(members, from: source, now: now)
    case .data(let record, let payload):
      if take(record, payload, reserved: received.reserved, from: source, now: now, into: &effects) {
        acknowledge(received.sequence, to: source, now: now)
        noteConnected(source, now: now)
        if received.isOfOriginal { noteOrphan(source, now: now) }
      }
    case .status(let clock):
      acknowledge(received.sequence, to: source, now: now)
      guard let index = noteConnected(source, now: now) else {
        counters.droppedExcess &+= 1
        return
      }
      if received.isOfOriginal { noteOrphan(source, now: now) }
      onStatus(clock, from: index, now: now)
    default: break
    }
  }

  /// Ack, which only a member sends; that of a stranger answers nothing.
  private mutating func onAcknowledgement(_ sequence: Int, from source: Endpoint, now: Instant) {
    guard let index = place(of: source) else {
      counters.droppedUnexpected &+= 1
      return
    }
    _ = outbound.remove(sequence, of: source)
    receipts.close(sequence, from: source)
    finishTurn(sequence, of: index)
    peers[index].vainHellos = 0
    if !peers[index].isProven, peers[index].knows(sequence, told: peers[index].probe) {
      (peers[index].isMember, peers[index].isConnected) = (true, true)
      noteProven(index, now: now)
    }
    noteConnected(source, now: now)
  }

  /// Data.
  ///
  /// - Returns: Whether it is to be acknowledged; false leaves it as if it had been lost.
  private mutating func take(
    _ record: PythonRecord, _ payload: [UInt8], reserved: Int, from source: Endpoint, now: Instant,
    into effects: inout DialectEffects
  ) -> Bool {
    guard effects.deliveries.hasRoom(for: payload.count + PythonDatagram.idLimit) else {
      counters.droppedExcess &+= 1
      return false
    }
    guard record.sequence > 0, !record.id.isEmpty else {
      takeText(record, payload, from: source, now: now, into: &effects)
      return true
    }
    guard !isRelayed(record, from: source) else {
      counters.duplicates &+= 1
      return true
    }
    if isOwnName(record.id) {
      // Our own comes back, or somebody sends in our name.
      if let place = origins.place(of: record.id), record.sequence <= origins[place].highest {
        counters.duplicates &+= 1
      } else {
        counters.droppedUnexpected &+= 1
      }
      return true
    }
    guard let place = originator(record.id, from: source, now: now) else {
      counters.droppedExcess &+= 1
      return false
    }
    origins[place].heardAt = now
    if let index = self.place(of: source), peers[index].kind != .sound {
      peers[index].learn([record.id])
    }
    if reserved == PythonEnvelope.evictionMark {
      origins[place].noteEviction(before: record.sequence, now: now)
    }
    guard !origins[place].contains(record.sequence) else {
      counters.duplicates &+= 1
      return true
    }
    let age = PythonAge(field: reserved, now: now)
    origins[place].insert(record.sequence, payload, age: age, now: now)
    if origins[place].isBehind { missSomething(of: place, from: source, now: now) }
    deliver(record.id, UInt64(record.sequence), payload, into: &effects)
    passOn(record, payload, age: age, from: source, now: now)
    return true
  }

  /// Passes a new message on to some peers, and to originals unless it is older than this peer's membership. Older ones
  /// were relayed by earlier hosts, or were sent before an original joined this one.
  private mutating func passOn(
    _ record: PythonRecord, _ payload: [UInt8], age: PythonAge, from source: Endpoint, now: Instant
  ) {
    let body = PythonMessage.data(record, payload).body
    for index in drawSound(configuration.fanout, except: source) {
      sendData(body, to: index, age: age, now: now)
    }
    guard age.value(at: now) <= now.since(connectedAt) else { return }
    let isOfOriginal = place(of: source).map { peers[$0].kind == .original } ?? false
    relay(PythonRecent.Entry(payload: payload, original: isOfOriginal ? source : nil), now: now)
  }

  /// A message without a usable number: an original's own, or one that a peer passes on for it under the
  /// original's address and the number 0.
  private mutating func takeText(
    _ record: PythonRecord, _ payload: [UInt8], from source: Endpoint, now: Instant,
    into effects: inout DialectEffects
  ) {
    let isFirstHand = record.id.isEmpty
    guard let name = isFirstHand ? PythonMultiaddress(source)?.text : record.id else { return }
    let text = name + [0] + payload
    guard name != multiaddress.text, texts.insert(text, now: now) else {
      counters.duplicates &+= 1
      return
    }
    deliver(name, 0, payload, into: &effects)
    let original = PythonMultiaddress(reading: name)?.endpoint
    relay(PythonRecent.Entry(payload: configuration.payload.relayed(payload), original: original), now: now)
    guard isFirstHand else { return }
    // The original sends it to three members at most, and none of its kind passes it on.
    let body = PythonMessage.data(PythonRecord(sequence: 0, id: name), payload).body
    firstHand.keep(body, now: now)
    for peer in peers where peer.isReady && peer.kind == .sound && peer.endpoint != source {
      enqueue(.data, body, to: peer.endpoint, attempts: configuration.attempts.data, now: now)
    }
  }

  private mutating func deliver(
    _ origin: [UInt8], _ sequence: UInt64, _ payload: [UInt8], into effects: inout DialectEffects
  ) {
    let payload = configuration.payload.unwrapped(payload)
    origin.withUnsafeBytes { origin in
      payload.withUnsafeBytes { payload in
        _ = effects.deliveries.append(origin: origin, sequence: sequence, payload: payload)
      }
    }
    counters.deliveries &+= 1
  }
}
