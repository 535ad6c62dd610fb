// Partial views, for overlays with directed links.

extension Node {
  /// The members that this node pushes messages to: SCAMP's partial view. Where links are symmetric, all
  /// neighbours.
  package var outNeighbours: [Endpoint] { endpoints(links.count, links.targets) }

  /// The members that hold this node in their partial views: SCAMP's in-view. Where links are symmetric, all
  /// neighbours.
  package var inNeighbours: [Endpoint] { endpoints(links.count, links.sources) }

  /// The size of the partial view.
  package var outCount: Int { links.targets.count }

  /// The size of the in-view.
  package var inCount: Int { links.sources.count }

  private func endpoints(_ count: Int, _ slots: SlotSet) -> [Endpoint] {
    (0..<count).compactMap { slots.contains($0) ? links[$0].endpoint : nil }
  }
}
