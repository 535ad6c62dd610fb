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
  /// The application may have received it in an earlier run, which ended before it recorded that.
  public static let repeated = DeliveryTraits(rawValue: 8)
}

/// When a message was sent, and its marks.
package struct Arrival: Equatable, Sendable, BitwiseCopyable {
  /// When it was sent, computed from the ages that the forwarding members reported.
  package var sentAt = CoarseTime()
  /// `history` and `repeated`, where they apply.
  package var traits: DeliveryTraits = []

  package init(sentAt: CoarseTime = CoarseTime(), traits: DeliveryTraits = []) {
    (self.sentAt, self.traits) = (sentAt, traits)
  }
}
