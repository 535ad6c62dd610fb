// Detects a run that went back in time, as in a virtual machine that was reverted or cloned with its memory.
//
// Such a run uses its sequence numbers a second time, and other members drop its messages as duplicates. Their digests show it.

extension Node {
  /// Reports once that neighbours have messages of this run that the node has not sent.
  mutating func reportOvertaking(into effects: inout Effects) {
    guard broadcasts.past.isOvertaken || lane.broadcasts.past.isOvertaken, !broadcasts.past.hasGoneBack else {
      return
    }
    broadcasts.past.hasGoneBack = true
    effects.add(Notice(.wentBack))
  }
}

extension Notice.Kind {
  /// This member's state was rolled back, for example because its virtual machine was restored from a
  /// snapshot or cloned. It reuses sequence numbers, so other members drop its messages as duplicates.
  ///
  /// An agent restarts its node automatically. In your own program, leave the cluster and create a new node.
  /// Messages sent since the rollback may be lost.
  public static let wentBack: Notice.Kind = Notice.Kind("wentBack") { _ in
    """
    this member went back in time, as when a virtual machine is restored from a snapshot or cloned, so the \
    messages it has sent since may be lost: create a new node (an agent does this automatically)
    """
  }
}
