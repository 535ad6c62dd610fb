// Writing the tuples of a backup back.
//
// They are written as new versions, so they win over the present ones. Tuples that equal the backup are left alone,
// so a second attempt after an error continues where the first one stopped.

import Grapevine
import GrapevineCore
import GrapevineTransport

/// Writes the tuples of a backup over those of a cluster.
struct TupleRestore {
  private let node: GossipNode
  private var missing: [Tuple] = []
  /// Tuples that the cluster has as the backup has them.
  private(set) var unchanged = 0
  /// Tuples that have expired, or that ended with the agent that wrote them.
  private(set) var leftOut = 0
  /// Tuples to write.
  var written: Int { missing.count }

  /// Compares a backup with the node's tuples.
  init(_ records: LoadedTuples, over node: GossipNode) async {
    self.node = node
    let now = WallClock.milliseconds()
    for tuple in records.tuples.lazy.filter({ !$0.isTombstone }).map(\.tuple) {
      if tuple.isEphemeral || tuple.expiresAt.map({ $0 <= now }) ?? false {
        leftOut += 1
      } else if let present = await node.tuples.tuple(TupleKey(tuple.key)), Self.isSame(present, tuple) {
        unchanged += 1
      } else {
        missing.append(tuple)
      }
    }
  }

  /// Whether a tuple has the value of the backup for as long or longer.
  static func isSame(_ present: Tuple, _ tuple: Tuple) -> Bool {
    guard present.value == tuple.value, !present.isEphemeral else { return false }
    guard let (has, had) = present.expiresAt.flatMap({ has in tuple.expiresAt.map { (has, $0) } }) else {
      return present.expiresAt == tuple.expiresAt
    }
    // A restored tuple ends when it did, to within the time needed to write it.
    return has + 1_000 >= had
  }

  /// Writes the missing tuples; returns when all are on the node's disk.
  func write() async throws {
    for (index, tuple) in missing.enumerated() {
      let now = WallClock.milliseconds()
      let rest = tuple.expiresAt.map { Duration.milliseconds(Int64(clamping: max($0, now + 1) - now)) }
      // Batches reach the disk in order, so the last tuple stands for all.
      try await node.tuples.publish(
        TupleKey(tuple.key), tuple.value, lifetime: rest.map { .expires(after: $0) } ?? .permanent,
        acknowledged: index == missing.count - 1 ? .stored : .taken)
    }
  }
}
