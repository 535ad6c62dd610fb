// How long digests and acknowledgements wait for each other.
//
// A lone message is announced to all neighbours after the digest delay, so that its loss is found soon. Where messages
// keep arriving and none gets lost, the next one shows a loss as well as a digest does. Then about ten of them share a
// digest, and several share an acknowledgement: otherwise these would be most of all datagrams. While such traffic is light, the node is
// *calm*: digests wait longer still, and a lost frame asks for a digest.
//
// Messages that take one hop arrive on different links, so the next message shows no hole. It carries a digest instead.

/// The rhythm of messages, and whether any were lost of late.
struct DigestPace: BitwiseCopyable {
  /// The usual delay.
  let usual: Nanoseconds
  private(set) var lastMessage = Instant()
  /// The longest of the last few pauses between messages; it is halved with each message.
  private var pause: Nanoseconds = DigestPace.longest
  private var missedAt: Instant?
  /// When a message last arrived by the tree although it had been requested.
  private var lateAt: Instant?
  /// Until when a hole in the frames of some link explains a missing message.
  private var holeUntil = Instant()
  /// Until when a flood counts as lasting. Its senders wait for digests.
  private(set) var floodUntil = Instant()
  /// Until when the traffic counts as heavy. Senders may then need digests for room in their windows.
  private var heavyUntil = Instant()
  /// Until when the tree counts as being used.
  private var treeUntil = Instant()

  /// Messages that share a digest, and the longest time that one waits for them. Chosen here.
  private static var messages: UInt64 { 10 }
  static var longest: Nanoseconds { 1_000_000_000 }
  /// The usual delays that a calm node's digest waits. Chosen here: a broken link of the tree is still replaced within half a second.
  private static var calmDelays: UInt64 { 6 }
  /// The longest pause between messages that counts as a rhythm. Chosen here: the end of a series is announced within half a
  /// second.
  private static var rhythm: Nanoseconds { 200_000_000 }
  /// The time after a loss in which each message is announced soon. Chosen here.
  static var caution: Nanoseconds { 10_000_000_000 }

  /// The pause in a flood after which its senders count as waiting. Chosen here: longer than most pauses of a busy member.
  private static var floodPause: Nanoseconds { 2_000_000 }

  /// The time for which a flood counts after its last portion. Chosen here: longer than a busy member waits for a processor,
  /// and short beside `leaveTimeout`, since confirmations may be withheld for so long.
  private static var floodTime: Nanoseconds { 250_000_000 }

  /// How much sooner a digest is sent then. Chosen here. Rumours have their time, since they arrive on their own.
  private let haste: UInt64

  init(usual: Nanoseconds, mayHasten: Bool) {
    self.usual = usual
    haste = mayHasten ? 4 : 1
  }

  /// Records that a message was received or sent. Those of one step count as one.
  @inline(__always)
  mutating func didTake(isOneHop: Bool = false, now: Instant) {
    if !isOneHop { treeUntil = now + Self.longest }
    guard now != lastMessage else { return }
    pause = max(min(now.since(lastMessage), Self.longest), pause / 2)
    lastMessage = now
  }

  /// Records a hole in the frames of a link, in either direction.
  mutating func didSeeHole(now: Instant) { holeUntil = now + Self.longest }

  /// Whether a link has lost a frame of late.
  func hasHole(now: Instant) -> Bool { now < holeUntil }

  /// Records that a message was missing, here or at a neighbour. It only counts as lost where frames get lost, or it is not late.
  mutating func didMiss(losesFrames: Bool, now: Instant) {
    if losesFrames || !isLate(now: now) { missedAt = now }
  }

  /// Records the time in which a portion of the log has filled. A flood fills it faster than the digest delay confirms it.
  mutating func didFillPortion(in time: Nanoseconds, now: Instant) {
    if time < 2 * usual { floodUntil = now + Self.floodTime }
    if time < Self.longest { heavyUntil = now + Self.longest }
  }

  /// Whether messages have filled a portion of the log within a second.
  func isHeavy(now: Instant) -> Bool { now < heavyUntil }

  /// Whether there were messages of late, and too few to fill a window.
  func isLight(now: Instant) -> Bool { !isHeavy(now: now) && now.since(lastMessage) <= Self.longest }

  /// Whether digests are slowed. Rumours leave some members to the digests, so they never are.
  func isCalm(now: Instant) -> Bool { haste > 1 && isLight(now: now) && isSteady(now: now) }

  /// Whether the node is calm, and all messages take one hop. Digests then ride on other frames.
  @inline(__always)
  func isRiding(now: Instant) -> Bool { now > treeUntil && isCalm(now: now) }

  /// Whether all messages take one hop, and none was lost of late. Only their senders then need a prompt digest.
  @inline(__always)
  func isAllOneHop(now: Instant) -> Bool { now > treeUntil && !isHeavy(now: now) && !isLossy(now: now) }

  /// Whether a flood lasts, or has just ended.
  func isFlooded(now: Instant) -> Bool { now < floodUntil }

  /// Records that a requested message arrived by the tree: members may delay messages for a limit of theirs.
  mutating func didComeLate(now: Instant) { (missedAt, lateAt) = (nil, now) }

  /// Whether messages are late, and none gets lost.
  ///
  /// A calm node learns of a loss from its hole. Without a hole, a member has paused, or later messages have taken a new branch of the tree.
  private func isLate(now: Instant) -> Bool {
    if isCalm(now: now), !hasHole(now: now) { return true }
    return !isLossy(now: now) && lateAt.map { now.since($0) <= Self.caution } ?? false
  }

  /// Whether messages keep arriving and none gets lost.
  func isSteady(now: Instant) -> Bool {
    pause <= Self.rhythm && now.since(lastMessage) <= Self.longest
      && !isLossy(now: now)
  }

  /// Whether a message was missing of late.
  func isLossy(now: Instant) -> Bool { missedAt.map { now.since($0) <= Self.caution } ?? false }

  /// How long a digest waits for another message, and for all that follow.
  func delays(now: Instant) -> (next: Nanoseconds, all: Nanoseconds) {
    let (next, all) = usualDelays(now: now)
    guard !isFlooded(now: now) else { return (min(next, Self.floodPause), all) }
    return (next, isCalm(now: now) ? max(all, min(Self.longest, Self.calmDelays * usual)) : all)
  }

  /// The pause after which a calm series counts as ended. No later frame shows the loss of its last push, so a digest must, as a tail
  /// loss probe does (RFC 8985 §7). It is `max` unless digests wait longer than their rhythm asks. After one hop, the other receivers announce the message.
  func tailDelay(now: Instant) -> Nanoseconds {
    guard now <= treeUntil, isCalm(now: now), case let all = usualDelays(now: now).all,
      all < Self.calmDelays * usual
    else {
      return .max
    }
    return all / 2
  }

  @inline(__always)
  private func usualDelays(now: Instant) -> (next: Nanoseconds, all: Nanoseconds) {
    guard isSteady(now: now) else {
      let delay = isLossy(now: now) ? usual / haste : usual
      return (delay, delay)
    }
    return (usual + 2 * pause, max(usual, min(Self.longest, Self.messages * pause)))
  }

  /// How long an acknowledgement waits. Chosen here: half as long as a digest that is not slowed, or that may ride.
  func acknowledgeDelay(now: Instant) -> Nanoseconds {
    max(usual, (isRiding(now: now) ? delays(now: now) : usualDelays(now: now)).all / 2)
  }

  /// The longest of these delays, which senders wait for.
  static var longestAcknowledgeDelay: Nanoseconds { longest / 2 }
}

// The timeouts of requests.
extension DigestPace {
  /// How long a neighbour has to answer a request, before another is asked.
  func answerTime(_ slot: Int, _ links: borrowing Links, now: Instant) -> Nanoseconds {
    // A round trip that was measured across a pause can take minutes. The limit is chosen here: twice a link's default timeout.
    let longest: Nanoseconds = 10 * Path.longestWait
    return quickAnswerTime(SlotSet(slot), links, now: now).map { min($0, longest) }
      ?? max(
        links.configuration.repairTimeout.asNanoseconds,
        min(longest, max(links[slot].probeTime, links[slot].path.answerTime)))
  }

  /// Returns the time that the slowest of some neighbours needs, where messages get lost and all round trips are known.
  /// Then the answer is more likely lost than late.
  func quickAnswerTime(_ slots: SlotSet, _ links: borrowing Links, now: Instant) -> Nanoseconds? {
    guard isLossy(now: now), links.configuration.repairTimeout.asNanoseconds > RoundTrip.leastTimeout
    else { return nil }
    var longest = RoundTrip.leastTimeout
    for slot in slots {
      guard links[slot].path.roundTrip.isMeasured else { return nil }
      longest = max(longest, links[slot].path.answerTime)
    }
    return longest
  }
}
