// The protocols with which a node can select its neighbours.

/// How a node selects its neighbours.
public enum OverlayKind: Sendable, Equatable {
  /// HyParView (Leitão, Pereira, Rodrigues, DSN 2007): a small active and a larger passive view.
  case hyParView
  /// A full mesh: every member is a neighbour of every other member, up to `Configuration.viewCapacity`. For
  /// clusters of up to 57 members.
  case full
  /// SCAMP (Ganesh, Kermarrec, Massoulié, IEEE ToC 52(2), 2003): partial views that grow with the logarithm of
  /// the cluster. `Configuration.viewCapacity` bounds the links, of arcs in both directions together; the
  /// partial view and the in-view have about (c+1) ln n arcs each.
  case scamp(ScampRules)
}
