// A message's time of sending, and whether it was sent before this member joined.

/// Properties of a delivered message.
public struct DeliveryTraits: OptionSet, Sendable, BitwiseCopyable {
  /// The bits.
  public let rawValue: UInt8

  /// Creates a set out of its bits.
  public init(rawValue: UInt8) { self.rawValue = rawValue }

  /// The payload begins with a tag.
  public static let tagged = DeliveryTraits(rawValue: 1)
  /// The payload lies outside of the buffer.
  public static let large = DeliveryTraits(rawValue: 2)
  /// It was sent before this member first joined, or in another cluster before the two became one.
  public static let history = DeliveryTraits(rawValue: 4)
  /// The application may have received it in an earlier run, which was killed before it could record that.
  public static let repeated = DeliveryTraits(rawValue: 8)
}

/// When a message was sent, and the traits that follow from that.
package struct Arrival: Equatable, Sendable, BitwiseCopyable {
  /// When it was sent, computed from the ages that the forwarding members reported.
  package var sentAt = CoarseTime()
  /// `history` and `repeated`, where they apply.
  package var traits: DeliveryTraits = []

  package init(sentAt: CoarseTime = CoarseTime(), traits: DeliveryTraits = []) {
    (self.sentAt, self.traits) = (sentAt, traits)
  }
}

/// The times in this member's past by which old messages are recognised.
struct MemberPast {
  /// When this run became a member; `never` before.
  var joinedAt = Instant.never
  /// When this run was created, and how long before that the member had first joined; 0 for a new one.
  var recalledAt = Instant()
  var memberFor: Nanoseconds = 0
  /// How long before `recalledAt` a killed run last recorded its deliveries; nil when no run was killed.
  var killedFor: Nanoseconds?

  /// When its cluster last became one with another, at the earliest; `never` when it has not.
  var metAt: Instant = .never

  /// Whether the member had joined before it did so last: in an earlier run, or earlier in this one.
  var isReturning = false

  /// How much too short a reported age may be: two units for each member that held the message. Chosen here:
  /// two members.
  private static var slack: Nanoseconds { 4 << CoarseTime.shift }

  /// A killed run may have received the messages that were sent within this time after its last record. Chosen here:
  /// messages wait for readers up to four seconds.
  private static var unnoted: Nanoseconds { 5_000_000_000 }

  /// Returns how long ago a killed run last recorded its deliveries.
  func killedFor(now: Instant) -> Nanoseconds? { killedFor.map { $0 &+ now.since(recalledAt) } }

  /// Returns the traits of a message that is at least `age` old.
  func traits(age: Nanoseconds, now: Instant) -> DeliveryTraits {
    var traits: DeliveryTraits = []
    let memberFor =
      memberFor > 0 ? memberFor + now.since(recalledAt) : joinedAt == .never ? 0 : now.since(joinedAt)
    if age > memberFor { traits.insert(.history) }
    if mayBeRepeated(age: age, now: now) { traits.insert(.repeated) }
    return traits
  }

  /// An age omits the time on links and in sockets. So a message from a log may seem to be sent after this run began.
  private func mayBeRepeated(age: Nanoseconds, now: Instant) -> Bool {
    guard let killedFor: Nanoseconds = killedFor(now: now) else { return false }
    return age + Self.slack + Self.unnoted >= killedFor && (age > 0 || now.since(recalledAt) <= Self.slack)
  }
}
