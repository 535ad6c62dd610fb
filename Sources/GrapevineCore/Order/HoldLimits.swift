// The size of the hold-back buffer.
//
// One lost datagram holds back up to a window of later messages. So the buffer grows beyond the limits that the program has
// not set, and shrinks after the flood. Causal messages have no such bound: their sender continues while the message of another
// one is repaired. A buffer that cannot grow any more defers them, and their sender waits.
//
// A member that catches up receives new messages while it fetches old ones. Where members keep messages beyond their logs, it defers
// the new ones for as long as the old ones are on offer, and gives up no order.

/// The capacity of a hold-back buffer.
struct HoldSize: Equatable {
  var messages: Int
  var bytes: Int

  /// Doubles each capacity until the content fits, up to `most`.
  func doubled(toFit content: HoldSize, upTo most: HoldSize) -> HoldSize {
    var size: HoldSize = self
    while size.messages < min(content.messages, most.messages) {
      size.messages = min(2 * size.messages, most.messages)
    }
    while size.bytes < min(content.bytes, most.bytes) { size.bytes = min(2 * size.bytes, most.bytes) }
    return size
  }
}

/// Decides when the hold-back buffer grows and shrinks, and when senders wait for it.
struct HoldLimits {
  /// The size at the start.
  let least: HoldSize
  private let most: HoldSize
  /// The bytes of long messages, which are held apart: those that always have room, and the most.
  private let leastLong: Int
  private let mostLong: Int
  private let isMessageLimitSet: Bool
  private let isByteLimitSet: Bool
  /// How long a full buffer defers messages. Chosen here: a fifth of `stallLimit`, so that neighbours still keep them.
  private let deferral: Nanoseconds
  /// Whether messages are deferred until the missing ones have arrived: neighbours keep them, and the program has set no limit.
  let defersForRepairs: Bool
  /// The memory that growth may use at present.
  var room: Int = .max
  /// When to check whether a smaller buffer suffices; `never` while it has not grown.
  private(set) var shrinkAt: Instant = .never

  /// Chosen here: several repairs on a long path, so that a flood seldom grows the buffer twice.
  private static var shrinkDelay: Nanoseconds { 5_000_000_000 }

  /// Chosen here: eight windows of messages and four logs of bytes, which a sender needs several round trips for.
  init(_ configuration: Configuration) {
    let rules: OrderRules = configuration.order
    (isMessageLimitSet, isByteLimitSet) = (rules.isMessageLimitSet, rules.isByteLimitSet)
    let (messages, bytes): (Int, Int) = (
      isMessageLimitSet ? 0 : 8 * configuration.sequenceWindow,
      isByteLimitSet ? 0 : 4 * min(configuration.logBytes, 1 << 28)
    )
    least = HoldSize(messages: rules.holdBackMessages, bytes: rules.holdBackBytes)
    most = HoldSize(messages: max(least.messages, messages), bytes: max(least.bytes, bytes))
    leastLong = configuration.partialBytes
    mostLong = leastLong > 0 ? max(leastLong, bytes) : 0
    defersForRepairs = configuration.keptBytes != nil && !isMessageLimitSet && !isByteLimitSet
    deferral = configuration.stallLimit.asNanoseconds / 5
  }

  /// The bytes that held messages use at most. Two buffers exist while messages move from one to the other.
  var bound: Int { (most == least ? 1 : 2) * HoldBack.bytes(most) + mostLong }

  /// Returns the memory that a buffer and its long messages use beyond their size at the start.
  func growth(_ size: HoldSize, longBytes: Int) -> Int {
    (size == least ? 0 : HoldBack.bytes(size) - HoldBack.bytes(least)) + max(0, longBytes - leastLong)
  }

  /// Whether there is room for so many bytes of long messages beside a buffer.
  func allows(longBytes: Int, beside size: HoldSize) -> Bool {
    longBytes <= leastLong || longBytes <= mostLong && growth(size, longBytes: longBytes) <= room
  }

  /// Whether some content fits into sixteenths of what a buffer can grow to.
  ///
  /// - Parameter longBytes: Those of long messages; nil when they do not change.
  func fits(_ content: HoldSize, longBytes: Int?, sixteenths: Int, _ size: HoldSize) -> Bool {
    let scaled = HoldSize(
      messages: content.messages * 16 / sixteenths, bytes: content.bytes * 16 / sixteenths)
    guard scaled.messages <= most.messages, scaled.bytes <= most.bytes else { return false }
    let larger: HoldSize = size.doubled(toFit: scaled, upTo: most)
    return (larger == size || growth(larger, longBytes: 0) <= room)
      && longBytes.map { allows(longBytes: $0 * 16 / sixteenths, beside: size) } != false
  }

  /// Returns a larger size that holds the content; nil when the limits or the memory allow none.
  mutating func grow(_ size: HoldSize, toFit content: HoldSize, longBytes: Int, now: Instant) -> HoldSize? {
    guard content.messages <= most.messages, content.bytes <= most.bytes else { return nil }
    let larger: HoldSize = size.doubled(toFit: content, upTo: most)
    guard growth(larger, longBytes: longBytes) <= room else { return nil }
    shrinkAt = now + Self.shrinkDelay
    return larger
  }

  /// Returns the smallest size that holds the content, and schedules the next check.
  mutating func shrink(toFit content: HoldSize, now: Instant) -> HoldSize {
    let size: HoldSize = least.doubled(toFit: content, upTo: most)
    shrinkAt = size == least ? .never : now + Self.shrinkDelay
    return size
  }

  /// Whether a message without room is deferred. Otherwise the one held since `heldAt` is released for it.
  ///
  /// - Parameters:
  ///   - content: What the buffer would hold with the message.
  ///   - isLong: Whether only its long body has no room.
  func defers(_ content: HoldSize, isLong: Bool, heldAt: Instant, now: Instant) -> Bool {
    let exceedsSetLimit: Bool =
      isMessageLimitSet && content.messages > most.messages
      || isByteLimitSet && (isLong || content.bytes > most.bytes)
    return !exceedsSetLimit && now < heldAt + deferral
  }
}
