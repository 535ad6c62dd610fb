// Memory of a node's budget that its agent uses for messages on their way to readers.

import GrapevineCore

/// Uses memory that would otherwise keep messages for absent members. The node calls it in each step, so it must not block.
package protocol MemoryBorrower: Sendable {
  var isBorrowing: Bool { get }

  /// Shrinks to the spare memory, and returns the bytes that it uses of it. Without a budget, `spare` is nil.
  ///
  /// - Parameter retention: The bytes of `spare` that the retained messages may need.
  func borrow(from spare: Int?, retention: Int) -> Int
}

extension GossipNode {
  package func lendMemory(to borrower: any MemoryBorrower) { client.borrower = borrower }
}

extension NodeClient {
  func lendMemory(to borrower: any MemoryBorrower) {
    let bytes: Int =
      borrower.isBorrowing
      ? borrower.borrow(from: driver.node.spareMemory, retention: driver.node.retentionMemory) : 0
    driver.node.lendMemory(bytes)
  }
}

extension DeliveredMessages {
  /// Returns the bytes of a large message, which keep no batch in memory; nil for other messages.
  package func largeContent(at index: Int) -> LargeContent? {
    let record: DeliveryBuffer.Record = batch.buffer.contents.records[index]
    return record.isLarge ? batch.buffer.larges[Int(record.offset)] : nil
  }
}
