// The next events in virtual time.

import GrapevineCore

/// One thing that will happen.
struct SimulationEvent {
  enum Kind: UInt8 {
    /// The node's deadline.
    case timer
    /// A datagram arrives.
    case arrival
    /// A step of the scenario.
    case action
    /// The end of a pause or a block.
    case resume
    /// A datagram reaches the access link of its destination.
    case access
  }

  var time: Instant
  var kind: Kind
  /// The node, or the number of the action.
  var target: Int32
  /// Arrivals: where the datagram came from, its bytes, owned by the event, and their number.
  var source: Int32 = 0
  var length: Int32 = 0
  var bytes: UnsafeMutableRawPointer?
}

/// A 4-ary heap of events, earliest first. What is moved in it are tickets, which are shorter than events.
struct EventQueue {
  /// When an event happens, in which order it was scheduled, and its place, from the highest bits down. So one comparison
  /// says which event is first, and a run is a function of its seed.
  private typealias Ticket = UInt128
  private static var placeBits: UInt128 { 28 }
  private static func place(_ ticket: Ticket) -> Int { Int(ticket & (1 << placeBits - 1)) }
  private static func time(_ ticket: Ticket) -> Instant {
    Instant(nanoseconds: UInt64(truncatingIfNeeded: ticket >> 64))
  }

  private var heap: [Ticket] = []
  private var events: [SimulationEvent] = []
  /// Places of events that are over.
  private var free: [Int] = []
  private var scheduled = 0

  var isEmpty: Bool { heap.isEmpty }
  var nextTime: Instant? { heap.first.map(Self.time) }

  mutating func schedule(
    _ kind: SimulationEvent.Kind, _ target: Int, at time: Instant, source: Int = 0,
    bytes: UnsafeMutableRawPointer? = nil, length: Int = 0
  ) {
    let event = SimulationEvent(
      time: time, kind: kind, target: Int32(target), source: Int32(source), length: Int32(length),
      bytes: bytes)
    let place = free.popLast() ?? events.count
    if place < events.count { events[place] = event } else { events.append(event) }
    scheduled += 1
    heap.append(Ticket(time.nanoseconds) << 64 | Ticket(scheduled) << Self.placeBits | Ticket(place))
    rise()
  }

  /// Moves the last ticket up to its place. Others move into the hole, so that each is copied once.
  private mutating func rise() {
    heap.withUnsafeMutableBufferPointer { heap in
      var child = heap.count - 1
      let ticket = heap[child]
      while child > 0 {
        let parent = (child - 1) / 4
        guard ticket < heap[parent] else { break }
        heap[child] = heap[parent]
        child = parent
      }
      heap[child] = ticket
    }
  }

  mutating func removeFirst() -> SimulationEvent? {
    guard let first = heap.first, let last = heap.popLast() else { return nil }
    if !heap.isEmpty { sink(last) }
    free.append(Self.place(first))
    return events[Self.place(first)]
  }

  /// Moves a ticket from the top down to its place.
  private mutating func sink(_ ticket: Ticket) {
    heap.withUnsafeMutableBufferPointer { heap in
      var parent = 0
      while parent * 4 + 1 < heap.count {
        let children = parent * 4 + 1..<min(parent * 4 + 5, heap.count)
        var best = children.lowerBound
        for child in children.dropFirst() { best = heap[child] < heap[best] ? child : best }
        guard heap[best] < ticket else { break }
        heap[parent] = heap[best]
        parent = best
      }
      heap[parent] = ticket
    }
  }
}
