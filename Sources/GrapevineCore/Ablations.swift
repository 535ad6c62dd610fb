// Rules that can be broken on purpose, to show that the figures of the simulator would reveal it.

/// Rules of the protocols that a node leaves out. For tests of the simulator; no cluster works well without them.
package struct Ablations: OptionSet, Sendable, Equatable {
  package let rawValue: UInt32

  package init(rawValue: UInt32) { self.rawValue = rawValue }

  /// HyParView: a newcomer's FORWARDJOIN is not sent.
  package static let walks = Ablations(rawValue: 1)
  /// HyParView: once it has joined, a node looks for no more neighbours.
  package static let replacement = Ablations(rawValue: 2)
  /// Plumtree: no link is made lazy.
  package static let prunes = Ablations(rawValue: 4)
  /// Plumtree: requests make no link eager.
  package static let grafts = Ablations(rawValue: 8)
  /// SWIM: the next member to probe is drawn anew each time.
  package static let roundRobin = Ablations(rawValue: 1 << 4)
  /// Lifeguard: a node's doubt about itself changes no timeout.
  package static let localHealth = Ablations(rawValue: 1 << 5)
  /// Lifeguard: every suspicion has the least time.
  package static let confirmations = Ablations(rawValue: 1 << 6)
  /// Lifeguard: suspects are not notified first, and their accusers do not notify them in each period.
  package static let buddy = Ablations(rawValue: 1 << 7)
  /// Probes have the configured timeout, without regard to measured round trips.
  package static let measuredTimeouts = Ablations(rawValue: 1 << 8)
  /// Verdicts count that matured while this node was stopped or heard nobody.
  package static let selfDoubt = Ablations(rawValue: 1 << 9)
  /// SWIM: nobody can refute a suspicion.
  package static let refutation = Ablations(rawValue: 1 << 10)
  /// A reported failure counts at once, from any member.
  package static let surprise = Ablations(rawValue: 1 << 11)
  /// Tuples: memories of removals are discarded at once.
  package static let tombstones = Ablations(rawValue: 1 << 12)
  /// Members: only the probe of each period finds failures. Keepalives replace no probe, and nobody probes out of turn.
  package static let shortcuts = Ablations(rawValue: 1 << 13)
  /// Tuples: the version received last counts, whenever it was written.
  package static let versionOrder = Ablations(rawValue: 1 << 14)
  /// Order: messages are delivered as they arrive.
  package static let order = Ablations(rawValue: 1 << 15)
  /// Large messages: fragments are forwarded only once all have arrived.
  package static let pipelining = Ablations(rawValue: 1 << 16)
  /// Large messages: no parity is sent.
  package static let parity = Ablations(rawValue: 1 << 17)

  /// Tuples: a clock that is behind at the start counts for more than the time of the store.
  package static let storeTime = Ablations(rawValue: 1 << 19)
  /// Broadcasts: the stream of a sender stays while the log has a message of it.
  package static let streamRelease = Ablations(rawValue: 1 << 21)
  /// Members: a returning node that reaches nobody discards the addresses that it remembered.
  package static let returning = Ablations(rawValue: 1 << 22)
  /// Tuples: a released tombstone leaves nothing.
  package static let removedKeys: Ablations = Ablations(rawValue: 1 << 23)

  /// Order: the messages of a run do not follow those of its member's earlier runs.
  package static let earlierRuns = Ablations(rawValue: 1 << 26)
  /// Tuples: a node writes although a majority contradicts its clock, as it does where no majority exists.
  package static let clockMajority: Ablations = Ablations(rawValue: 1 << 27)

  /// SWIM with Lifeguard, without later additions.
  package static let plainLifeguard: Ablations = [.measuredTimeouts, .selfDoubt, .surprise, .shortcuts]
  /// SWIM as in the paper of 2002, without Lifeguard and later additions.
  package static let plainSWIM: Ablations = plainLifeguard.union([.localHealth, .confirmations, .buddy])
}
