// The output of one step of the node.

/// The caller-owned sink of a node: datagrams to send, messages to deliver, events to report.
///
/// The node appends; the driver handles the content and removes it. Nothing is allocated per datagram.
package struct Effects: ~Copyable {
  private let inPlace = InPlace()
  /// Datagrams to send, in order.
  package internal(set) var datagrams: DatagramBuffer
  /// Messages to deliver, in order.
  package internal(set) var deliveries: DeliveryBuffer
  /// Changes of tuples to apply, in order.
  package internal(set) var changes: ChangeBuffer
  /// Direct messages, questions and answers of other members, in order.
  package internal(set) var direct: DirectBuffer
  /// Returns whether the driver can queue a direct message. The node confirms only messages that it can, so unread messages
  /// are neither dropped nor fill `direct`, which requests and other types of messages need too. Nil accepts all.
  package var hasRoomForDirect: ((_ payload: UnsafeRawBufferPointer, _ isTagged: Bool) -> Bool)?
  /// Outcomes of this node's direct messages and questions, in order.
  package internal(set) var outcomes: [DirectOutcome] = []
  /// Updates on large messages, in order.
  package internal(set) var transfers: [TransferUpdate] = []
  /// Whether `transfers` also reports on long messages, which are no transfers.
  package var reportsLongMessages = false
  /// The overtaken messages and the lost large ones, with their topics; nil for a driver that does not remove them.
  package var missingContents: [MissingContent]?
  /// Facts with unverified signatures. The driver verifies them and returns them to the node; see
  /// `Node.settleFacts`.
  package internal(set) var facts: [SignedFact] = []
  /// Events to report, in order.
  package internal(set) var events: [Event] = []
  /// Notices for people, in order; see `add(_:)`.
  package private(set) var notices: [Notice] = []

  /// Creates an empty sink out of the given buffers.
  package init(
    datagrams: consuming DatagramBuffer, deliveries: consuming DeliveryBuffer,
    changes: consuming ChangeBuffer, direct: consuming DirectBuffer = DirectBuffer()
  ) {
    self.datagrams = datagrams
    self.deliveries = deliveries
    self.changes = changes
    self.direct = direct
  }

  /// Creates an empty sink with buffers of the default size for `configuration`.
  package init(for configuration: Configuration) {
    self.init(for: configuration, datagrams: DatagramBuffer(datagramLimit: configuration.datagramLimit))
  }

  /// The same with a given buffer for datagrams.
  package init(for configuration: Configuration, datagrams: consuming DatagramBuffer) {
    let valueLimit = configuration.tuples?.valueLimit ?? 0
    self.init(
      datagrams: datagrams, deliveries: DeliveryBuffer(),
      changes: ChangeBuffer(bytes: max(1 << 20, 4 * (valueLimit + 256))))
  }

  /// Removes the datagrams. Call it after sending them.
  package mutating func removeDatagrams() { datagrams.removeAll() }

  /// Removes the deliveries. Call it after handling them.
  package mutating func removeDeliveries() { deliveries.removeAll() }

  /// Removes one delivery, for tests. A reliable message is reported as a gap, as after a real loss.
  package mutating func loseDelivery(at index: Int) {
    let record: DeliveryBuffer.Record = deliveries.record(index)
    deliveries.remove(at: index)
    guard record.level == .reliable else { return }
    events.append(.gap(origin: record.origin, first: record.sequence, last: record.sequence, missing: 1))
  }

  /// Removes the changes of tuples. Call it after applying them.
  package mutating func removeChanges() { changes.removeAll() }

  /// Removes the direct messages. Call it after delivering them.
  package mutating func removeDirect() { direct.removeAll() }

  /// Removes the direct messages except those at `indices`, which must ascend.
  package mutating func removeDirect(except indices: [Int]) { direct.removeAll(except: indices) }

  /// Removes the outcomes. Call it after reporting them.
  package mutating func removeOutcomes() {
    if !outcomes.isEmpty { outcomes.removeAll(keepingCapacity: true) }
  }

  /// Sets whether changes of tuples have a consumer. Without one, none are written.
  package mutating func wantChanges(_ isWanted: Bool) { changes.isWanted = isWanted }

  /// Removes the updates on large messages. Call it after reporting them.
  package mutating func removeTransfers() {
    if !transfers.isEmpty { transfers.removeAll(keepingCapacity: true) }
  }

  /// Removes the facts. Call it after verifying them.
  package mutating func removeFacts() { if !facts.isEmpty { facts.removeAll(keepingCapacity: true) } }

  /// Removes the events. Call it after reporting them. Bursts are rare, so their memory is freed.
  package mutating func removeEvents() {
    if !events.isEmpty { events.removeAll(keepingCapacity: events.count <= 8) }
  }

  /// The maximum number of queued notices: a driver that does not know of notices never removes them.
  /// Chosen here.
  private static var noticeLimit: Int { 64 }

  /// Queues a notice, unless the queue is full.
  package mutating func add(_ notice: Notice) {
    if notices.count < Self.noticeLimit { notices.append(notice) }
  }

  /// Removes the notices. Call it after reporting them.
  package mutating func removeNotices() { if !notices.isEmpty { notices.removeAll(keepingCapacity: true) } }

  /// Swaps the buffer of deliveries with another one, so that a full one can be passed on without copying.
  package mutating func exchangeDeliveries(_ other: inout DeliveryBuffer) { swap(&deliveries, &other) }
}
