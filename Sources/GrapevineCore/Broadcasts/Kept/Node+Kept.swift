// What a node keeps for members that are away.

/// The messages that a node holds for repair.
package struct KeptUse: Sendable, Equatable {
  /// Their bytes, with those of their entries.
  package var bytes: Int = 0
  /// The entries of the log, and the large messages.
  package var messages: Int = 0
  package var largeMessages: Int = 0
}

extension Node {
  package var keptUse: KeptUse {
    let count: Int = Int(broadcasts.log.head - broadcasts.log.tail)
    return KeptUse(
      bytes: count * Int(broadcasts.log.meanSize), messages: count, largeMessages: transfers.occupied.count)
  }

  /// Whether this node has all bytes of a message.
  package func keeps(_ id: MessageID, isLarge: Bool) -> Bool {
    guard let place = broadcasts.streams.place(of: id.origin.value, .reliable),
      broadcasts.log.find(stream: place, sequence: id.sequence) != nil
    else { return false }
    return !isLarge
      || transfers.places.contains {
        $0?.phase == .complete && $0?.id == TransferID(origin: id.origin, sequence: id.sequence)
      }
  }
}
