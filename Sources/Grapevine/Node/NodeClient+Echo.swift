// The node's own messages, for the readers and observers that ask for them.

import GrapevineCore
import GrapevineTransport

extension NodeClient {
  /// Queues a message that the core has accepted, until `deliverOwn`.
  @inline(__always)
  func queueEcho(
    _ payload: UnsafeRawBufferPointer, _ handling: Outbox.Handling, sequence: UInt64, now: Instant
  ) {
    if !feed.hasRoom(for: payload, handling) { deliverOwn() }
    feed.append(own: MessageID(origin: driver.node.identity, sequence: sequence), payload, handling, now: now)
  }

  /// Delivers a message that the core has accepted.
  func echo(_ payload: UnsafeRawBufferPointer, _ handling: Outbox.Handling, sequence: UInt64) {
    guard feed.wantsOwn else { return }
    queueEcho(payload, handling, sequence: sequence, now: MonotonicClock.now())
    deliverOwn()
  }

  /// Delivers a large message that the core has accepted.
  func echo(_ content: LargeContent, _ handling: LargeHandling, id: TransferID) {
    guard feed.wantsOwn else { return }
    feed.append(
      own: MessageID(origin: id.origin, sequence: id.sequence), content, handling, now: MonotonicClock.now())
    deliverOwn()
  }
}
