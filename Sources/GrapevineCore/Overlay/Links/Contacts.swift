// The addresses through which a node joins: those that the user named, and behind them the members of an earlier run.

/// A node's contacts, and whose turn it is.
struct Contacts {
  /// The named ones come first.
  private(set) var all: [Endpoint] = []
  /// Whether nobody named any, so that the node only returns to the members that it remembers.
  private(set) var areRemembered: Bool = false
  /// Whether no contact has been named yet, and one may be.
  private(set) var areAwaited: Bool = false
  /// The addresses that only an earlier run knew.
  private var remembered: Set<Endpoint> = []
  /// The named addresses at which no member has been listed yet. This node joins whichever cluster it finds there.
  private(set) var fresh: Set<Endpoint> = []
  /// Whether this node has ever had another member to join, even if its address has been removed since.
  private var hasJoinedOthers: Bool = false
  /// Whether the named ones are resolved from names, and may change when these are looked up again.
  private var areFollowed: Bool = false
  /// The runs that have answered at named addresses. A member may have several addresses.
  private var answers: [Endpoint: UInt64] = [:]
  /// The ones that have refused this node's keys, or its lack of them.
  private var refusers: Set<Endpoint> = []
  /// Contacts asked, counted so that each has its turn.
  private var asked: UInt32 = 0

  var named: ArraySlice<Endpoint> { all.dropLast(remembered.count) }

  var hasRemembered: Bool { !remembered.isEmpty }

  func isRemembered(_ endpoint: Endpoint) -> Bool { remembered.contains(endpoint) }

  /// Exchanges the named contacts.
  mutating func name(_ contacts: [Endpoint], areFollowed: Bool) {
    fresh = Set(contacts.filter { fresh.contains($0) || !all.contains($0) })
    let others = all.suffix(remembered.count).filter { !contacts.contains($0) }
    (all, remembered, self.areFollowed) = (contacts + others, Set(others), areFollowed)
    (areRemembered, areAwaited) = (false, areFollowed && contacts.isEmpty)
    answers = answers.filter { contacts.contains($0.key) }
    refusers.formIntersection(all)
  }

  /// Adds the members of an earlier run.
  mutating func remember(_ members: [Endpoint]) {
    areRemembered = all.isEmpty && !areAwaited && !members.isEmpty
    fresh.subtract(members)
    hasJoinedOthers = !members.isEmpty
    for member in members where !all.contains(member) {
      all.append(member)
      remembered.insert(member)
    }
  }

  mutating func forgetRemembered() {
    all.removeLast(remembered.count)
    (remembered, areRemembered) = ([], false)
  }

  mutating func remove(_ endpoint: Endpoint) {
    all.removeAll { $0 == endpoint }
    remembered.remove(endpoint)
    fresh.remove(endpoint)
  }

  /// Records that the user has asked to join an address, whichever cluster is there.
  mutating func didRequest(_ endpoint: Endpoint) {
    hasJoinedOthers = true
    if named.contains(endpoint) { fresh.insert(endpoint) }
  }

  /// Records that a member of this node's cluster has an address.
  mutating func didFindMember(at endpoint: Endpoint) { fresh.remove(endpoint) }

  /// Whether this node has no seed but itself.
  func namesNone(besides own: Endpoint?) -> Bool { !areAwaited && named.allSatisfy { $0 == own } }

  /// Whether this node has never had anybody to join but itself.
  func hasNone(besides own: Endpoint?) -> Bool {
    !hasJoinedOthers && namesNone(besides: own)
  }

  mutating func didRefuse(at endpoint: Endpoint) {
    if all.contains(endpoint) { refusers.insert(endpoint) }
  }

  /// Whether the node's own cluster seems to run with other keys: a named contact has refused it, or most of the remembered
  /// ones. A few of those may belong to other clusters by now.
  var areRefusing: Bool { named.contains(where: refusers.contains) || 2 * refusers.count > all.count }

  mutating func didAnswer(_ run: UInt64, at endpoint: Endpoint) {
    if named.contains(endpoint) { answers[endpoint] = run }
  }

  /// Returns the run that has last answered at a named address.
  func run(at endpoint: Endpoint) -> UInt64? { answers[endpoint] }
}

// Turns.
extension Contacts {
  /// Whether there are so many that they cannot be a chosen few of which most answer. Chosen here.
  var areMany: Bool { all.count > 8 }

  /// Whether they are asked in turn. The addresses of one name may all be dead but one, and named ones go before remembered ones.
  private var takeTurns: Bool {
    areMany || all.count > 1 && (areFollowed || !areRemembered && !remembered.isEmpty)
  }

  /// Returns the index of the contact to ask next.
  func next(using generator: inout Generator) -> Int {
    takeTurns ? Int(asked) % all.count : generator.below(all.count)
  }

  /// Records that a contact was asked, and returns whether that ends a round.
  mutating func didAsk() -> Bool {
    asked &+= 1
    return !takeTurns || Int(asked) % all.count == 0
  }
}
