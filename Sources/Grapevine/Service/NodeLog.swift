// The queue between a node and its logger.

import Synchronization

/// Passes entries from any thread to a task that calls the logger.
final class NodeLog: Sendable {
  /// Entries that wait for the logger at most. Chosen here, as for `GossipNode.events()`.
  private static var limit: Int { 1_024 }

  private let queue: AsyncStream<GossipNode.LogEntry>.Continuation
  private let task: Task<Void, Never>
  private let lost = Atomic<UInt64>(0)

  init(_ logger: @escaping GossipNode.Logger) {
    let (entries, queue) = AsyncStream.makeStream(
      of: GossipNode.LogEntry.self, bufferingPolicy: .bufferingNewest(Self.limit))
    self.queue = queue
    task = Task.detached { for await entry in entries { logger(entry) } }
  }

  deinit { queue.finish() }

  /// Entries that the logger lost by falling behind.
  var lostCount: UInt64 { lost.load(ordering: .relaxed) }

  func add(_ entry: GossipNode.LogEntry?) {
    guard let entry, case .dropped = queue.yield(entry) else { return }
    lost.wrappingAdd(1, ordering: .relaxed)
  }

  /// Ends the log, and returns when the logger has received all entries.
  func finish() async {
    queue.finish()
    await task.value
  }
}
