// Large messages, passed to the core on the thread that steps it.

import GrapevineCore
import GrapevineTransport

/// How a large message is to be sent.
struct LargeHandling: Sendable {
  var isTagged = false
  /// Empty for none.
  var topic: [UInt8] = []
  var order = MessageOrder.unordered
  /// See `Outbox.Handling.isServed`.
  var isServed: Bool = false
}

extension NodeDriver {
  func broadcast(large content: LargeContent, _ handling: LargeHandling) throws(BroadcastError) -> TransferID
  {
    let now = MonotonicClock.now()
    return try handling.topic.withRawBytes { topic throws(BroadcastError) in
      try node.broadcast(
        large: content, topic: topic, order: handling.order, isTagged: handling.isTagged, now: now,
        into: &effects)
    }
  }

  func cancelTransfer(_ id: TransferID) -> Bool {
    node.cancelTransfer(id, now: MonotonicClock.now(), into: &effects)
  }

  /// Removes and returns the updates about large messages since the last call.
  func takeTransferUpdates() -> [TransferUpdate] {
    guard !effects.transfers.isEmpty else { return [] }
    let updates = effects.transfers
    effects.removeTransfers()
    return updates
  }
}
