// Events, from the node's thread to their readers. A reader that falls behind loses the oldest, but no gap.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Sends each event to every reader. Any thread may send or subscribe.
final class EventFeed: Sendable {
  private let readers = ReaderRegistry<EventQueue>()
  /// The readers when the feed ended. They may still have events to read.
  private let lastReaders: Mutex<[EventQueue]> = Mutex([])
  private let lost = Atomic<UInt64>(0)

  /// Events that readers lost by falling behind.
  var lostCount: UInt64 { lost.load(ordering: .relaxed) }

  func send(_ event: Event) {
    for reader in readers.all where !reader.push(event) { lost.wrappingAdd(1, ordering: .relaxed) }
  }

  /// The gaps that wait for a reader that has begun to read, or that it is handling.
  var unhandledGaps: [Event] { (readers.all + lastReaders.withLock { $0 }).flatMap(\.unhandledGaps) }

  /// Returns all later events. The sequence ends with the feed.
  func subscribe() -> AsyncStream<Event> {
    let queue = EventQueue()
    guard let id = readers.add(queue) else { return AsyncStream { $0.finish() } }
    let reading = Subscription(queue) { [weak readers] in readers?.remove(id) }
    return AsyncStream { await reading.queue.next() }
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
    var events = FrontQueue<Event>()
    /// The gaps that were pushed out of `events`, which are older than these.
    var gaps = MergedGaps()
    var waiters = Waiters<Event?>()
    var isFinished = false
    var wasRead: Bool = false
    /// The event that the reader got last, until it asks for the next one.
    var atWork: Event?
  }

  private let state = Mutex(State())

  /// Events that are queued at most, besides a gap for each origin. Chosen here: as for the other feeds.
  private static var limit: Int { 1_024 }

  /// Appends an event; returns false when that dropped an older one.
  func push(_ event: Event) -> Bool {
    let (waiter, isKept) = state.withLock { state -> (UnsafeContinuation<Event?, Never>?, Bool) in
      if let waiter = state.waiters.takeFirst() {
        state.atWork = event
        return (waiter, true)
      }
      state.events.append(event)
      guard state.events.count > Self.limit, let oldest = state.events.popFirst() else { return (nil, true) }
      return (nil, state.gaps.add(oldest))
    }
    waiter?.resume(returning: event)
    return isKept
  }

  /// Returns the oldest event; nil at the end, or when the task is cancelled while it waits.
  nonisolated(nonsending) func next() async -> Event? {
    await state.wait(cancelled: nil) { state in
      (state.wasRead, state.atWork) = (true, state.gaps.popFirst() ?? state.events.popFirst())
      if let event = state.atWork { return .some(event) }
      return state.isFinished ? .some(nil) : nil
    }
  }

  var unhandledGaps: [Event] {
    state.withLock { state in
      guard state.wasRead else { return [] }
      let events: [Event] = state.events.waiting + (state.atWork.map { [$0] } ?? [])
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

/// One gap for each origin, which spans all that were added.
private struct MergedGaps {
  private var gaps: [MemberID: (first: UInt64, last: UInt64, missing: UInt64)] = [:]
  private var origins = FrontQueue<MemberID>()

  /// The most origins. Chosen here: twice the default `streamCapacity`, in 3 MiB.
  private static var limit: Int { 65_536 }

  /// Adds an event if it is a gap, and returns whether it did.
  mutating func add(_ event: Event) -> Bool {
    guard case .gap(let origin, let first, let last, let missing) = event else { return false }
    if let known = gaps[origin] {
      gaps[origin] = (min(known.first, first), max(known.last, last), known.missing &+ missing)
      return true
    }
    guard gaps.count < Self.limit else { return false }
    gaps[origin] = (first, last, missing)
    origins.append(origin)
    return true
  }

  var all: [Event] { gaps.map { .gap(origin: $0, first: $1.first, last: $1.last, missing: $1.missing) } }

  mutating func popFirst() -> Event? {
    guard let origin = origins.popFirst(), let gap = gaps.removeValue(forKey: origin) else { return nil }
    return .gap(origin: origin, first: gap.first, last: gap.last, missing: gap.missing)
  }
}
