// Collects the evidence about held messages, from which `LossRule` decides whether they wait any longer.
//
// A held message normally waits until the missing message arrives or is lost. The hardest evidence to find is that another sender has
// gone on without the missing message, so that its own messages wait for those behind the hole. Members with a timeout do that, and so
// do a new run and a member without the topic of a large message. The sign is that the sender is still heard after the neighbours have
// said that they cannot fill the hole.

/// Reviews the held messages, and releases those whose wait is over.
struct OrderPatience {
  /// The evidence that another sender has gone on without a missing message.
  private struct Sign {
    /// Since when all reviews have found the message denied; see `endWaits`.
    let deniedAt: Instant
    /// When a review first found that the other sender was heard after that.
    var heardAt: Instant = .never
  }

  private let rule: LossRule
  private var reviewAt = Instant()
  /// By missing message.
  private var signs: [MessageID: Sign] = [:]

  init(_ configuration: Configuration) { rule = LossRule(configuration) }

  /// Whether the wait for a known message has no timeout here.
  var followsRecovery: Bool { rule.orderTimeout == nil }

  /// Returns when `endWaits` is due, from the arrival of the oldest held message.
  func deadline(heldAt: Instant) -> Instant {
    followsRecovery
      ? max(heldAt + rule.shortWait, reviewAt) : rule.overtakingTime(OrderEvidence(heldAt: heldAt))
  }

  /// Moves the messages whose wait is over to the ready queue, which must be empty.
  ///
  /// - Parameters:
  ///   - heardAt: Returns when a sender's last message arrived, or the last frame of its link.
  ///   - isDenied: Returns whether a message's sender is gone, and no neighbour has or expects that sender's first missing message.
  mutating func endWaits(
    in held: inout HoldBack, _ streams: borrowing StreamTable, isAlone: Bool, now: Instant,
    heardAt: (UInt64) -> Instant, isDenied: (MessageName) -> Bool
  ) {
    guard let oldest = held.oldest else { return }
    guard followsRecovery else { return held.force(oldest) }
    let before: [MessageID: Sign] = held[oldest].heldAt < reviewAt ? signs : [:]
    signs = [:]
    // Chosen here: a review reads all held messages, and is late by a small part of the shortest wait.
    reviewAt = now + max(1, rule.shortWait / 5)
    var (all, first): ([Int], [Int]) = ([], [])
    // By origin, the last of its messages in `first` that other senders wait for, and when one of them was last heard. The origin's
    // earlier messages must be delivered before that one.
    var followed: [UInt64: (through: UInt64, heardAt: Instant)] = [:]
    var starts: [Int: Int] = [:]
    var next: Int? = oldest
    while let place = next {
      next = held.newer(than: place)
      all.append(place)
      let start: MessageName = held[Self.chainStart(of: place, in: held, known: &starts)].name
      if held.place(of: held[place].awaited) == nil {
        first.append(place)
      } else if start.origin != held[place].origin {
        let (through, heard): (UInt64, Instant) = followed[start.origin] ?? (0, Instant())
        followed[start.origin] = (max(through, start.sequence), max(heard, heardAt(held[place].origin)))
      }
    }
    // Only forged messages wait for each other.
    for place in first.isEmpty ? all : first {
      let waiting: HeldMessage = held[place]
      let isKnown: Bool = !first.isEmpty && OrderKeeper.isKnown(waiting.awaited, streams)
      var evidence = OrderEvidence(heldAt: waiting.heldAt, isAnnounced: isKnown, isLinked: !isAlone)
      if isDenied(waiting.awaited) {
        let missing = MessageID(origin: MemberID(waiting.awaitedOrigin), sequence: waiting.awaited.sequence)
        var sign: Sign = signs[missing] ?? before[missing] ?? Sign(deniedAt: now)
        if let follower = followed[waiting.origin], waiting.sequence <= follower.through,
          follower.heardAt >= max(sign.deniedAt, waiting.heldAt + rule.shortWait)
        {
          sign.heardAt = min(sign.heardAt, now)
          evidence.bypassedAt = sign.heardAt
        }
        signs[missing] = sign
      }
      if now >= rule.overtakingTime(evidence) { held.force(place) }
    }
  }

  /// Returns the held message that a message waits for, directly or through others, and that waits for no held message itself.
  ///
  /// - Parameter known: The results so far, so that each wait is followed once. They also end a circle of forged messages.
  private static func chainStart(of place: Int, in held: borrowing HoldBack, known: inout [Int: Int]) -> Int {
    var (chain, last): ([Int], Int) = ([], place)
    while known[last] == nil {
      known[last] = last
      chain.append(last)
      last = held.place(of: held[last].awaited) ?? last
    }
    let start: Int = known[last] ?? last
    for waiting in chain { known[waiting] = start }
    return start
  }
}
