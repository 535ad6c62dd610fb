// Notices for people: problems of the cluster that a person can solve.
//
// `Event` is closed, so programs may switch over it; notices are open. A new kind is one static member, with
// its text, in the folder of the feature that reports it.

/// Something that a person should know, reported once.
public struct Notice: Sendable, Equatable, CustomStringConvertible {
  /// The kind of a notice. Later versions may add kinds: print the `description` of an unknown one.
  public struct Kind: Hashable, Sendable, CustomStringConvertible {
    /// The name, such as `clockAhead`.
    public let description: String
    fileprivate let text: @Sendable (Notice) -> String

    /// Creates a kind of notice, with the function that makes its text.
    package init(_ name: String, text: @escaping @Sendable (Notice) -> String) {
      description = name
      self.text = text
    }

    /// Whether both have the same name.
    public static func == (left: Kind, right: Kind) -> Bool { left.description == right.description }

    /// Adds the name.
    public func hash(into hasher: inout Hasher) { hasher.combine(description) }
  }

  /// Its kind.
  public var kind: Kind
  /// The run of the member that it is about; nil when it is about this node.
  public var member: MemberID?
  /// The address that it is about, until it is formatted as a name.
  package var endpoint: Endpoint?
  /// The name or the address of that member, when it is known.
  public var name: String?
  /// The size of the error; nil for notices without one.
  public var amount: Duration?
  /// How many things it is about; nil for notices without a number.
  public var count: Int?
  /// Words about a thing that is no member.
  package var subject: String?

  /// Creates a notice.
  public init(_ kind: Kind, member: MemberID? = nil, name: String? = nil, amount: Duration? = nil) {
    self.kind = kind
    self.member = member
    self.name = name
    self.amount = amount
  }

  /// Creates a notice about an address.
  init(_ kind: Kind, endpoint: Endpoint) {
    self.init(kind)
    self.endpoint = endpoint
  }

  /// One sentence for people, without a full stop.
  public var description: String { kind.text(self) }

  /// The member's name for display.
  package var label: String { name ?? member.map { String($0.description.prefix(8)) } ?? "this member" }

  /// Returns `count` with a noun in its number: `1 tuple`, `2 tuples`.
  func counted(_ noun: String) -> String { "\(count ?? 0) \(noun)\(count == 1 ? "" : "s")" }

  /// The amount in its two largest units: `1 h 0 min`.
  package var amountText: String {
    let seconds = (amount ?? .zero).components.seconds.magnitude
    let units: [(name: String, seconds: UInt64)] = [("d", 86_400), ("h", 3_600), ("min", 60), ("s", 1)]
    guard let first = units.dropLast().firstIndex(where: { seconds >= $0.seconds }) else {
      return "\(seconds) s"
    }
    let (large, small) = (units[first], units[first + 1])
    return "\(seconds / large.seconds) \(large.name) \(seconds % large.seconds / small.seconds) \(small.name)"
  }
}
