// The recent messages of all originators, for members that missed them.

import GrapevineCore

/// One message of the log.
struct LogEntry: BitwiseCopyable {
  var version: PittacusVersion
  var arrivedAt: Instant
  /// Where its payload begins, counted over all that was ever written.
  var position: UInt64
  var length: Int
  /// Whether a member has it that stays.
  var isConfirmed = false
  /// Whether its originator was restarted since, and counts anew.
  var isFormer = false
  /// Whether its number was known with other bytes: it may be of a run that was not announced yet.
  var isEarly = false
  /// For a message that equals one of an earlier run: the mark of its own run. Otherwise 0.
  var runMark: UInt16 = 0
}

/// Whether the log has a message.
enum LogMatch {
  case absent
  case same
  /// The same number and bytes, from an earlier run of its originator.
  case former
  /// One of the same number with other bytes.
  case different
}

/// A ring of messages and a ring of their bytes; the oldest make room.
///
/// Messages are referred to by a number that counts over all that were ever entered, so a reference to one that is
/// gone is never taken for another.
struct MessageLog: ~Copyable {
  private let entries: FixedTable<LogEntry>
  private let bytes: FixedTable<UInt8>
  private let index: PlaceIndex
  /// The hash of each place's message, for the index. To close the gap behind a message that leaves, the index looks
  /// at others anywhere in the log, and these hashes are small enough to stay in the cache.
  private let hashes: FixedTable<UInt32>
  private let key: SecretKey
  /// The oldest message that is there, and the next one to come.
  private var first: UInt64 = 0
  private var next: UInt64 = 0
  private var written: UInt64 = 0
  /// Whether an originator was restarted.
  private(set) var hasFormer = false

  init(messages: Int, bytes: Int, key: SecretKey) {
    entries = FixedTable(count: messages)
    self.bytes = FixedTable(count: bytes)
    index = PlaceIndex(capacity: messages)
    hashes = FixedTable(count: messages)
    self.key = key
  }

  static func bytes(messages: Int, bytes: Int) -> Int {
    messages * (MemoryLayout<LogEntry>.stride + MemoryLayout<UInt32>.stride) + bytes
      + PlaceIndex.bytes(capacity: messages)
  }

  var count: Int { Int(truncatingIfNeeded: next &- first) }

  /// Enters a message that is not there, no longer than all bytes of the log; returns its reference.
  mutating func append(_ version: PittacusVersion, _ payload: UnsafeRawBufferPointer, now: Instant) -> UInt64
  {
    let capacity = UInt64(bytes.count)
    let length = UInt64(payload.count)
    let position: UInt64 = nextPosition(length: length)
    while count > 0, wouldEvict(first, length: payload.count) { removeFirst() }
    if let source = payload.baseAddress, payload.count > 0 {
      UnsafeMutableRawPointer(bytes.pointer(at: Int(position % capacity)))
        .copyMemory(from: source, byteCount: payload.count)
    }
    let reference = next
    entries[place(reference)] = LogEntry(
      version: version, arrivedAt: now, position: position, length: payload.count)
    let hash = hash(version)
    hashes[place(reference)] = hash
    index.enter(place(reference), UInt64(hash))
    next &+= 1
    written = position + length
    return reference
  }

  /// Whether the message of a reference would be gone after a payload of `length` bytes is appended.
  func wouldEvict(_ reference: UInt64, length: Int) -> Bool {
    guard reference >= first, next &- reference < UInt64(entries.count) else { return true }
    let end: UInt64 = nextPosition(length: UInt64(length)) + UInt64(length)
    return end - entry(reference).position > UInt64(bytes.count)
  }

  /// Where the next payload begins. A payload does not wrap: room that is left at the end is skipped.
  private func nextPosition(length: UInt64) -> UInt64 {
    let rest: UInt64 = UInt64(bytes.count) - written % UInt64(bytes.count)
    return length > rest ? written + rest : written
  }

  /// The message of a reference; nil when it made room for another.
  func message(_ reference: UInt64) -> LogEntry? {
    guard reference >= first, reference < next else { return nil }
    return entry(reference)
  }

  /// The payload of a message that is there; valid until the next one is entered.
  func payload(of entry: LogEntry) -> UnsafeRawBufferPointer {
    let start = bytes.pointer(at: Int(entry.position % UInt64(bytes.count)))
    return UnsafeRawBufferPointer(start: start, count: entry.length)
  }

  /// Whether a message is there, and with which bytes.
  func compare(_ version: PittacusVersion, _ payload: UnsafeRawBufferPointer) -> LogMatch {
    var match = LogMatch.absent
    _ = index.find(UInt64(hash(version))) {
      let entry = entries[$0]
      guard entry.version == version else { return false }
      let isSame = entry.length == payload.count && self.payload(of: entry).elementsEqual(payload)
      if isSame { match = entry.isFormer ? .former : .same }
      if match == .absent { match = .different }
      return match == .same
    }
    return match
  }

  /// Keeps the messages of an originator that is gone from others, and knows them by their bytes alone. Early
  /// messages that arrived from `earlySince` on belong to its successor, and stay.
  mutating func retire(_ id: PittacusID, earlySince: Instant = .never) {
    hasFormer = true
    for place in 0..<entries.count where entries[place].version.id == id {
      if !entries[place].isEarly || entries[place].arrivedAt < earlySince { entries[place].isFormer = true }
      entries[place].isEarly = false
    }
  }

  /// Does so with one message.
  mutating func retire(_ reference: UInt64) {
    hasFormer = true
    entries[place(reference)].isFormer = true
  }

  /// Notes that a message's number was known with other bytes.
  func markEarly(_ reference: UInt64) { entries[place(reference)].isEarly = true }

  /// Notes the run of a message that equals one of an earlier run.
  func mark(_ reference: UInt64, run: UInt16) { entries[place(reference)].runMark = run }

  /// Notes that a message reached a member that stays; false when that was known, or the message is gone.
  func confirm(_ reference: UInt64) -> Bool {
    guard reference >= first, reference < next, !entries[place(reference)].isConfirmed else { return false }
    entries[place(reference)].isConfirmed = true
    return true
  }

  /// The references of messages of an originator that are not confirmed, the oldest first, up to a number of them.
  func unconfirmed(of id: PittacusID, limit: Int) -> [UInt64] {
    var found: [UInt64] = []
    for reference in first..<next where found.count < limit {
      if entry(reference).version.id == id, !entry(reference).isConfirmed { found.append(reference) }
    }
    return found
  }

  /// The reference of a message; nil when it is not there.
  func find(_ version: PittacusVersion) -> UInt64? {
    let hash = UInt64(hash(version))
    guard let place = index.find(hash, { entries[$0].version == version && !entries[$0].isFormer }) else {
      return nil
    }
    let offset = UInt64(place) &- first % UInt64(entries.count)
    return first &+ (Int64(bitPattern: offset) < 0 ? offset &+ UInt64(entries.count) : offset)
  }

  private func place(_ reference: UInt64) -> Int { Int(reference % UInt64(entries.count)) }

  private func entry(_ reference: UInt64) -> LogEntry { entries[place(reference)] }

  private mutating func removeFirst() {
    index.leave(place(first)) { UInt64(hashes[$0]) }
    first &+= 1
  }

  /// The lower half suffices: an index has far fewer slots.
  private func hash(_ version: PittacusVersion) -> UInt32 {
    var hash = SipHash(key: key)
    hash.add(version.id.bytes)
    hash.add(UInt64(version.number))
    return UInt32(truncatingIfNeeded: hash.finish())
  }
}
