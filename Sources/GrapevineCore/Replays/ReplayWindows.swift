// Replay protection: records which frames were received from which senders.

/// The windows' verdict on a frame.
package enum ReplayVerdict: Equatable {
  case fresh
  case replayed
  case tooOld
}

/// A sender in the table, or an empty entry.
struct ReplaySender: BitwiseCopyable {
  /// 0 in an empty entry.
  var sender: UInt64 = 0
  /// The run of its node; 0 until a frame has named it.
  var run: UInt64 = 0
  /// The epoch of its last frame.
  var epoch: UInt64 = 0
  /// The greatest counter received; in an empty entry the index of the next empty one, plus 1.
  var newest: UInt32 = 0
  /// A bit for each slot of the keyring: whether a frame of the sender was received under its key.
  var keys: UInt8 = 0

  init() {}
}

/// A sliding window of counters for each sender (RFC 6479), without clocks.
///
/// Only authentic frames are recorded, so strangers without a key change nothing here. A sender is removed
/// when all keys it used are retired: its frames no longer open then, and cannot be replayed.
///
/// A full table evicts the sender that has been silent longest, unless that is a living member. From then on, any unknown sender may
/// be an evicted one, so it enters only with the answer to a `FreshExchange`. Each new sender begins an epoch, and the nonce of the
/// exchange names the epoch. An answer counts if its epoch follows the last frames of all evicted senders. The sender has then sealed
/// the answer after every frame that was ever accepted from it, and only its later counters are fresh.
package struct ReplayWindows: ~Copyable {
  /// How far a frame's counter may be behind the newest of its sender.
  package static var width: UInt32 { 960 }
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
  package private(set) var count: Int = 0
  /// How many senders were evicted.
  package private(set) var evictions: UInt64 = 0
  /// The present epoch, and the latest one in which an evicted sender was heard.
  private var epoch: UInt64 = 1
  private var evictedEpoch: UInt64 = 0

  /// Creates windows for up to `capacity` senders; memory becomes resident as senders are added.
  package init(capacity: Int, seed: UInt64) {
    let capacity = min(max(1, capacity), 1 << 24)
    senders = FixedTable(count: capacity)
    seen = FixedTable(count: capacity * Self.words)
    index = PlaceIndex(capacity: capacity)
    self.seed = seed
  }

  /// Returns the size in bytes of a full table for `capacity` senders.
  package static func bytes(capacity: Int) -> Int {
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
  package func place(of sender: MemberID) -> Int? {
    index.find(hash(sender.value)) { senders[$0].sender == sender.value }
  }

  /// Returns whether a counter of the sender at an index is fresh. Changes nothing.
  @inline(__always)
  package func judge(_ counter: UInt32, at place: Int) -> ReplayVerdict {
    let newest = senders[place].newest
    if counter > newest { return .fresh }
    if newest - counter >= Self.width { return .tooOld }
    return seen[word(counter, place)] & bit(counter) == 0 ? .fresh : .replayed
  }

  /// Whether unknown senders enter only by `admit`.
  package var needsExchange: Bool { evictions > 0 || count == senders.count }

  /// Adds a sender with its first frame.
  ///
  /// - Returns: Its index; nil when it needs an exchange.
  package mutating func enter(_ sender: MemberID, counter: UInt32, keySlot: Int) -> Int? {
    needsExchange ? nil : add(sender, counter: counter, keySlot: keySlot)
  }

  private mutating func add(_ sender: MemberID, counter: UInt32, keySlot: Int) -> Int {
    let place: Int
    if empty != 0 {
      place = Int(empty) - 1
      empty = senders[place].newest
    } else {
      place = used
      used += 1
    }
    seen.clear(place * Self.words..<(place + 1) * Self.words)
    senders[place].sender = sender.value
    senders[place].newest = counter
    senders[place].keys = keyBit(keySlot)
    seen[word(counter, place)] = bit(counter)
    index.enter(place, hash(sender.value))
    senders[place].epoch = epoch
    (count, epoch) = (count + 1, epoch + 1)
    return place
  }

  /// Updates the window of the sender at an index with a fresh counter.
  @inline(__always)
  package mutating func record(_ counter: UInt32, keySlot: Int, at place: Int) {
    let newest = senders[place].newest
    if counter > newest {
      // Clear the words between the old and the new counter: they still hold older counters.
      let steps = min(Int(counter >> 6) - Int(newest >> 6), Self.words)
      for step in 0..<steps { seen[word(counter &- UInt32(step) &* 64, place)] = 0 }
      senders[place].newest = counter
    }
    seen[word(counter, place)] |= bit(counter)
    senders[place].keys |= keyBit(keySlot)
    senders[place].epoch = epoch
  }

  /// Learns the run of the sender at an index from the payload of a frame.
  @inline(__always)
  package func identify(_ place: Int, by payload: UnsafeRawBufferPointer) {
    if senders[place].run == 0 { senders[place].run = FreshExchange.run(in: payload) ?? 0 }
  }

  /// Removes all senders whose frames were received only under the retired key of a slot.
  package mutating func forget(keySlot: Int) {
    for place in 0..<used where senders[place].sender != 0 {
      senders[place].keys &= ~keyBit(keySlot)
      if senders[place].keys == 0 { remove(place) }
    }
  }

  private mutating func remove(_ place: Int) {
    index.leave(place) { hash(senders[$0].sender) }
    senders[place] = ReplaySender()
    senders[place].newest = empty
    empty = UInt32(truncatingIfNeeded: place + 1)
    count -= 1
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

// Making room.
extension ReplayWindows {
  /// The nonce for an exchange that begins now. Outsiders cannot seal an answer, so it only has to differ from all earlier nonces.
  var nonce: UInt64 { seed &+ epoch }

  /// Whether a nonce is of this table.
  func isOwn(_ nonce: UInt64) -> Bool { (1...epoch).contains(nonce &- seed) }

  /// Whether a nonce is of this table, and later than the last frames of all evicted senders.
  func isFresh(_ nonce: UInt64) -> Bool { isOwn(nonce) && nonce &- seed > evictedEpoch }

  /// Whether a run has a window.
  package func knows(_ run: MemberID) -> Bool { (0..<used).contains { senders[$0].run == run.value } }

  /// Adds a sender with its answer to a fresh nonce. Its earlier frames count as received.
  ///
  /// - Returns: False when the table is full of living members.
  package mutating func admit(
    _ sender: MemberID, run: MemberID, counter: UInt32, keySlot: Int, isLiving: (MemberID) -> Bool
  ) -> Bool {
    // A run seals as one sender at a time, so its former windows may be evicted.
    for place in 0..<used where senders[place].run == run.value { senders[place].run = 0 }
    if count == senders.count {
      guard let place = longestSilent(isLiving: isLiving) else { return false }
      (evictions, evictedEpoch) = (evictions + 1, max(evictedEpoch, senders[place].epoch))
      remove(place)
    }
    let place: Int = add(sender, counter: counter, keySlot: keySlot)
    senders[place].run = run.value
    for offset in 0..<Self.words { seen[place * Self.words + offset] = .max }
    seen[word(counter, place)] = bit(counter) | (bit(counter) - 1)
    return true
  }

  private func longestSilent(isLiving: (MemberID) -> Bool) -> Int? {
    var (found, oldest): (Int?, UInt64) = (nil, .max)
    for place in 0..<used where senders[place].epoch < oldest {
      guard senders[place].run == 0 || !isLiving(MemberID(senders[place].run)) else { continue }
      (found, oldest) = (place, senders[place].epoch)
    }
    return found
  }
}
