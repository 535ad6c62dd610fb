// The members of the cluster, for applications.

import GrapevineCore

extension GossipNode {
  /// This node's view of the cluster's members.
  public nonisolated var members: Members { Members(node: self) }

  /// The id that other members use to address this member; nil until the node has joined or bootstrapped a
  /// cluster.
  ///
  /// It stays the same across restarts, whereas `identity` identifies one process instance.
  public var id: StableID? { client.driver.ownMember?.id }
}

extension Actor where Self == GossipNode {
  /// The same list as `members.all`, so that you can write `for member in await node.members`.
  @_disfavoredOverload
  public var members: [Member] { Member.sorted(self.client.driver.node.members) }
}

/// A node's member list. Use it to look up members, and to watch them join, fail and leave.
///
/// Membership spreads by gossip, so two nodes may briefly disagree. If `Configuration.membership` is nil, the
/// list is empty.
///
/// This value holds a strong reference to its node. The sequences that it returns do not, and they finish
/// when the node stops.
///
/// ## Topics
///
/// ### Members
///
/// - ``MemberStatus``
/// - ``MemberCounts``
///
/// ### Changes
///
/// - ``MemberWatch``
/// - ``MemberEvent``
/// - ``MemberChange``
///
/// ### Errors
///
/// - ``ForgetError``
/// - ``MemberDataError``
public struct Members: Sendable {
  let node: GossipNode

  private var known: [Member] {
    get async { await node.runIsolated { $0.driver.node.members } }
  }

  /// All known members, sorted by name or address. The list includes this node, and members that have failed
  /// or left but are still remembered.
  public var all: [Member] {
    get async { Member.sorted(await known) }
  }

  /// The members that are alive or suspected, including this node, sorted by name or address.
  public var living: [Member] {
    get async { Member.sorted(await known.filter(\.isLiving)) }
  }

  /// Returns the living members with a tag, sorted by name or address. The result can include this node.
  ///
  /// For example, `with(tag: "role", "web")` matches one value, and `with(tag: "role")` matches any value.
  public func with(tag: String, _ value: String? = nil) async -> [Member] {
    Member.sorted(
      await known.filter { member in
        guard member.isLiving, let found = member.tags[tag] else { return false }
        return value == nil || value == found
      })
  }

  /// Returns the member with this id; nil if the member is unknown.
  public func member(_ id: StableID) async -> Member? { await node.runIsolated { $0.driver.node.member(id) } }

  /// Returns the member that sent a broadcast; nil if it has since left, failed or restarted.
  ///
  /// A new member's first message can arrive before the news that it joined, so this method waits up to
  /// 250 ms for an unknown sender.
  public func member(_ sender: MemberID) async -> Member? { await node.introduced(sender) }

  /// Returns the member with this name or numeric `host:port` address; nil if no such member is known.
  ///
  /// If several members have used the address, this method returns the living member.
  public func member(named text: String) async -> Member? {
    await node.runIsolated { $0.driver.member(named: text) }
  }

  /// Returns a label for the sender of a broadcast: its name, or its address if it has no name. For an
  /// unknown member, the label is the id in hexadecimal.
  public func label(of sender: MemberID) async -> String { await member(sender)?.label ?? sender.description }

  /// Returns a label for the sender of a direct message: its name, or its address if it has no name. For an
  /// unknown member, the label is the id in hexadecimal.
  public func label(of sender: StableID) async -> String { await member(sender)?.label ?? sender.description }

  /// The number of members in each status.
  public var counts: MemberCounts {
    get async { await node.runIsolated { $0.driver.node.memberCounts } }
  }

  /// This node's estimate of its own health, from 0 (healthy) to 8. This is Lifeguard's local health
  /// multiplier.
  public var localHealth: Int {
    get async { await node.runIsolated { $0.driver.node.localHealth } }
  }

  /// This node's own entry in the member list; nil until the node knows its own address.
  public var own: Member? {
    get async { await node.runIsolated { $0.driver.ownMember } }
  }

  /// Future membership changes, in order. To also receive the current members, use `watch()`.
  ///
  /// Each access returns a new stream for one reader, which finishes when the node leaves. A slow reader
  /// skips outdated changes, as described for ``MemberWatch/events``.
  public var events: AsyncStream<MemberEvent> { node.client.events.subscribeToMembers() }

  /// Returns the current members and all later changes. If you apply the changes to the snapshot, you arrive
  /// at the correct list even if you read slowly.
  public func watch() async -> MemberWatch { await node.runIsolated { $0.watchMembers() } }

  /// The round-trip times that this node has measured to its neighbours, and to members that answered its
  /// probes.
  public var roundTrips: [StableID: Duration] {
    get async {
      await node.runIsolated { $0.driver.node.roundTrips }.mapValues { .nanoseconds(Int64(clamping: $0)) }
    }
  }

  /// Removes a failed or departed member from the member lists of the whole cluster, for example after you
  /// retire a machine.
  ///
  /// If the member turns out to be alive, it is listed again.
  ///
  /// - Throws: `ForgetError` if the member was not removed, or `CancellationError`.
  public func forget(_ id: StableID) async throws {
    try await node.retry { try $0.forget(id) }
  }

  /// Replaces all of this member's tags.
  ///
  /// - Throws: `MemberDataError` if the tags exceed `Member.tagLimit` bytes. The old tags then remain.
  public func setTags(_ tags: [String: String]) async throws(MemberDataError) {
    try await node.withClient { client throws(MemberDataError) in
      let before: [String: String] = client.driver.node.ownTags
      try client.driver.setTags(tags)
      client.report()
      if tags != before, let own = client.driver.node.ownMember { client.events.didUpdate(own: own) }
    }
  }
}
