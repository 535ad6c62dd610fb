// The last ordered message of each topic that a sender uses.

/// The last ordered message of a topic.
struct TopicTail: BitwiseCopyable {
  /// The topic's hash.
  var hash: UInt64 = 0
  /// Its sequence number; 0 when the slot is free.
  var sequence: UInt64 = 0
  var isCausal = false

  init() {}
}

/// The last ordered messages of many topics, in a set-associative cache. A new topic evicts the one in its
/// row with the oldest last message.
struct TopicTails: ~Copyable {
  private static let rows = 256
  private static let width = 4
  private let tails = FixedTable<TopicTail>(count: TopicTails.rows * TopicTails.width)
  /// Whether a topic was evicted whose last message was FIFO, or causal.
  private var hasForgottenFIFO = false
  private var hasForgottenCausal = false
  /// The last causal message of any topic; 0 before the first.
  private(set) var lastCausal: UInt64 = 0
  /// The barrier of `OwnRuns`, which the first message of each topic follows; 0 for none.
  private var opening: UInt64 = 0

  static let bytes = rows * width * MemoryLayout<TopicTail>.stride

  private static func row(_ hash: UInt64) -> Range<Int> {
    let first = Int(truncatingIfNeeded: hash % UInt64(rows)) * width
    return first..<first + width
  }

  /// Returns the predecessor field of the next message, of number `sequence`; see `OrderedMessage`.
  ///
  /// A FIFO message follows the last ordered one of its topic. A causal one also follows the last causal one
  /// of any topic, which follows all earlier causal ones. The wire has room for one predecessor. When neither
  /// of the two implies the other, or the topic was evicted, the message follows everything.
  func predecessor(of sequence: UInt64, hash: UInt64, order: MessageOrder) -> UInt64 {
    let found = Self.row(hash).first { tails[$0].sequence != 0 && tails[$0].hash == hash }
    let tail = found.map { tails[$0] } ?? TopicTail()
    if order == .causal {
      if tail.sequence == 0 && hasForgottenFIFO { return OrderedMessage.Predecessor.everything }
      if tail.sequence != 0, !tail.isCausal, lastCausal != 0 { return OrderedMessage.Predecessor.everything }
      return distance(from: max(tail.sequence, lastCausal), to: sequence)
    }
    let isUnknown = tail.sequence == 0 && (hasForgottenFIFO || hasForgottenCausal)
    return isUnknown ? OrderedMessage.Predecessor.everything : distance(from: tail.sequence, to: sequence)
  }

  /// Returns the predecessor field of a barrier: a causal message without a topic, which is never delivered.
  func barrierPredecessor(of sequence: UInt64) -> UInt64 { distance(from: lastCausal, to: sequence) }

  private func distance(from earlier: UInt64, to sequence: UInt64) -> UInt64 {
    let last: UInt64 = max(earlier, opening)
    return last == 0 ? OrderedMessage.Predecessor.none : sequence &- last &+ 1
  }

  mutating func begin(after barrier: UInt64) { opening = barrier }

  /// Records a sent message.
  mutating func note(_ sequence: UInt64, hash: UInt64, order: MessageOrder) {
    if order == .causal { lastCausal = sequence }
    let row = Self.row(hash)
    var chosen = row.lowerBound
    for place in row {
      if tails[place].sequence != 0, tails[place].hash == hash {
        chosen = place
        break
      }
      if tails[place].sequence < tails[chosen].sequence { chosen = place }
    }
    if tails[chosen].sequence != 0, tails[chosen].hash != hash {
      if tails[chosen].isCausal { hasForgottenCausal = true } else { hasForgottenFIFO = true }
    }
    tails[chosen].hash = hash
    tails[chosen].sequence = sequence
    tails[chosen].isCausal = order == .causal
  }

  /// Records a sent barrier.
  mutating func noteBarrier(_ sequence: UInt64) { lastCausal = sequence }
}
