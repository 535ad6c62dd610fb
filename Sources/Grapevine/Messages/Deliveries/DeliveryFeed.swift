// Puts the messages of others, the node's own messages and all kinds of losses into one order.
//
// The core reports a loss as a gap event, a notice or an update of a transfer. This is the only place that reads those. A loss is
// passed on before the messages of the same step.

import GrapevineCore
import GrapevineTransport

/// Receives all messages and losses of a node on its thread, in order. It must not block.
package protocol DeliveryObserver: AnyObject, Sendable {
  func take(_ messages: DeliveredMessages)
  func take(_ loss: GossipNode.MessageLoss)
}

/// Messages that were delivered together. Counting them reads none; a reader that keeps a message keeps the batch.
package struct DeliveredMessages: RandomAccessCollection, Sendable {
  /// Who has broadcast them.
  package enum Source: Sendable {
    case others
    case own
    /// This node, for a server that has delivered them to its own clients.
    case served
  }

  let batch: DeliveryBatch
  package let source: Source
  /// Whether the node still waits for readers that are behind.
  let mayWait: Bool

  package var startIndex: Int { 0 }
  package var endIndex: Int { batch.buffer.count }

  package subscript(index: Int) -> Message {
    let (records, payloads) = batch.buffer.contents
    return Message(records[index], payloads: payloads, in: batch)
  }
}

/// Passes messages and losses to observers, and own messages and losses to the readers that ask for them. The node's thread uses it.
final class DeliveryFeed {
  private let inbox: Inbox
  @exclusivity(unchecked) private var observers: [any DeliveryObserver] = []
  /// How many of the core's pending events, notices and updates were read.
  @exclusivity(unchecked) private var read: (events: Int, notices: Int, updates: Int) = (0, 0, 0)
  /// The own messages that were not passed on yet, and whether they are served.
  @exclusivity(unchecked) private var own: DeliveryBatch?
  @exclusivity(unchecked) private var isServed: Bool = false
  /// The loss that a test has asked for; nil outside of tests.
  @exclusivity(unchecked) var injectedLoss: InjectedLoss?

  init(_ inbox: Inbox) { self.inbox = inbox }

  var hasObservers: Bool { !observers.isEmpty }

  /// Whether anybody asks for this node's own messages.
  var wantsOwn: Bool { hasObservers || inbox.wantsOwn }

  func add(_ observer: any DeliveryObserver) { observers.append(observer) }

  /// The tap comes first: it has a question before another reader can answer through the server.
  func add(tap: TopicTap) { observers.insert(tap, at: 0) }

  /// Passes the messages of others to the observers. Call `reportLosses` first.
  func deliver(_ batch: DeliveryBatch, mayWait: Bool) { tell(batch, from: .others, mayWait: mayWait) }

  private func tell(_ batch: DeliveryBatch, from source: DeliveredMessages.Source, mayWait: Bool) {
    for observer in observers {
      observer.take(DeliveredMessages(batch: batch, source: source, mayWait: mayWait))
    }
  }
}

// Own messages.
extension DeliveryFeed {
  var hasOwn: Bool { own != nil }

  /// Whether a message can join those that wait for `deliverOwn`.
  func hasRoom(for payload: UnsafeRawBufferPointer, _ handling: Outbox.Handling) -> Bool {
    guard let own else { return true }
    return isServed == handling.isServed && own.buffer.hasRoom(for: handling.topic.count + payload.count)
  }

  /// Adds a message that this node has broadcast.
  func append(own id: MessageID, _ payload: UnsafeRawBufferPointer, _ handling: Outbox.Handling, now: Instant)
  {
    if own == nil { (own, isServed) = (inbox.emptyBatch(), handling.isServed) }
    own?.buffer.append(
      own: id, level: handling.level, isTagged: handling.isTagged, now: now, topic: handling.topic,
      payload: payload)
  }

  /// Adds a large message while no other one waits.
  func append(own id: MessageID, _ content: LargeContent, _ handling: LargeHandling, now: Instant) {
    (own, isServed) = (inbox.emptyBatch(), handling.isServed)
    handling.topic.withUnsafeBytes {
      own?.buffer.append(own: id, isTagged: handling.isTagged, now: now, topic: $0, content: content)
    }
  }

  /// Passes the added messages on.
  func deliverOwn(mayWait: Bool, missed: inout MissedMessages?) {
    defer { inbox.recycle(&own) }
    guard let batch = own else { return }
    tell(batch, from: isServed ? .served : .own, mayWait: mayWait)
    if inbox.wantsOwn { inbox.deliver(own: batch.buffer, missed: &missed) }
  }
}

// Losses.
extension DeliveryFeed {
  /// Passes on the losses that the core has found since the last call.
  ///
  /// - Parameter areRemoved: Whether the caller then removes the core's events, notices and updates.
  @inline(__always)
  func reportLosses(of driver: NodeDriver, areRemoved: Bool) {
    guard
      !driver.effects.events.isEmpty || !driver.effects.notices.isEmpty || !driver.effects.transfers.isEmpty
    else { return }
    readLosses(of: driver)
    read =
      areRemoved
      ? (0, 0, 0)
      : (driver.effects.events.count, driver.effects.notices.count, driver.effects.transfers.count)
  }

  private func readLosses(of driver: NodeDriver) {
    let now: Instant = MonotonicClock.now()
    let contents: [MissingContent] = exchange(&driver.effects.missingContents, with: []) ?? []
    for content in contents {
      var loss: GossipNode.MessageLoss =
        content.isLost
        ? GossipNode.MessageLoss(reason: .lost, content.id.sequence, of: content.id.origin)
        : GossipNode.MessageLoss(reason: .overtaken, sender: content.id.origin)
      (loss.topic, loss.sentBy) = (content.topic, content.sentAt.latest(at: now))
      report(loss)
    }
    for event in driver.effects.events.dropFirst(read.events) {
      guard case .gap(let origin, let first, let last, let missing, _) = event,
        !contents.contains(where: { $0.isLost && $0.id == MessageID(origin: origin, sequence: first) })
      else { continue }
      var loss: GossipNode.MessageLoss = GossipNode.MessageLoss(
        reason: .lost, count: missing, sender: origin, sequences: first...max(first, last))
      loss.sentBy = driver.node.latestSending(of: last, by: origin, now: now)
      report(loss)
    }
    for notice in driver.effects.notices.dropFirst(read.notices) {
      if notice.kind == .sendersForgotten { report(GossipNode.MessageLoss(reason: .sendersForgotten)) }
      if notice.kind == .messagesUndated { report(GossipNode.MessageLoss(reason: .undated)) }
    }
    for case .cancelled(let id) in driver.effects.transfers.dropFirst(read.updates)
    where id.origin != driver.node.identity {
      report(GossipNode.MessageLoss(reason: .cancelled, id.sequence, of: id.origin))
    }
  }

  private func report(_ loss: GossipNode.MessageLoss) {
    for observer in observers { observer.take(loss) }
    inbox.deliver(loss)
  }
}

extension GossipNode {
  /// Passes all later messages and losses to an observer, also this node's own messages and those that readers miss.
  package func observeDeliveries(_ observer: any DeliveryObserver) { client.feed.add(observer) }

  /// Passes the queued broadcasts to the core as far as it has room, so that observers have them.
  package func flushBroadcasts() { client.takeStaged() }
}
