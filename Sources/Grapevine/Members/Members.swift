// The members of the cluster, for applications.

import GrapevineCore

extension GossipNode {
  /// The members of the cluster, as far as this node knows them.
  public nonisolated var members: Members { Members(node: self) }

  /// The id to which others address this member, and which it keeps across restarts; `identity` names one run. Nil until the
  /// node has founded or joined a cluster.
  public var id: StableID? { ownMember?.id }
}

extension Actor where Self == GossipNode {
  /// `members.all`, where a sequence is expected: `for member in await node.members`.
  @_disfavoredOverload
  public var members: [Member] { Member.sorted(self.client.driver.node.members) }
}

/// The members that a node knows: lists, look-ups and a sequence of changes.
///
/// Nodes learn of each other by gossip, so two of them may disagree for a moment. With
/// `Configuration.membership` nil there are no members. This value keeps its node alive; the sequences it
/// returns do not, and end with the node.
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

  init(node: GossipNode) { self.node = node }

  /// All known members, sorted by name or address text. This includes this node, and remembered members that
  /// have failed or left.
  public var all: [Member] {
    get async { Member.sorted(await node.knownMembers) }
  }

  /// The members that are alive or only suspected, this node included. They are sorted by name or address text.
  public var living: [Member] {
    get async { Member.sorted(await node.knownMembers.filter(\.isLiving)) }
  }

  /// Returns the living members that have the tag `tag`, with the value `value` unless that is nil. This node
  /// is included. They are sorted by name or address text.
  public func with(tag: String, _ value: String? = nil) async -> [Member] {
    Member.sorted(
      await node.knownMembers.filter { member in
        guard member.isLiving, let found = member.tags[tag] else { return false }
        return value == nil || value == found
      })
  }

  /// Returns the member with an id; nil when it is not known.
  public func member(_ id: StableID) async -> Member? { await node.knownMember(id) }

  /// Returns the member for the `sender` of a broadcast; nil when it has since left, failed or restarted.
  ///
  /// Waits up to 250 ms for a new member, whose first message may arrive before its announcement.
  public func member(_ sender: MemberID) async -> Member? { await node.introduced(sender) }

  /// Returns the member with a name, or at an address written as `host:port` with a numeric host; nil when
  /// none is known. Of several at one address, it returns the living one.
  public func member(named text: String) async -> Member? { await node.knownMember(named: text) }

  /// Returns the name of the member that sent a broadcast, or its address when it has none; the digits of
  /// `sender` when the member is not known.
  public func label(of sender: MemberID) async -> String { await member(sender)?.label ?? sender.description }

  /// Returns the name of the member that sent a direct message, or its address when it has none; the digits
  /// of `sender` when the member is not known.
  public func label(of sender: StableID) async -> String { await member(sender)?.label ?? sender.description }

  /// The number of members in each status.
  public var counts: MemberCounts {
    get async { await node.memberCounts }
  }

  /// Lifeguard's local health multiplier, which measures how much this node doubts itself: from 0 (healthy)
  /// to 8.
  public var localHealth: Int {
    get async { await node.localHealth }
  }

  /// This node as a member; nil while it does not know its own address.
  public var own: Member? {
    get async { await node.ownMember }
  }

  /// Changes of members from the moment this property is read, in order; ends when the node leaves.
  ///
  /// Each read returns a new sequence, for one reader. A slow reader skips outdated changes, as with
  /// ``MemberWatch/events``. `watch()` also returns the present members.
  public var events: AsyncStream<MemberEvent> { node.client.events.subscribeToMembers() }

  /// Returns the present members and the later changes, from which a reader of any speed builds the right list.
  public func watch() async -> MemberWatch { await node.watchMembers() }

  /// The round trips that this node has measured: to its neighbours, and to members that answered a probe of its own.
  public var roundTrips: [StableID: Duration] {
    get async { await node.roundTrips.mapValues { .nanoseconds(Int64(clamping: $0)) } }
  }

  /// Removes a member that has failed or left from all members' lists, for example a retired machine. It is
  /// listed again if it is alive. Members of commit 1868684 keep listing it for as long as they remember it.
  ///
  /// - Throws: `ForgetError`; nothing changed. `CancellationError`.
  public func forget(_ id: StableID) async throws {
    try await node.retry { try $0.forget(id) }
  }

  /// Replaces all tags of this node.
  ///
  /// - Throws: `MemberDataError` when they exceed `Member.tagLimit` bytes; then nothing changed.
  public func setTags(_ tags: [String: String]) async throws(MemberDataError) {
    try await node.withClient { client throws(MemberDataError) in
      let before: [String: String] = client.driver.node.ownTags
      try client.driver.setTags(tags)
      client.report()
      if tags != before, let own = client.driver.node.ownMember { client.events.didUpdate(own: own) }
    }
  }
}

// On the node's thread.
extension GossipNode {
  fileprivate var knownMembers: [Member] { client.driver.node.members }
  fileprivate var memberCounts: MemberCounts { client.driver.node.memberCounts }
  fileprivate var localHealth: Int { client.driver.node.localHealth }
  fileprivate var ownMember: Member? { client.driver.ownMember }
  fileprivate var roundTrips: [StableID: Nanoseconds] { client.driver.node.roundTrips }
  fileprivate func knownMember(_ id: StableID) -> Member? { client.driver.node.member(id) }
  fileprivate func knownMember(named text: String) -> Member? { client.driver.member(named: text) }
  fileprivate func watchMembers() -> MemberWatch { client.watchMembers() }
}
