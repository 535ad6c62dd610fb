// Messages of simulated nodes to all.

import GrapevineCore

extension Simulation {
  /// Broadcasts from a process.
  ///
  /// - Returns: The origin and sequence number, or nil when the node could not take it or is paused.
  package func broadcast(_ payload: [UInt8], from process: Int, level: DeliveryLevel = .reliable) -> (
    origin: MemberID, sequence: UInt64
  )? {
    send(payload, from: process) { try $0.broadcast($1, level: level, now: $2) }
  }

  /// Broadcasts from a process, in a topic and an order.
  ///
  /// - Returns: The origin and sequence number, or nil when the node could not take it or is paused.
  package func broadcast(
    _ payload: [UInt8], topic: [UInt8], order: MessageOrder, from process: Int,
    level: DeliveryLevel = .reliable
  ) -> (origin: MemberID, sequence: UInt64)? {
    send(payload, from: process) { node, bytes, now in
      try topic.withUnsafeBytes {
        try node.broadcast(bytes, topic: $0, order: order, level: level, now: now)
      }
    }
  }

  /// Broadcasts an urgent message from a process.
  ///
  /// - Returns: The origin and sequence number, or nil when the node could not take it or is paused.
  package func broadcast(urgent payload: [UInt8], from process: Int) -> (origin: MemberID, sequence: UInt64)?
  {
    send(payload, from: process) { try $0.broadcast(urgent: $1, now: $2) }
  }

  /// Whether the node of a process has all bytes of a message.
  func keeps(_ id: MessageID, isLarge: Bool, at process: Int) -> Bool {
    processes[process].node?.pointee.keeps(id, isLarge: isLarge) ?? false
  }

  /// Whether the node of a process is still fetching history.
  func isFetchingHistory(at process: Int) -> Bool {
    processes[process].node?.pointee.isFetchingHistory ?? false
  }

  /// The messages that the node of a process holds for repair; nil when it does not run.
  func keptUse(of process: Int) -> KeptUse? { processes[process].node?.pointee.keptUse }

  private func send(
    _ payload: [UInt8], from process: Int,
    _ broadcast: (inout Node, UnsafeRawBufferPointer, Instant) throws -> UInt64
  ) -> (origin: MemberID, sequence: UInt64)? {
    guard let node = processes[process].node, !isPaused(process) else { return nil }
    let (identity, time) = (node.pointee.identity, clock(of: process))
    let sequence = payload.withUnsafeBytes { try? broadcast(&node.pointee, $0, time) }
    settle(process)
    return sequence.map { (identity, $0) }
  }
}
