// The topics for which a server has subscribers.

import GrapevineCore
import Synchronization

/// Counts topics by their hashes. Two topics with one hash cost a wake-up, and lose nothing. Any thread may use it.
package final class TopicFilter: Sendable {
  private struct Counts {
    var byHash: [UInt32: Int32] = [:]
    var ofAll: Int = 0
  }

  private let counts: Mutex<Counts> = Mutex(Counts())

  package init() {}

  /// Adds a subscribed topic, or with -1 removes it.
  ///
  /// - Parameter topic: Nil for a subscription that may match any topic.
  package func count(_ topic: UnsafeRawBufferPointer?, _ change: Int32) {
    counts.withLock { counts in
      guard let hash = topic.map({ UInt32(truncatingIfNeeded: Self.hash($0)) }) else {
        counts.ofAll += Int(change)
        return
      }
      let count: Int32 = counts.byHash[hash, default: 0] + change
      counts.byHash[hash] = count > 0 ? count : nil
      if counts.byHash.isEmpty { counts.byHash = [:] }
    }
  }

  /// Whether a topic may have a subscriber.
  package func passes(_ topic: UnsafeRawBufferPointer) -> Bool {
    counts.withLock { $0.ofAll > 0 || $0.byHash[UInt32(truncatingIfNeeded: Self.hash(topic))] != nil }
  }

  /// Returns the 64-bit FNV-1a hash of some bytes (Fowler, Noll, Vo).
  package static func hash(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
    var hash: UInt64 = 0xcbf2_9ce4_8422_2325
    for byte in bytes { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
    return hash
  }

  /// Calls `body` with the index of each message that may have a subscriber. Messages in a row with one topic are looked up once.
  func forEachWanted(in buffer: borrowing DeliveryBuffer, _ body: (Int) -> Void) {
    counts.withLock { counts in
      var (last, isWanted): (UnsafeRawBufferPointer, Bool) = (
        UnsafeRawBufferPointer(start: nil, count: 0), false
      )
      for index in 0..<buffer.count {
        let topic: UnsafeRawBufferPointer = MessageLabel(index, of: buffer).topic
        guard !topic.isEmpty else { continue }
        if counts.ofAll == 0, !topic.hasBytes(of: last) {
          (last, isWanted) = (topic, counts.byHash[UInt32(truncatingIfNeeded: Self.hash(topic))] != nil)
        }
        if isWanted || counts.ofAll > 0 { body(index) }
      }
    }
  }
}
