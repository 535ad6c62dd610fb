// Events, from the node's thread to their readers. A reader that falls behind loses the oldest, but no gap, and no member's
// latest state.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// An event, and for a change of a member all that is known of the member.
package struct ReportedEvent: Sendable {
  package let event: Event
  package let member: MemberEvent?
}

/// The events for one reader. A cancelled task still receives those that are queued.
package struct EventReader: Sendable {
  /// The events that a reader receives.
  package enum Scope: Sendable {
    /// All events, without `ReportedEvent.member`.
    case events
    case members
    /// As `members`, and the changes of this node's own tags.
    case list
    case both

    fileprivate var hasOnlyMembers: Bool { self == .members || self == .list }
  }

  fileprivate let reading: Subscription<EventQueue>

  /// Returns the oldest event; nil at the end, or when the task is cancelled while it waits.
  package nonisolated(nonsending) func next() async -> ReportedEvent? { await reading.queue.next() }
}

/// Sends each event to every reader. Any thread may send or subscribe.
final class EventFeed: Sendable {
  private let readers = ReaderRegistry<EventQueue>()
  /// The readers when the feed ended. They may still have events to read.
  private let lastReaders: Mutex<[EventQueue]> = Mutex([])
  private let lost = Atomic<UInt64>(0)

  /// Events that readers lost by falling behind.
  var lostCount: UInt64 { lost.load(ordering: .relaxed) }

  /// Whether a reader needs the member of a change.
  var wantsMembers: Bool { readers.all.contains { $0.scope != .events } }

  func send(_ event: Event, member: MemberEvent? = nil) {
    send(event, member: member) { !$0.hasOnlyMembers || member != nil }
  }

  /// Tells the readers that keep a list of members that this node has changed. The core has no event for that.
  func didUpdate(own member: Member) {
    let event: Event = .member(.updated, member.id, member.run, member.endpoint)
    send(event, member: MemberEvent(change: .updated, member: member)) { $0 == .list }
  }

  private func send(_ event: Event, member: MemberEvent?, to isWanted: (EventReader.Scope) -> Bool) {
    for reader in readers.all where isWanted(reader.scope) {
      let dropped: Int = reader.push(
        ReportedEvent(event: event, member: reader.scope == .events ? nil : member))
      lost.wrappingAdd(UInt64(dropped), ordering: .relaxed)
    }
  }

  /// The gaps that wait for a reader that has begun to read, or that it is handling.
  var unhandledGaps: [Event] { (readers.all + lastReaders.withLock { $0 }).flatMap(\.unhandledGaps) }

  /// Returns a reader of later events, which ends with the feed.
  func reader(of scope: EventReader.Scope) -> EventReader {
    let queue = EventQueue(scope)
    let id: UInt64? = readers.add(queue)
    if id == nil { queue.finish() }
    return EventReader(reading: Subscription(queue) { [weak readers] in if let id { readers?.remove(id) } })
  }

  /// Returns all later events.
  func subscribe() -> AsyncStream<Event> {
    AsyncStream { [reader = reader(of: .events)] in await reader.next()?.event }
  }

  /// Returns all later changes of members.
  func subscribeToMembers(_ scope: EventReader.Scope = .members) -> AsyncStream<MemberEvent> {
    AsyncStream { [reader = reader(of: scope)] in await reader.next()?.member }
  }

  /// Ends all sequences.
  func finish() {
    let last: [EventQueue] = readers.finish()
    lastReaders.withLock { $0 += last }
    for reader in last { reader.finish() }
  }
}

/// The events that wait for one reader.
private final class EventQueue: Sendable {
  private struct State: ~Copyable, WaitedFor {
    var events = FrontQueue<ReportedEvent>()
    /// The gaps and the changes of members that were pushed out of `events`, which are older than these.
    var gaps = MergedGaps()
    var members = MergedMemberEvents()
    var waiters = Waiters<ReportedEvent?>()
    var isFinished = false
    var wasRead: Bool = false
    /// The event that the reader got last, until it asks for the next one.
    var atWork: Event?

    /// Removes the oldest event; returns nil when the reader must wait.
    mutating func next() -> ReportedEvent?? {
      let next: ReportedEvent? =
        gaps.popFirst().map { ReportedEvent(event: $0, member: nil) } ?? members.popFirst()
        ?? events.popFirst()
      (wasRead, atWork) = (true, next?.event)
      return next != nil || isFinished ? .some(next) : nil
    }
  }

  let scope: EventReader.Scope
  private let state = Mutex(State())

  /// Events that are queued at most, besides the merged ones. Chosen here: as for the other feeds.
  private static var limit: Int { 1_024 }

  init(_ scope: EventReader.Scope) { self.scope = scope }

  /// Appends an event, and returns the number of events that the reader loses by that.
  func push(_ event: ReportedEvent) -> Int {
    let (waiter, dropped) = state.withLock { state -> (UnsafeContinuation<ReportedEvent?, Never>?, Int) in
      guard !state.isFinished else { return (nil, 1) }
      if let waiter = state.waiters.takeFirst() {
        state.atWork = event.event
        return (waiter, 0)
      }
      state.events.append(event)
      guard state.events.count > Self.limit, let oldest = state.events.popFirst() else { return (nil, 0) }
      guard let change = oldest.member, !state.members.isFull else {
        // A list that can no longer become right must not pass for right.
        state.isFinished = scope.hasOnlyMembers
        return (nil, state.gaps.add(oldest.event) ? 0 : 1)
      }
      return (nil, state.members.add(oldest, change))
    }
    waiter?.resume(returning: event)
    return dropped
  }

  nonisolated(nonsending) func next() async -> ReportedEvent? {
    if let event = await state.wait(cancelled: nil, unless: { $0.next() }) { return event }
    return state.withLock { $0.next() } ?? nil
  }

  var unhandledGaps: [Event] {
    state.withLock { state in
      guard state.wasRead else { return [] }
      let events: [Event] = state.events.waiting.map(\.event) + (state.atWork.map { [$0] } ?? [])
      return state.gaps.all + events.filter { if case .gap = $0 { true } else { false } }
    }
  }

  func finish() {
    let waiting = state.withLock { state in
      state.isFinished = true
      return state.waiters.takeAll()
    }
    for waiter in waiting { waiter.resume(returning: nil) }
  }
}

/// One gap for each origin, which spans all that were added and has the latest cause.
private struct MergedGaps {
  private var gaps: [MemberID: (first: UInt64, last: UInt64, missing: UInt64, cause: Event.GapCause)] = [:]
  private var origins = FrontQueue<MemberID>()

  /// The most origins. Chosen here: twice the default `streamCapacity`, in 3 MiB.
  private static var limit: Int { 65_536 }

  /// Adds an event if it is a gap, and returns whether it did.
  mutating func add(_ event: Event) -> Bool {
    guard case .gap(let origin, let first, let last, let missing, let cause) = event else { return false }
    if let known = gaps[origin] {
      gaps[origin] = (min(known.first, first), max(known.last, last), known.missing &+ missing, cause)
      return true
    }
    guard gaps.count < Self.limit else { return false }
    gaps[origin] = (first, last, missing, cause)
    origins.append(origin)
    return true
  }

  var all: [Event] {
    gaps.map { .gap(origin: $0, first: $1.first, last: $1.last, missing: $1.missing, cause: $1.cause) }
  }

  mutating func popFirst() -> Event? {
    guard let origin = origins.popFirst(), let gap = gaps.removeValue(forKey: origin) else { return nil }
    return .gap(origin: origin, first: gap.first, last: gap.last, missing: gap.missing, cause: gap.cause)
  }
}
