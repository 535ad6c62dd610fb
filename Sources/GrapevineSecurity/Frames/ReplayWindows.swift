// Replay protection: records which frames were received from which senders.

import GrapevineCore

/// The windows' verdict on a frame.
enum ReplayVerdict: Equatable {
  case fresh
  case replayed
  case tooOld
}

/// A sender in the table, or an empty entry.
struct ReplaySender: BitwiseCopyable {
  /// 0 in an empty entry.
  var sender: UInt64 = 0
  /// The greatest counter received; in an empty entry the index of the next empty one, plus 1.
  var newest: UInt32 = 0
  /// A bit for each slot of the keyring: whether a frame of the sender was received under its key.
  var keys: UInt8 = 0

  init() {}
}

/// A sliding window of counters for each sender (RFC 6479), without clocks.
///
/// Only authentic frames are recorded, so strangers without a key change nothing here. A sender is removed
/// when all keys it used are retired: its frames no longer open then, and cannot be replayed. When the table
/// is full, further senders are refused. Each is a run of a key holder, and retiring a key makes room.
struct ReplayWindows: ~Copyable {
  /// How far a frame's counter may be behind the newest of its sender.
  static let width: UInt32 = 960
  /// Words of 64 counters per sender: one more than the width needs, because the newest word is partly ahead.
  private static let words = 16

  private let senders: FixedTable<ReplaySender>
  private let seen: FixedTable<UInt64>
  private let index: PlaceIndex
  private let seed: UInt64
  /// The number of entries that were ever used, and the index of the first empty one among them, plus 1.
  private var used = 0
  private var empty: UInt32 = 0
  /// How many senders are in the table.
  private(set) var count = 0

  /// Creates windows for up to `capacity` senders; memory becomes resident as senders are added.
  init(capacity: Int, seed: UInt64) {
    let capacity = min(max(1, capacity), 1 << 24)
    senders = FixedTable(count: capacity)
    seen = FixedTable(count: capacity * Self.words)
    index = PlaceIndex(capacity: capacity)
    self.seed = seed
  }

  /// Returns the size in bytes of a full table for `capacity` senders.
  static func bytes(capacity: Int) -> Int {
    let capacity = min(max(1, capacity), 1 << 24)
    return capacity * (MemoryLayout<ReplaySender>.stride + words * 8) + PlaceIndex.bytes(capacity: capacity)
  }

  /// Returns a hash that outsiders cannot predict, so that lookups of foreign senders stay short.
  @inline(__always)
  private func hash(_ sender: UInt64) -> UInt64 {
    let product = (sender ^ seed).multipliedFullWidth(by: 0x9e37_79b9_7f4a_7c15)
    return product.high ^ product.low
  }

  /// Returns the index of a sender; nil when it is unknown.
  @inline(__always)
  func place(of sender: MemberID) -> Int? {
    index.find(hash(sender.value)) { senders[$0].sender == sender.value }
  }

  /// Returns whether a counter of the sender at an index is fresh. Changes nothing.
  @inline(__always)
  func judge(_ counter: UInt32, at place: Int) -> ReplayVerdict {
    let newest = senders[place].newest
    if counter > newest { return .fresh }
    if newest - counter >= Self.width { return .tooOld }
    return seen[word(counter, place)] & bit(counter) == 0 ? .fresh : .replayed
  }

  /// Adds a sender with its first frame.
  ///
  /// - Returns: Whether there was room.
  mutating func enter(_ sender: MemberID, counter: UInt32, keySlot: Int) -> Bool {
    let place: Int
    if empty != 0 {
      place = Int(empty) - 1
      empty = senders[place].newest
    } else {
      guard used < senders.count else { return false }
      place = used
      used += 1
    }
    seen.clear(place * Self.words..<(place + 1) * Self.words)
    senders[place].sender = sender.value
    senders[place].newest = counter
    senders[place].keys = keyBit(keySlot)
    seen[word(counter, place)] = bit(counter)
    index.enter(place, hash(sender.value))
    count += 1
    return true
  }

  /// Updates the window of the sender at an index with a fresh counter.
  @inline(__always)
  mutating func record(_ counter: UInt32, keySlot: Int, at place: Int) {
    let newest = senders[place].newest
    if counter > newest {
      // Clear the words between the old and the new counter: they still hold older counters.
      let steps = min(Int(counter >> 6) - Int(newest >> 6), Self.words)
      for step in 0..<steps { seen[word(counter &- UInt32(step) &* 64, place)] = 0 }
      senders[place].newest = counter
    }
    seen[word(counter, place)] |= bit(counter)
    senders[place].keys |= keyBit(keySlot)
  }

  /// Removes all senders whose frames were received only under the retired key of a slot.
  mutating func forget(keySlot: Int) {
    for place in 0..<used where senders[place].sender != 0 {
      senders[place].keys &= ~keyBit(keySlot)
      guard senders[place].keys == 0 else { continue }
      index.leave(place) { hash(senders[$0].sender) }
      senders[place].sender = 0
      senders[place].newest = empty
      empty = UInt32(truncatingIfNeeded: place + 1)
      count -= 1
    }
  }

  @inline(__always)
  private func word(_ counter: UInt32, _ place: Int) -> Int {
    place * Self.words + Int(counter >> 6) % Self.words
  }

  @inline(__always)
  private func bit(_ counter: UInt32) -> UInt64 { 1 << UInt64(counter & 63) }

  @inline(__always)
  private func keyBit(_ slot: Int) -> UInt8 { 1 << UInt8(truncatingIfNeeded: slot) }
}
