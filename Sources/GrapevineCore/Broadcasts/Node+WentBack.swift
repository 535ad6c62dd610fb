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
  /// Other members know a later state of this run, and drop its messages as duplicates. Leave, and create a new node.
  public static let wentBack: Notice.Kind = Notice.Kind("wentBack") { _ in
    "this member went back in time, as a virtual machine does that is reverted or cloned, so what it has sent since may be lost: "
      + "it needs a new run, which an agent starts by itself"
  }
}
