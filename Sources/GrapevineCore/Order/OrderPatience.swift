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
//   is still heard after the neighbours have said that they cannot fill the hole.

/// Decides which held messages go on without their dependencies.
struct OrderPatience {
  /// The evidence that another sender has gone on without a missing message.
  private struct Sign {
    /// Since when all reviews have found the message denied; see `endWaits`.
    let deniedAt: Instant
    /// When a review first found that the other sender was heard after that.
    var heardAt: Instant = .never
  }

  /// Whether the wait for a known message has no timeout here.
  let followsRecovery: Bool
  private let timeout: Nanoseconds
  private let gap: Nanoseconds
  private var reviewAt = Instant()
  /// By missing message.
  private var signs: [MessageID: Sign] = [:]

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
    reviewAt = now + max(1, gap / 5)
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
      var end: Instant =
        !isKnown ? waiting.heldAt + timeout : isAlone ? waiting.heldAt + KeptMessages.lifetime : .never
      if isDenied(waiting.awaited) {
        let missing = MessageID(origin: MemberID(waiting.awaitedOrigin), sequence: waiting.awaited.sequence)
        var sign: Sign = signs[missing] ?? before[missing] ?? Sign(deniedAt: now)
        if let follower = followed[waiting.origin], waiting.sequence <= follower.through,
          follower.heardAt >= max(sign.deniedAt, waiting.heldAt + gap)
        {
          // The end of a partition looks the same, until the neighbours have offered the message.
          sign.heardAt = min(sign.heardAt, now)
          end = min(end, sign.heardAt + gap)
        }
        signs[missing] = sign
      }
      if now >= end { held.force(place) }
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
