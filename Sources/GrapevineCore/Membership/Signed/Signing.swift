// The state of a member of a cluster with identities.

/// The checks of others' signatures, and the wait for this node's own.
struct Signing: ~Copyable {
  let allowance: FactAllowance
  var conflicts: IdentityConflicts = IdentityConflicts()
  /// Whether this node's own statement awaits its signature.
  private(set) var isPending: Bool = false
  /// The members that receive the statement then.
  private var accusers: [Membership.Sender] = []
  private var mismatches = LeakyBucket()

  /// The maximum number of accusers that are sent this node's statement as soon as it is signed. Chosen here.
  private static var accuserLimit: Int { 8 }

  init(key: SecretKey) { allowance = FactAllowance(key: key) }

  mutating func begin() { isPending = true }

  /// Queues a known member that accused this node, to receive the refutation once it is signed.
  mutating func promise(_ sender: Membership.Sender) {
    if isPending, accusers.count < Self.accuserLimit { accusers.append(sender) }
  }

  /// Ends the wait for the signature, and returns the members that were promised the statement.
  @discardableResult
  mutating func end() -> [Membership.Sender] {
    isPending = false
    defer { accusers.removeAll(keepingCapacity: true) }
    return accusers
  }

  /// Records that others have an identity and this node has none, or the reverse. Returns whether to report that.
  ///
  /// Chosen here: once an hour, since every update of such a member shows it.
  mutating func didSeeMismatch(now: Instant) -> Bool {
    mismatches.pay(interval: 3_600_000_000_000, burst: 0, now: now)
  }
}
