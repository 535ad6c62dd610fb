// The application's side of simulated nodes, as the library drives it: senders that wait for room, readers that lag.

import GrapevineCore

/// A reliable or best-effort message that waits until its node takes it.
package struct OutgoingMessage {
  /// Of any length.
  package var payload: ArraySlice<UInt8>
  package var topic: [UInt8]
  package var order: MessageOrder
  package var level: DeliveryLevel
  /// Called when the node has taken it. To react, schedule an event with `Simulation.at`.
  package var didSend: (MessageID) -> Void

  package init(
    _ payload: ArraySlice<UInt8>, topic: [UInt8] = [], order: MessageOrder = .unordered,
    level: DeliveryLevel = .reliable, didSend: @escaping (MessageID) -> Void
  ) {
    (self.payload, self.topic, self.order, self.level) = (payload, topic, order, level)
    self.didSend = didSend
  }
}

/// The application of one run of a node.
final class Application {
  /// Messages that the node has not taken, oldest first.
  @exclusivity(unchecked) fileprivate var outbox: ArraySlice<OutgoingMessage> = []
  /// Whether its readers have no room.
  @exclusivity(unchecked) fileprivate var isBehind: Bool = false
  /// A buffer without room, which stands in for the shared one while the readers have none.
  fileprivate var spare: DeliveryBuffer = DeliveryBuffer(messages: 0, bytes: 1)
  /// Nil without a data directory.
  @exclusivity(unchecked) var keeper: MessageKeeper?
}

// Sending.
extension Simulation {
  /// Broadcasts from a process as soon as its node has room, after the messages that already wait there. A message is
  /// dropped if the node ends or leaves first.
  package func enqueue(_ message: OutgoingMessage, from process: Int) {
    enqueue([message], from: process)
  }

  /// Broadcasts several messages as `enqueue` does. They share datagrams.
  package func enqueue(_ messages: [OutgoingMessage], from process: Int) {
    guard let application = application(of: process) else { return }
    let isBlocked = !application.outbox.isEmpty
    application.outbox += messages
    guard !isBlocked, !isPaused(process) else { return }
    if startsBurstsSlowly { processes[process].node?.pointee.startBurstsSlowly() }
    _ = takeWaiting(process)
    settle(process)
  }

  /// The number of messages that wait for room at the node of a process.
  package func waitingCount(at process: Int) -> Int { processes[process].application?.outbox.count ?? 0 }

  /// Passes waiting messages to the node until it accepts no more.
  ///
  /// - Returns: Whether it accepted any.
  func takeWaiting(_ process: Int) -> Bool {
    guard let application = processes[process].application, let node = processes[process].node else {
      return false
    }
    var hasTaken = false
    while let message = application.outbox.first {
      do throws(BroadcastError) {
        let sequence = try broadcast(message, by: node, now: clock(of: process))
        message.didSend(MessageID(origin: node.pointee.identity, sequence: sequence))
        hasTaken = true
      } catch {
        if error == .wouldBlock { return hasTaken }
        precondition(error == .notConnected, "process \(process) refuses a message: \(error)")
      }
      application.outbox.removeFirst()
    }
    application.outbox = []
    return hasTaken
  }

  private func broadcast(
    _ message: OutgoingMessage, by node: UnsafeMutablePointer<Node>, now: Instant
  ) throws(BroadcastError) -> UInt64 {
    try message.withBytes { payload, topic throws(BroadcastError) in
      try node.pointee.broadcast(
        anyLength: payload, topic: topic, order: message.order, level: message.level, isTagged: false,
        now: now,
        into: &effects)
    }
  }

  func application(of process: Int) -> Application? {
    guard processes[process].node != nil else { return nil }
    if processes[process].application == nil { processes[process].application = Application() }
    return processes[process].application
  }
}

// Reading.
extension Simulation {
  /// Sets whether the readers of a process have no room. Its node then defers messages, and neighbours send them again.
  package func setReadersBehind(_ isBehind: Bool, at process: Int) {
    guard let application = application(of: process), application.isBehind != isBehind else { return }
    application.isBehind = isBehind
    guard !isBehind else { return }
    processes[process].node?.pointee.resumeDelivery(now: clock(of: process))
    settle(process)
  }

  /// Runs a step of a node, with a full buffer for deliveries while its readers have no room.
  @inline(__always)
  func withReaders(of process: Int, _ step: () -> Void) {
    guard let application = processes[process].application, application.isBehind else { return step() }
    effects.exchangeDeliveries(&application.spare)
    step()
    effects.exchangeDeliveries(&application.spare)
  }
}

extension OutgoingMessage {
  /// Calls `body` with the payload and the topic.
  fileprivate func withBytes(
    _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) throws(BroadcastError) -> UInt64
  ) throws(BroadcastError) -> UInt64 {
    try payload.withUnsafeBytes { payload in
      topic.withUnsafeBytes { topic in Result { () throws(BroadcastError) in try body(payload, topic) } }
    }.get()
  }
}
