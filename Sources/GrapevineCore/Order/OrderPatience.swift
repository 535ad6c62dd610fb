// How long held messages wait.
//
// Without a budget of kept messages, or with a patience that the program has set, every wait has that timeout. Otherwise a held
// message waits until the missing message arrives, or `LossRule` declares it lost. In three cases it is delivered before that, and
// the missing message is still delivered if it arrives later:
//
// - No neighbour has announced the missing message. Order waits as long as recovery would.
// - This node has no neighbour to ask. Order waits as long as others keep messages.
// - Another sender has gone on without the missing message, and its own messages wait for those behind the hole. Members with a
//   timeout do that, and so do a new run and a member without the topic of a large message. The sign of this case is that the sender
//   is heard while the hole stays.

/// Decides which held messages go on without their dependencies.
struct OrderPatience {
  /// Whether the wait for a known message has no timeout here.
  let followsRecovery: Bool
  private let timeout: Nanoseconds
  private let gap: Nanoseconds
  private var reviewAt = Instant()
  /// By origin, since when all reviews have found that sign.
  private var passedAt: [UInt64: Instant] = [:]

  init(_ configuration: Configuration) {
    let rule = LossRule(configuration)
    followsRecovery = configuration.keptBytes != nil && !configuration.order.isPatienceSet
    (timeout, gap) = (
      followsRecovery ? rule.longWait : configuration.order.patience.asNanoseconds, rule.shortWait
    )
  }

  /// Returns when `endWaits` is due, from the arrival of the oldest held message.
  func deadline(heldAt: Instant) -> Instant {
    followsRecovery ? max(heldAt + gap, reviewAt) : heldAt + timeout
  }

  /// Moves the messages whose wait is over to the ready queue, which must be empty.
  ///
  /// - Parameters:
  ///   - heardAt: Returns when a sender's last message arrived, or the last frame of its link.
  ///   - stalledSince: Returns since when nobody supplies a message whose sender is gone; otherwise `never`.
  mutating func endWaits(
    in held: inout HoldBack, _ streams: borrowing StreamTable, isAlone: Bool, now: Instant,
    heardAt: (UInt64) -> Instant, stalledSince: (MessageName) -> Instant
  ) {
    guard let oldest = held.oldest else { return }
    guard followsRecovery else { return held.force(oldest) }
    let before: [UInt64: Instant] = held[oldest].heldAt < reviewAt ? passedAt : [:]
    passedAt = [:]
    // Chosen here: a review reads all held messages, and is late by a small part of the shortest wait.
    reviewAt = now + max(1, gap / 5)
    var (all, first): ([Int], [Int]) = ([], [])
    // By origin, the other senders that wait for its held messages.
    var followers: [UInt64: Set<UInt64>] = [:]
    var next: Int? = oldest
    while let place = next {
      let waiting: HeldMessage = held[place]
      next = held.newer(than: place)
      all.append(place)
      if held.place(of: waiting.awaited) == nil {
        first.append(place)
      } else if waiting.awaitedOrigin != waiting.origin {
        followers[waiting.awaitedOrigin, default: []].insert(waiting.origin)
      }
    }
    /// Whether a sender that waits for an origin, also through others, was heard since a time.
    func isHeard(behind origin: UInt64, since time: Instant) -> Bool {
      var (seen, open): (Set<UInt64>, [UInt64]) = ([origin], time <= now ? [origin] : [])
      while let last = open.popLast() {
        for sender in followers[last] ?? [] where seen.insert(sender).inserted {
          if heardAt(sender) >= time { return true }
          open.append(sender)
        }
      }
      return false
    }
    // Only forged messages wait for each other.
    for place in first.isEmpty ? all : first {
      let waiting: HeldMessage = held[place]
      let isKnown: Bool = !first.isEmpty && OrderKeeper.isKnown(waiting.awaited, streams)
      var end: Instant =
        !isKnown ? waiting.heldAt + timeout : isAlone ? waiting.heldAt + KeptMessages.lifetime : .never
      if followers[waiting.origin] != nil,
        isHeard(behind: waiting.origin, since: max(waiting.heldAt, stalledSince(waiting.awaited)) + gap)
      {
        // The end of a cut looks the same, until the neighbours have offered the message.
        let since: Instant = before[waiting.origin] ?? now
        (passedAt[waiting.origin], end) = (since, min(end, since + gap))
      }
      if now >= end { held.force(place) }
    }
  }
}
