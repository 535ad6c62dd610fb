// The stream of messages from a host to one original.
//
// An original's clock holds about nine usual names, and a message under an evicted name ends it (vector_clock.py,
// `set_sequence_number_by_id`). Its program receives no names. So hosts send all messages under one short name, and
// continue the numbers that the original's Status shows. An original drops a message that arrives after a later one,
// so only one is unacknowledged at a time.

import GrapevineCore

/// The state of that stream.
struct PythonRelay {
  /// A datagram that the original has not acknowledged yet.
  struct Turn {
    enum Kind {
      /// A list of members.
      case refill
      /// The message at the cursor, under the next number.
      case numbered
      /// The message at the cursor, under the original's own name.
      case ownName
    }

    let kind: Kind
    /// The number in its header.
    let sequence: Int
    let sentAt: Instant
  }

  /// The position in `PythonRecent` of the next message.
  var cursor: Int
  /// The number of the last message that the original has, counted over all names; nil while it is unknown.
  var number: Int?
  /// Whether a Status of the original has confirmed `number`.
  var isSynchronized = false
  /// Whether one more name would evict the original's own record, after which its next `send_data` raises an error.
  var endangersOwnRecord = false
  var turn: Turn?
  var refilledAt = Instant()
  /// Datagrams that arrived since then, besides acknowledgements. Each may be a last attempt, which costs a member.
  var risks = 0

  /// Reads the original's clock: the last message that it has, and its room for another name.
  mutating func read(_ clock: PythonClock, of original: Endpoint, recent: PythonRecent) {
    var shown = clock.records.compactMap(Self.number).max() ?? 0
    if let number, !isSynchronized {
      // A resent Status may reach back beyond this peer's first message. The others keep their numbers.
      shown = max(shown, number - recent.positions(before: cursor, for: original).count)
    }
    if let number, shown > number || !isSynchronized {
      cursor = recent.position(cursor, movedBy: shown - number, for: original)
      turn = nil
    }
    number = isSynchronized ? max(shown, number ?? 0) : shown
    isSynchronized = true
    endangersOwnRecord = clock.records.last?.id.isEmpty == true && Self.isFull(clock)
  }

  /// Ends the turn that the original has acknowledged.
  mutating func finish(_ turn: Turn) {
    self.turn = nil
    if turn.kind != .refill { cursor += 1 }
    if turn.kind == .numbered { number = number.map { $0 + 1 } }
    if turn.kind == .ownName { endangersOwnRecord = false }
  }

  /// Whether the next message must move the original's own record to the front of its clock.
  ///
  /// A message under the original's own name does that. It is always delivered, since `enqueue_data` of service.py
  /// erases the name in that record.
  var needsOwnName: Bool { endangersOwnRecord && (number ?? 0) % PythonOrigin.lastSequence == 0 }

  /// An original evicts a record from 512 bytes on, and counts 28 bytes for each besides its name (`VectorRecord.size`).
  /// One record is left as a margin for other versions of Python.
  private static func isFull(_ clock: PythonClock) -> Bool {
    clock.records.reduce(28) { $0 + 28 + $1.id.count } >= 512
  }
}

// Names: `~0` for the first 9,999 messages, then `~1`, and so on. None is used again, so their eviction does no harm.
extension PythonRelay {
  private static let prefix = UInt8(ascii: "~")

  /// Returns the record of the message with a number from 1.
  static func record(_ number: Int) -> PythonRecord {
    let (generation, rest) = (number - 1).quotientAndRemainder(dividingBy: PythonOrigin.lastSequence)
    return PythonRecord(sequence: rest + 1, id: [prefix] + String(generation).utf8)
  }

  /// Returns the number of a record; nil when it has another kind of name.
  static func number(_ record: PythonRecord) -> Int? {
    guard record.id.first == prefix,
      let generation = UInt32(String(decoding: record.id.dropFirst(), as: UTF8.self))
    else { return nil }
    return Int(generation) * PythonOrigin.lastSequence + record.sequence
  }
}
