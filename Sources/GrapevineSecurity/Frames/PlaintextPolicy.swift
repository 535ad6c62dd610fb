// How a cluster migrates from plain to sealed frames, and back.

/// Whether a member sends and accepts plain or sealed frames.
///
/// The cases are the steps in which a running cluster moves from plain to sealed frames. Members at
/// neighbouring steps understand each other, so move every member one step before any moves to the next. As
/// long as plain frames are accepted, anybody who can send datagrams can still participate.
public enum PlaintextPolicy: Int, Sendable, CaseIterable {
  /// Sends plain frames and requires them.
  case plainOnly
  /// Sends plain frames and accepts both.
  case sendPlain
  /// Sends sealed frames and accepts both.
  case sendSealed
  /// Sends sealed frames and refuses plain ones.
  case sealedOnly

  /// Its name for people: `require-plain`, `send-plain`, `send-sealed`, `require-sealed`.
  public var name: String {
    switch self {
    case .plainOnly: "require-plain"
    case .sendPlain: "send-plain"
    case .sendSealed: "send-sealed"
    case .sealedOnly: "require-sealed"
    }
  }

  /// Creates the policy of a name; returns nil for any other text.
  public init?(name: String) {
    guard let policy = Self.allCases.first(where: { $0.name == name }) else { return nil }
    self = policy
  }

  /// Whether frames are to be sealed before they are sent.
  public var seals: Bool { self == .sendSealed || self == .sealedOnly }
  /// Whether sealed frames are accepted.
  public var acceptsSealed: Bool { self != .plainOnly }
  /// Whether plain frames are accepted.
  public var acceptsPlain: Bool { self != .sealedOnly }
}
