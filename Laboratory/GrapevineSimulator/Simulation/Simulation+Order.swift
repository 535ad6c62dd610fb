// Topics and order of simulated nodes.

import GrapevineCore

extension Simulation {
  /// Has the node of a process hear a topic.
  ///
  /// - Returns: Whether it does: there is a node, and it has room for one more.
  @discardableResult
  package func subscribe(_ topic: [UInt8], at process: Int) -> Bool {
    topic.withUnsafeBytes { topic in
      (try? processes[process].node?.pointee.subscribe(topic)) != nil
    }
  }

  /// Has the node of a process hear a topic no longer.
  package func unsubscribe(_ topic: [UInt8], at process: Int) {
    topic.withUnsafeBytes { topic in processes[process].node?.pointee.unsubscribe(topic) }
  }

  /// The number of messages that wait at the node of a process for others to be delivered before them.
  package func heldBackCount(at process: Int) -> Int { processes[process].node?.pointee.heldBackCount ?? 0 }

  /// Returns whether a process waits for the rest of a large message.
  func isReceivingLargeMessage(_ process: Int) -> Bool {
    processes[process].node?.pointee.isReceivingLargeMessage ?? false
  }
}
