// Changes of members, as applications read them.

import GrapevineCore

/// A change of a member.
public struct MemberEvent: Sendable, Equatable {
  /// The change, such as `joined` or `failed`.
  public var change: MemberChange
  /// The member after the change. When the node does not know this run of it any more, only its identity, address
  /// and status are set, and `protocolVersion` is 0.
  public var member: Member

  /// Creates an event.
  public init(change: MemberChange, member: Member) {
    self.change = change
    self.member = member
  }
}

/// The members at one moment, and the later changes.
public struct MemberWatch: Sendable {
  /// The members at the moment, this node included, by name or address text.
  public let present: [Member]
  /// The changes since, in order; ends when the node leaves. For one reader.
  ///
  /// A reader that falls 1,024 behind skips outdated changes, which `GossipNode.Statistics.eventsLost` counts. It still receives
  /// each member's latest arrival or departure, and the latest suspicion and update since then. The sequence ends when the
  /// unread changes concern over 65,536 members.
  public let events: AsyncStream<MemberEvent>
}

extension MemberWatch: AsyncSequence {
  /// An element of a watch, as in `Tuples.watch`: the present members, `upToDate`, and then changes.
  public enum Element: Sendable, Equatable {
    /// A member that was known when the watch began.
    case present(Member)
    /// All present members have been returned.
    case upToDate
    /// A later change.
    case changed(MemberEvent)
  }

  /// Creates an iterator, which reads ``events``.
  public func makeAsyncIterator() -> Iterator {
    Iterator(first: (present.map(Element.present) + [.upToDate])[...], events: events.makeAsyncIterator())
  }

  /// Returns the present members, and then waits for changes.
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
