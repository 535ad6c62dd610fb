// The eager and the lazy links of `Plumtree`, and its two messages.

/// Which links of a node belong to the tree.
struct TreeLinks {
  /// The links that messages are pushed on.
  private(set) var eager: SlotSet = []
  /// Links with a PRUNE or a GRAFT to send.
  private(set) var owesPrune: SlotSet = []
  private(set) var owesGraft: SlotSet = []
  /// Far links on which messages are only announced.
  private(set) var quiet: SlotSet = []

  /// Replaces the set of links on which messages are only announced.
  mutating func setQuiet(_ slots: SlotSet) {
    quiet = slots
    eager &= ~slots
    owesGraft &= ~slots
  }

  /// A new link: eager as long as no message has shaped a tree; afterwards lazy where an eager one is, and
  /// where none is, eager at both ends.
  mutating func linkUp(_ slot: Int, isShaped: Bool, mayGraft: Bool = true) {
    let hasOther = !(eager - SlotSet(slot)).isEmpty
    linkDown(slot)
    guard !quiet.contains(slot) else { return }
    if !isShaped {
      eager.insert(slot)
    } else if !hasOther, mayGraft {
      graft(slot)
    }
  }

  mutating func linkDown(_ slot: Int) {
    eager.remove(slot)
    owesPrune.remove(slot)
    owesGraft.remove(slot)
  }

  func isEager(_ slot: Int) -> Bool { slot < SlotSet.limit && eager.contains(slot) }

  /// Handles a PRUNE: our copies are duplicates.
  mutating func onPrune(_ slot: Int) {
    eager.remove(slot)
    owesGraft.remove(slot)
  }

  /// The other end wants our copies.
  mutating func onGraft(_ slot: Int) {
    guard !quiet.contains(slot) else { return }
    eager.insert(slot)
    owesPrune.remove(slot)
  }

  /// Handles the first copy of a message, received on a link.
  mutating func onFirst(_ slot: Int) { if !quiet.contains(slot) { eager.insert(slot) } }

  mutating func prune(_ slot: Int) {
    eager.remove(slot)
    owesPrune.insert(slot)
    owesGraft.remove(slot)
  }

  mutating func graft(_ slot: Int) {
    guard !quiet.contains(slot) else { return }
    eager.insert(slot)
    owesGraft.insert(slot)
    owesPrune.remove(slot)
  }

  /// Whether a PRUNE or a GRAFT is pending on a link.
  func owes(_ slot: Int) -> Bool { (owesPrune | owesGraft).contains(slot) }

  /// Writes a due PRUNE or GRAFT.
  mutating func write(_ slot: Int, to writer: inout Writer, counters: inout Counters) {
    guard (owesPrune | owesGraft).contains(slot), writer.remaining > 0 else { return }
    if owesPrune.contains(slot) {
      writer.write(MessageKind.prune)
      counters.prunesSent &+= 1
    } else {
      writer.write(MessageKind.graft)
      counters.graftsSent &+= 1
    }
    owesPrune.remove(slot)
    owesGraft.remove(slot)
  }
}
