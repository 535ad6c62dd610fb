// Rate-limits the verification of signed facts.
//
// An invalid signature costs as much to verify as a valid one, and a holder of the cluster's key can forge or
// replay signatures without end. So each source is charged for its checks, and refunded for a valid fact that
// changed the table. A source of true updates never runs out, and one of false facts soon costs next to
// nothing. Facts that were verified before are recognised by their bytes.

/// The budget of signature checks for each source.
struct FactAllowance: ~Copyable {
  /// The charge for one check, as the time to pay it off: one source costs a node ten checks a second.
  /// Chosen here.
  static let price: Nanoseconds = 100_000_000
  /// The burst of invalid facts that a source may send; also the maximum number of facts queued for a check.
  /// Chosen here: more than the largest datagram holds.
  static let burst = 64

  /// Each link has its own bucket; all other senders share so many, by address.
  private static let links = 64
  private static let strangers = 256

  private let debts = FixedTable<LeakyBucket>(rarelyWritten: links + strangers)
  private let key: SecretKey

  /// Its size in bytes.
  static var bytes: Int { (links + strangers) * MemoryLayout<LeakyBucket>.stride }

  init(key: SecretKey) { self.key = key }

  /// Returns the bucket of a link, or of a stranger's address. Ports do not count, and of IPv6 only the
  /// network does, since a sender can have as many of these as it likes.
  func source(slot: Int?, endpoint: Endpoint?) -> Int {
    if let slot, slot < Self.links { return slot }
    guard let endpoint else { return Self.links }
    var hash = SipHash(key: key)
    hash.add(endpoint.high)
    if endpoint.ipv4 != nil { hash.add(endpoint.low) }
    return Self.links + Int(truncatingIfNeeded: hash.finish() % UInt64(Self.strangers))
  }

  /// Charges a source for one signature check.
  ///
  /// - Returns: False when its debt is too high: the fact must not be checked.
  func pay(_ source: Int, now: Instant) -> Bool {
    debts[source].pay(interval: Self.price, burst: UInt64(Self.burst - 1), now: now)
  }

  /// Resets the debt of a link that has a new neighbour.
  func clear(slot: Int) {
    if slot < Self.links, debts[slot].opensAt(depth: 0) != Instant() { debts[slot] = LeakyBucket() }
  }

  /// Refunds a source for a fact that was valid and new.
  func payBack(_ source: Int) { debts[source].refund(Self.price) }
}
