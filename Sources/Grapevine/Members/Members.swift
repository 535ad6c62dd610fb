// The members of the cluster, for applications.

import GrapevineCore

extension GossipNode {
  /// The members of the cluster, as far as this node knows them.
  public nonisolated var members: Members { Members(node: self) }
}

extension Actor where Self == GossipNode {
  /// `members.all`, where a sequence is expected: `for member in await node.members`.
  @_disfavoredOverload
  public var members: [Member] { Member.sorted(self.client.driver.node.members) }
}

/// The members that a node knows: lists, look-ups and a sequence of changes.
///
/// Nodes learn of each other by gossip, so two of them may disagree for a moment. With `Configuration.membership` nil
/// there are no members. This value keeps its node alive; the sequences it gives out do not, and end with the node.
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

  /// Every member that is known, this node and those that are gone but remembered included, by name or address
  /// text.
  public var all: [Member] {
    get async { Member.sorted(await node.knownMembers) }
  }

  /// The members that are there, this node included, which have the tag `tag`; when `value` is given, with that
  /// value. By name or address text.
  public func with(tag: String, _ value: String? = nil) async -> [Member] {
    Member.sorted(
      await node.knownMembers.filter { member in
        guard member.isLiving, let found = member.tags[tag] else { return false }
        return value == nil || value == found
      })
  }

  /// The member of the given id; nil when it is not known.
  public func member(_ id: StableID) async -> Member? { await node.knownMember(id) }

  /// The member that sent something, by the `sender` of a broadcast; nil when it has gone since, or begun another run.
  ///
  /// Waits up to 250 ms for a newcomer, whose first message may come before the news about it.
  public func member(_ sender: MemberID) async -> Member? { await node.introduced(sender) }

  /// The member of the given name or at the given address, written as `host:port` with a numeric host; of several
  /// at one address the one that lives. Nil when none is known.
  public func member(named text: String) async -> Member? { await node.knownMember(named: text) }

  /// The name of the member that sent a broadcast, or its address when it has none; the digits of `sender` when the member
  /// is not known.
  public func label(of sender: MemberID) async -> String { await member(sender)?.label ?? sender.description }

  /// The name of the member that said something to this one, or its address when it has none; the digits of `sender` when
  /// the member is not known.
  public func label(of sender: StableID) async -> String { await member(sender)?.label ?? sender.description }

  /// The number of members in each status.
  public var counts: MemberCounts {
    get async { await node.memberCounts }
  }

  /// Lifeguard's local health multiplier, which is how much this node doubts itself: 0, well, to 8.
  public var localHealth: Int {
    get async { await node.localHealth }
  }

  /// This node as a member; nil while it does not know its own address.
  public var own: Member? {
    get async { await node.ownMember }
  }

  /// Changes of members from the moment this property is read, in order; ends when the node leaves.
  ///
  /// Each read makes a sequence of its own, for one reader. One that falls 1,024 behind loses the oldest, which
  /// `GossipNode.Statistics.eventsLost` counts. `watch()` gives the present members with it.
  public var events: AsyncStream<MemberEvent> { node.client.members.subscribe() }

  /// The members now and all later changes, without a gap or a repetition.
  public func watch() async -> MemberWatch { await node.watchMembers() }

  /// The round trips that this node has measured: to its neighbours, and to members that answered a probe of its own.
  public var roundTrips: [StableID: Duration] {
    get async { await node.roundTrips.mapValues { .nanoseconds(Int64(clamping: $0)) } }
  }

  /// Has all members forget one that has failed or left, such as a machine that was given away. It is listed again when
  /// it lives. Members of commit 1868684 go on listing it for as long as they remember it.
  ///
  /// - Throws: `ForgetError`; nothing changed. `CancellationError`.
  public func forget(_ id: StableID) async throws {
    try await node.retry { try $0.forget(id) }
  }

  /// Says something else of this node from now on: replaces all tags.
  ///
  /// - Throws: `MemberDataError` when they take more than `Member.tagLimit` bytes; then nothing changed.
  public func setTags(_ tags: [String: String]) async throws(MemberDataError) {
    try await node.withClient { client throws(MemberDataError) in
      try client.driver.setTags(tags)
      client.report()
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
