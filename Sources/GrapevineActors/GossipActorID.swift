// The address of a distributed actor.

public import Grapevine

/// The address of an actor: one run of a member, and a number there. It never names another actor, even after a restart.
public struct GossipActorID: Hashable, Sendable, Codable, CustomStringConvertible {
  /// The run of the member on which the actor lives; `Members.member(_:)` returns that member.
  public let run: MemberID
  let number: UInt64

  init(run: MemberID, number: UInt64) { (self.run, self.number) = (run, number) }

  /// Decodes an array of the run and the number.
  public init(from decoder: any Decoder) throws {
    var container = try decoder.unkeyedContainer()
    run = MemberID(try container.decode(UInt64.self))
    number = try container.decode(UInt64.self)
  }

  /// Encodes an array of the run and the number.
  public func encode(to encoder: any Encoder) throws {
    var container = encoder.unkeyedContainer()
    try container.encode(run.value)
    try container.encode(number)
  }

  /// The run and the number, such as `00c0ffee00c0ffee-7`.
  public var description: String { "\(run)-\(number)" }
}
