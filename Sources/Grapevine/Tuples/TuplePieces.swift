// Reading all tuples without a copy of the map, for programs with little memory.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Returns the tuples of a node in order of their keys, piece by piece, and then their changes; see `TupleWalk`.
package struct TuplePieces {
  /// Some steps of the walk.
  package struct Piece: Sendable {
    package var steps: [TupleWalk.Step]
    /// Whether the steps so far add up to the map of one moment.
    package var isLevel: Bool
    /// Whether the reader has fallen so far behind that changes are lost.
    package var isOverrun: Bool
    /// The rest of a backup of that moment, without records; nil unless a walk of records is level.
    package var rest: LoadedTuples?
  }

  private let node: GossipNode
  private let subscription: Subscription<SharedWalk>
  private let purpose: TupleWalk.Purpose
  private var signals: AsyncStream<Void>.Iterator

  /// Creates a reader.
  ///
  /// - Parameter follows: Whether changes are noted. Without them, each key is returned as it was at its turn.
  package init(of node: GossipNode, _ scope: TupleScope, _ purpose: TupleWalk.Purpose, follows: Bool = true) {
    let (signals, signal) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let isOneKey: Bool = if case .key = scope { true } else { false }
    let walk: SharedWalk = SharedWalk(TupleWalk(prefix: scope.start, isOneKey: isOneKey, purpose), signal)
    subscription = follows ? node.client.tuples.subscribe(walk, to: scope) : Subscription(walk) {}
    (self.node, self.purpose, self.signals) = (node, purpose, signals.makeAsyncIterator())
  }

  /// Returns the next steps, which take about `bytes` of memory or are one. There may be none.
  package nonisolated(nonsending) func next(bytes: Int) async -> Piece {
    await node.withClient { [walk = subscription.queue, purpose] client in
      client.reportChanges()
      client.driver.wantChanges(true)
      var piece: Piece = walk.next(bytes: bytes, of: client.driver)
      if piece.isLevel, purpose == .records { piece.rest = client.driver.backup(of: []) }
      return piece
    }
  }

  /// Waits until there may be further steps. Returns false when the node has ended, or the task is cancelled.
  package nonisolated(nonsending) mutating func awaitChange() async -> Bool {
    await signals.next(isolation: #isolation) != nil
  }
}

/// A walk that the node's thread advances, and the way to its reader.
final class SharedWalk: Sendable {
  private let walk: Mutex<TupleWalk>
  private let signal: AsyncStream<Void>.Continuation

  fileprivate init(_ walk: TupleWalk, _ signal: AsyncStream<Void>.Continuation) {
    self.walk = Mutex(walk)
    self.signal = signal
  }

  /// Records the changes that the driver has not handled yet.
  func noteChanges(of driver: NodeDriver) {
    let hasNews: Bool = walk.withLock { walk in
      let wasLevel: Bool = walk.isLevel
      walk.note(driver.effects.changes, of: driver.node)
      return wasLevel && !walk.isLevel
    }
    if hasNews { signal.yield() }
  }

  func finish() { signal.finish() }

  fileprivate func next(bytes: Int, of driver: NodeDriver) -> TuplePieces.Piece {
    walk.withLock { walk in
      let steps: [TupleWalk.Step] = walk.next(bytes: bytes, of: driver.node)
      return TuplePieces.Piece(steps: steps, isLevel: walk.isLevel, isOverrun: walk.isOverrun)
    }
  }
}

extension Tuples {
  /// Returns for each tuple what writing it would add to the map; nil where the present one is as good.
  package func growth(
    by tuples: [Tuple], unless isSame: @Sendable (_ present: Tuple, _ tuple: Tuple) -> Bool
  ) async -> [TupleGrowth?] {
    await node.withClient { client in
      tuples.map { tuple in
        let present: Tuple? = client.driver.tuple(at: TupleKey(tuple.key))
        return present.map { isSame($0, tuple) } == true ? nil : client.driver.node.growth(by: tuple)
      }
    }
  }

  /// Whether the map has room for so much at present.
  package func hasRoom(for growth: TupleGrowth) async -> Bool {
    await node.withClient { $0.driver.node.hasRoom(for: growth) }
  }
}
