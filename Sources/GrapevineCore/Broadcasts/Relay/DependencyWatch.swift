// Finds out whether a neighbour can receive messages only through this node, while this node's application is slow.
//
// A neighbour with another route soon receives the messages that this node refuses. So the watch notes which messages both are missing,
// and looks again later. A dependent neighbour then has all that this node could give it, but has not advanced beyond that by itself.

/// Compares the progress of this node and its neighbours at two moments.
struct DependencyWatch {
  /// The progress with one sender's messages at the first moment.
  private struct Sample {
    var origin: UInt64
    var slot: Int
    var ownFloor: UInt64
    var theirFloor: UInt64
  }

  private var samples: [Sample] = []
  /// When the samples were taken; nil before the first look.
  private var sampledAt: Instant?

  /// The time between the two moments: longer than a neighbour delays its digest, and than senders take to report a second slow member.
  static var interval: Nanoseconds { DigestPace.longest * 3 / 2 }

  mutating func reset() { if sampledAt != nil { self = DependencyWatch() } }

  /// Returns the neighbours that have waited for this node since the last look; nil if it is too early to tell.
  mutating func look(_ broadcasts: borrowing Broadcasts, _ links: borrowing Links, now: Instant) -> SlotSet? {
    if let sampledAt, now < sampledAt + Self.interval { return nil }
    var dependents: SlotSet = []
    for sample in samples where links.up.contains(sample.slot) {
      guard let place = broadcasts.streams.place(of: sample.origin, .reliable) else { continue }
      let (own, theirs): (UInt64, UInt64) = (
        broadcasts.streams[place].floor, broadcasts.streams[place, on: sample.slot].floor
      )
      // After a restart, this node may be fetching messages again that the neighbour already has.
      let reach: UInt64 = max(own, sample.theirFloor)
      if sample.ownFloor <= theirs, theirs <= reach, theirs < broadcasts.streams[place].knownHigh {
        dependents.insert(sample.slot)
      }
    }
    let isFirst: Bool = exchange(&sampledAt, with: now) == nil
    samples = Self.sample(broadcasts, links)
    return isFirst ? nil : dependents
  }

  /// Returns the neighbours' progress with the senders whose next message this node has refused.
  private static func sample(_ broadcasts: borrowing Broadcasts, _ links: borrowing Links) -> [Sample] {
    var samples: [Sample] = []
    for place in broadcasts.recovery.places.map({ Int($0) }) {
      let (stream, search): (Stream, Recovery.Search) = (
        broadcasts.streams[place], broadcasts.recovery[place]
      )
      guard search.isNextDeferred || search.refused == stream.floor &+ 1 else { continue }
      for slot in links.up where broadcasts.streams[place, on: slot].floor < stream.knownHigh {
        samples.append(
          Sample(
            origin: stream.origin, slot: slot, ownFloor: stream.floor,
            theirFloor: broadcasts.streams[place, on: slot].floor))
      }
    }
    return samples
  }
}
