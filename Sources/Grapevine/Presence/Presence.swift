// Who is online in a room, as applications use it.
//
// Each connection is one ephemeral tuple that only its own server writes, so servers never conflict, and the
// connections of a failed server disappear with it. Readers group a room's tuples by user.
//
// Source: Phoenix.Presence. Differs: joins and leaves are reported for users, not for each connection.

import GrapevineCore

extension GossipNode {
  /// Returns the presence list of a room. The name may be any text, and names are compared by their bytes.
  ///
  /// You do not create or delete rooms. A room without connections and followers uses no memory.
  public nonisolated func presence(_ room: String) -> Presence {
    Presence(node: self, format: PresenceFormat(room: room))
  }

  /// The users who are online in a room, on all members.
  ///
  /// A user is online until their last connection ends. The list is eventually consistent: during a
  /// partition, each side lists the users that are connected to it.
  public struct Presence: Sendable {
    /// A user and their connections.
    public struct User: Sendable {
      /// The name that was passed to `track`. Two users may have names that `==` considers equal, such as
      /// the two Unicode spellings of "é"; compare `utf8` to tell them apart.
      public let name: String
      /// The metadata of each connection, oldest connection first. It has at least one element.
      public let metadata: [[String: String]]
    }

    /// A change to the users of a room.
    public enum Change: Sendable {
      /// The user has come online, or was online when you began to follow the room.
      case joined(User)
      /// The user is still online, but has different connections or metadata.
      case updated(User)
      /// The user's last connection has ended. The metadata is that of the previous change for this user.
      case left(User)
    }

    let node: GossipNode
    let format: PresenceFormat

    /// Adds a connection of a user to the room.
    ///
    /// The connection ends when you call `untrack()` or release it, and when this node leaves or fails.
    ///
    /// - Throws: `TupleError.full` if the map has no room for another connection, `TupleError.valueTooLong` if
    ///   the names and metadata together exceed the limit of a value, or another error of `Tuples.publish`.
    ///   Nothing was tracked then, even if the task was cancelled.
    public nonisolated(nonsending) func track(
      _ user: String, metadata: [String: String] = [:]
    ) async throws -> Connection {
      let key: TupleKey = format.makeKey()
      try await node.tuples.publish(
        key, format.encode(user: user, metadata: metadata), lifetime: .ephemeral, acknowledged: .taken)
      return Connection(key: key, user: user, format: format, node: node)
    }

    /// Returns the users who are online, sorted by the bytes of their names. It waits until the node is ready.
    public func list() async -> [User] {
      var roster: PresenceRoster = PresenceRoster(format)
      for tuple in await node.tuples.all(prefix: format.prefix) { roster.set(tuple.value, at: tuple.name) }
      return roster.users
    }

    /// Returns a `joined` for each user who is online, followed by all later changes.
    ///
    /// A slow reader skips intermediate states, but always arrives at the current list. Each call returns a
    /// new sequence for one reader. It finishes when the node leaves or the reader's task is cancelled.
    public func changes() async -> AsyncStream<Change> {
      let watch: TupleWatch = await node.tuples.watch(.prefix(format.prefix))
      let follower: PresenceFollower = PresenceFollower(watch, format)
      return AsyncStream(unfolding: { await follower.next() })
    }
  }
}
