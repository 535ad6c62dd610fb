// Changes of members, as applications read them.

import GrapevineCore

/// A membership change, such as a member joining or failing.
public struct MemberEvent: Sendable, Equatable {
  /// The change, such as `joined` or `failed`.
  public var change: MemberChange
  /// The member after the change.
  ///
  /// If the node no longer knows this process instance, only the ids, address and status are set, and
  /// `protocolVersion` is 0.
  public var member: Member

  /// Creates an event.
  public init(change: MemberChange, member: Member) {
    self.change = change
    self.member = member
  }
}

/// A snapshot of the member list, followed by all later changes.
public struct MemberWatch: Sendable {
  /// The members when the watch started, including this node, sorted by name or address.
  public let present: [Member]
  /// The changes after the snapshot, in order. The stream supports one reader, and finishes when the node
  /// leaves.
  ///
  /// If you fall 1,024 changes behind, the stream skips outdated changes, and counts them in
  /// `GossipNode.Statistics.eventsLost`. You still receive each member's latest arrival or departure, and its
  /// latest suspicion and update since then. The stream finishes early if more than 65,536 members have
  /// unread changes.
  public let events: AsyncStream<MemberEvent>
}

extension MemberWatch: AsyncSequence {
  /// An element of a watch. As with `Tuples.watch`, you receive the current members, then `upToDate`, and
  /// then changes.
  public enum Element: Sendable, Equatable {
    /// A member that was known when the watch began.
    case present(Member)
    /// Marks the end of the snapshot.
    case upToDate
    /// A later change.
    case changed(MemberEvent)
  }

  /// Creates an iterator, which reads ``events``.
  public func makeAsyncIterator() -> Iterator {
    Iterator(first: (present.map(Element.present) + [.upToDate])[...], events: events.makeAsyncIterator())
  }

  /// Returns the current members, and then waits for changes.
  public struct Iterator: AsyncIteratorProtocol {
    fileprivate var first: ArraySlice<Element>
    fileprivate var events: AsyncStream<MemberEvent>.Iterator

    /// Returns the next element; nil when the node has left or the task is cancelled.
    public mutating func next() async -> Element? { await next(isolation: #isolation) }

    /// Returns the next element; nil when the node has left or the task is cancelled.
    public mutating func next(isolation: isolated (any Actor)?) async -> Element? {
      if let element = first.popFirst() { return element }
      return await events.next(isolation: isolation).map(Element.changed)
    }
  }
}
