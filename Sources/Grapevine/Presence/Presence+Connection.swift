// One connection of a user, and the removal of its tuple.

import GrapevineCore
import Synchronization

extension GossipNode.Presence {
  /// One connection of a user to a room, such as a browser tab. Releasing it ends the connection.
  ///
  /// It does not keep its node alive.
  public final class Connection: Sendable {
    private let key: TupleKey
    private let user: String
    private let format: PresenceFormat
    private let owner: WeakNode
    private let hasEnded: Atomic<Bool> = Atomic(false)

    init(key: TupleKey, user: String, format: PresenceFormat, node: GossipNode) {
      self.key = key
      self.user = user
      self.format = format
      owner = WeakNode(node: node)
    }

    deinit {
      guard !hasEnded.load(ordering: .acquiring), let node = owner.node else { return }
      node.endedConnections.add(key, of: node)
    }

    /// Replaces the metadata of this connection. The user stays online. After `untrack()`, it does nothing.
    ///
    /// - Throws: The same errors as `track`. The connection then retains its earlier metadata.
    public nonisolated(nonsending) func update(_ metadata: [String: String]) async throws {
      guard let node = owner.node else { throw TupleError.ended }
      let value: [UInt8] = format.encode(user: user, metadata: metadata)
      let _: WrittenTuples<Void> = try await node.retry { client in
        try client.writeTuple(.taken) { driver throws(TupleError) in
          // Checked on the node's thread, so that a concurrent update cannot undo the removal.
          guard !self.hasEnded.load(ordering: .acquiring) else { return }
          _ = try driver.publish(value, at: self.key, lifetime: .ephemeral, if: nil)
        }
      }
    }

    /// Ends the connection. You can call it repeatedly, and from a cancelled task.
    ///
    /// If the node cannot write at present, for example because its clock is wrong, it removes the connection
    /// in the background as soon as it can.
    public nonisolated(nonsending) func untrack() async {
      guard !hasEnded.exchange(true, ordering: .acquiringAndReleasing), let node = owner.node else { return }
      if await !node.removeConnection(key) { node.endedConnections.add(key, of: node) }
    }
  }
}

/// The keys of ended connections whose tuples remain to be removed.
///
/// One task removes them all. With a task for each, every step of the node would wake all that wait for room.
final class EndedConnections: Sendable {
  /// Nil while no task is running.
  private let keys: Mutex<[TupleKey]?> = Mutex(nil)

  func add(_ key: TupleKey, of node: GossipNode) {
    let needsTask: Bool = keys.withLock { keys in
      defer { keys?.append(key) }
      guard keys == nil else { return false }
      keys = []
      return true
    }
    guard needsTask else { return }
    let owner: WeakNode = WeakNode(node: node)
    Task {
      while let key = self.take() {
        while await owner.node?.removeConnection(key) == false { try? await Task.sleep(for: .seconds(1)) }
      }
    }
  }

  private func take() -> TupleKey? {
    keys.withLock { keys in
      let key: TupleKey? = keys?.popLast()
      if key == nil { keys = nil }
      return key
    }
  }
}

extension GossipNode {
  /// Removes the tuple of a connection. Returns false if the removal must be retried.
  fileprivate nonisolated(nonsending) func removeConnection(_ key: TupleKey) async -> Bool {
    do {
      try await tuples.remove(key, acknowledged: .taken)
      return true
    } catch {
      // The ephemeral tuples of a node end with it.
      return error as? TupleError == .ended
    }
  }
}
