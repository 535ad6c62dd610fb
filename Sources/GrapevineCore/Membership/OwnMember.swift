// This node as a member: what it says about itself, and how far it has joined.

/// The address and the tags that this node announces, and the id that follows from them.
struct OwnMember {
  private let name: String
  /// The address that was configured, or that the driver provides.
  private(set) var advertised: Endpoint?
  /// The effective address: the advertised one, or the one that others observe.
  var address: Endpoint? {
    didSet { id = Self.id(at: address, named: name) }
  }
  /// Meaningful once the node has a name or an address. Cached, since each update is compared with it.
  private(set) var id: UInt64
  /// The encoded tags.
  var tags: [UInt8]

  init(rules: MembershipRules, advertised: Endpoint?) {
    name = rules.name
    self.advertised = advertised
    address = advertised
    id = Self.id(at: advertised, named: rules.name)
    // Checked by `Configuration.validate`.
    tags = (try? MemberData.encode(rules.tags)) ?? []
  }

  mutating func advertise(_ endpoint: Endpoint) { (advertised, address) = (endpoint, endpoint) }

  /// Returns the id of a node with a name or an address; 0 when it has neither.
  private static func id(at address: Endpoint?, named name: String) -> UInt64 {
    guard name.isEmpty else { return StableID(name: name).value }
    return address.map { StableID(address: $0).value } ?? 0
  }
}

/// The steps from joining to leaving.
struct MemberStanding {
  /// Whether the node is a member or about to be.
  private(set) var isOpen: Bool = false
  /// Whether it has announced itself.
  private(set) var isAnnounced: Bool = false
  /// Whether it has left the cluster.
  private(set) var hasLeft: Bool = false

  mutating func open() { (isOpen, isAnnounced, hasLeft) = (true, false, false) }
  mutating func announce() { isAnnounced = true }
  mutating func leave() { hasLeft = true }
  mutating func shut() { (isOpen, isAnnounced) = (false, false) }
}
