// The links as large messages see them.

/// A view of a node's links and its broadcast tree, for the time of one call: do not store it.
struct Routes {
  let up: SlotSet
  /// The links that fragments are pushed on unasked.
  let eager: SlotSet
  /// Far links on which messages are only announced.
  let quiet: SlotSet
  /// The neighbours that senders have left behind. No message is kept for them.
  let leftBehind: SlotSet
  /// Whether this node's messages stay in the table while it has no neighbour, so that a leave can wait for them.
  let keepsUnconfirmed: Bool
  /// Since when this node has had a link without a break.
  let linkedSince: Instant
  private let table: UnsafeMutablePointer<Link>

  @inline(__always)
  init(_ links: borrowing Links, eager: SlotSet, leftBehind: SlotSet) {
    (self.leftBehind, keepsUnconfirmed) = (leftBehind, links.configuration.insistsOnHandover)
    (up, self.eager, quiet) = (links.up, eager & links.up, links.surroundings.quiet)
    linkedSince = links.linkedSince
    table = links.links.pointer(to: 0)
  }

  func endpoint(_ slot: Int) -> Endpoint { table[slot].endpoint }

  /// Returns the process instance at the other end of a link.
  func peer(_ slot: Int) -> UInt64 { table[slot].peer }

  func upSince(_ slot: Int) -> Instant { table[slot].upSince }

  /// Returns the path of a link.
  func path(_ slot: Int) -> Path { table[slot].path }

  /// Returns how long frames may still arrive after the other end was asked to stop them.
  func settlingTime(_ slot: Int) -> Nanoseconds { table[slot].probeTime }

  /// Returns the share of our frames that a link loses, of 65,536.
  func lossShare(_ slot: Int) -> UInt32 { table[slot].sent.lossShare }
}
