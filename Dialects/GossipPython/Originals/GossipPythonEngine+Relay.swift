// Serving an original: messages, acknowledgements and members, in turns that it acknowledges one by one.
//
// Any datagram but a Welcome ends an original that is joining (demo_member.py, `run`), and an original may be restarted
// at any time. So a host sends only to an original that it has just heard, and resends only in answer to a datagram.

import GrapevineCore
import GrapevineDialect

extension GossipPythonEngine {
  /// Datagrams that one turn acknowledges at most. Chosen here: Linux' default receive buffer holds four such turns.
  private static var turnLimit: Int { 32 }
  /// Entries that an original is given for its host. It drops one for each datagram that stays unacknowledged, and
  /// cannot send without any. Chosen here: with the host's own entry, a list of 512 bytes.
  private static var spareCount: Int { 10 }

  /// Keeps a message for the originals, and sends it to those that this peer serves.
  mutating func relay(_ entry: PythonRecent.Entry, now: Instant) {
    guard entry.payload.count <= Self.relayLimit else {
      counters.droppedExcess &+= 1
      return
    }
    recent.append(entry)
    for index in peers.indices where isServing(index, now: now) && peers[index].relay.turn == nil {
      sendNext(to: index, now: now)
    }
  }

  /// The longest payload that fits into an original's buffer under any name.
  private static var relayLimit: Int { PythonDatagram.lengthLimit - 20 - PythonDatagram.idLimit }

  /// Answers a datagram of an original with the next turn, if one is due.
  mutating func serve(_ index: Int, after type: PythonMessageType, now: Instant) {
    guard type != .hello, isServing(index, now: now) else { return }
    if type != .acknowledgement { peers[index].relay.risks += 1 }
    if let turn = peers[index].relay.turn {
      guard now.since(turn.sentAt) >= configuration.answerInterval.asNanoseconds else { return }
      return send(turn.kind, sequence: turn.sequence, to: index, now: now)
    }
    if isRefillDue(peers[index].relay, after: type, now: now) { return send(.refill, to: index, now: now) }
    if !sendNext(to: index, now: now), peers[index].tally.backlog >= Self.turnLimit / 2 {
      send(.refill, to: index, now: now)
    }
  }

  /// Whether to restore an original's members: twice a round, and whenever it may have dropped most of them.
  private func isRefillDue(_ relay: PythonRelay, after type: PythonMessageType, now: Instant) -> Bool {
    let isOld = now.since(relay.refilledAt) >= configuration.tickInterval.asNanoseconds / 2
    return (isOld && type != .acknowledgement) || relay.risks >= Self.spareCount - 2
  }

  /// Ends the turn that an original acknowledges.
  mutating func finishTurn(_ sequence: Int, of index: Int) {
    guard let turn = peers[index].relay.turn, turn.sequence == sequence else { return }
    peers[index].relay.finish(turn)
  }

  /// Whether this peer may send to an original: it is the host, or has not found another one within a round.
  private func isServing(_ index: Int, now: Instant) -> Bool {
    guard peers[index].kind == .original, peers[index].isReady, isActive(index, now: now) else {
      return false
    }
    let hasRival = rivals[peers[index].endpoint].flatMap { place(of: $0) }.map { peers[$0].isMember } ?? false
    let hasWaited = now.since(peers[index].metAt) >= configuration.tickInterval.asNanoseconds
    return peers[index].isMarked || (hasWaited && !hasRival)
  }

  /// Whether an original's last round of Status came here.
  func isActive(_ index: Int, now: Instant) -> Bool {
    now.since(peers[index].spokeAt) < configuration.tickInterval.asNanoseconds / 2 * 3
  }

  /// Sends the next message; false when there is none.
  @discardableResult
  private mutating func sendNext(to index: Int, now: Instant) -> Bool {
    guard peers[index].relay.isSynchronized, moveToNextMessage(index) else { return false }
    send(peers[index].relay.needsOwnName ? .ownName : .numbered, to: index, now: now)
    return true
  }

  /// Moves the cursor to the next message for an original; false when there is none. Counts messages that it skips
  /// because they are no longer kept.
  private mutating func moveToNextMessage(_ index: Int) -> Bool {
    let cursor = peers[index].relay.cursor
    counters.droppedExcess &+= UInt64(max(0, recent.start - cursor))
    peers[index].relay.cursor = recent.positions(from: cursor, for: peers[index].endpoint).first ?? recent.end
    return peers[index].relay.cursor < recent.end
  }

  /// Sends the pending acknowledgements, and behind them a datagram that the original acknowledges.
  private mutating func send(
    _ kind: PythonRelay.Turn.Kind, sequence: Int? = nil, to index: Int, now: Instant
  ) {
    guard kind == .refill || moveToNextMessage(index) else {
      peers[index].relay.turn = nil
      return
    }
    acknowledgeByCount(index, now: now)
    let sequence = sequence ?? nextSequence()
    let message = kind == .refill ? refill(index, now: now) : data(kind, for: index, sequence)
    enqueue(message.type, message.body, to: peers[index].endpoint, sequence: sequence, attempts: 1, now: now)
    peers[index].relay.turn = PythonRelay.Turn(kind: kind, sequence: sequence, sentAt: now)
  }

  private mutating func acknowledgeByCount(_ index: Int, now: Instant) {
    for number in peers[index].tally.take(limit: Self.turnLimit) {
      // The last field of a datagram, of which an original reads all digits.
      let digits = Array(String(number).utf8)
      let body = Array(repeating: UInt8(ascii: "0"), count: max(0, 4 - digits.count)) + digits
      enqueue(.acknowledgement, body, to: peers[index].endpoint, sequence: 0, attempts: 1, now: now)
    }
  }

  /// Returns the list that keeps this peer among an original's members. All hosts use the same spare uids.
  private mutating func refill(_ index: Int, now: Instant) -> PythonMessage {
    (peers[index].relay.refilledAt, peers[index].relay.risks) = (now, 0)
    let spares = (1...Self.spareCount).map { PythonMember(uid: .number($0), address: multiaddress) }
    return .memberList((peers[index].isMarked ? [introduction(to: index)] : []) + spares)
  }

  /// Returns the message at an original's cursor, and notes the acknowledgement that would confirm it.
  private mutating func data(_ kind: PythonRelay.Turn.Kind, for index: Int, _ sequence: Int) -> PythonMessage
  {
    let (relay, entry) = (peers[index].relay, recent[peers[index].relay.cursor])
    if let number = entry.ownNumber { receipts.expect(number, sequence, from: peers[index].endpoint) }
    let record =
      kind == .ownName
      ? PythonRecord(sequence: 1, id: peers[index].ownName) : PythonRelay.record((relay.number ?? 0) + 1)
    return .data(record, entry.payload)
  }

  /// Whether a record is one under which a host sent a message to an original. The original sends these back.
  func isRelayed(_ record: PythonRecord, from source: Endpoint) -> Bool {
    PythonRelay.number(record) != nil
      || place(of: source).map { peers[$0].kind == .original && peers[$0].ownName == record.id } ?? false
  }
}
