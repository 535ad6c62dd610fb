// What the parts of `Broadcasts` borrow, without a node.

@testable import GrapevineCore

/// Three links, our own two streams, and a store for 64 messages. The stream at index 2 is that of another member.
final class Parts {
  let configuration: Configuration
  var links: Links
  var streams: StreamTable
  var store: MessageStore
  var generator = Generator(seed: 1)
  var now = Instant(nanoseconds: 100_000_000_000)

  static let origin: UInt64 = 99

  init(keptBytes: Int? = nil) {
    var configuration = Configuration()
    (configuration.logMessages, configuration.sequenceWindow, configuration.streamCapacity) = (64, 64, 8)
    configuration.keptBytes = keptBytes
    self.configuration = configuration
    links = Links(identity: MemberID(1), configuration: configuration, seed: 1, receiveWindow: 64)
    streams = StreamTable(capacity: 8, slots: configuration.linkSlots, seed: 1)
    store = MessageStore(configuration)
    var counters = Counters()
    var effects = Effects(for: World.small)
    for peer in 2...4 {
      links.assume(
        PeerRecord(id: UInt64(peer), endpoint: World.endpoint(peer)), now: now, counters: &counters,
        into: &effects)
    }
    for (origin, level) in [(1, DeliveryLevel.reliable), (1, .bestEffort), (Self.origin, .reliable)] {
      _ = streams.add(origin, level, now: now)
    }
  }

  func pass(milliseconds: UInt64) { now = now + milliseconds * 1_000_000 }

  /// Logs the next messages of a stream. A payload is the low byte of its number, and a full log evicts.
  func log(_ count: Int, of place: Int = 2, targets: SlotSet = []) {
    for _ in 0..<count {
      if !store.log.hasRoom(for: 1) {
        if store.log.needed == store.log.tail { store.releaseFirst() }
        store.evictOldest(streams)
      }
      let sequence = streams[place].floor + 1
      withUnsafeBytes(of: UInt8(truncatingIfNeeded: sequence)) {
        store.append(
          stream: place, sequence: sequence, targets: targets, hops: 1, isTagged: false, isFindable: true,
          sentAt: CoarseTime(now), payload: $0)
      }
      streams.didSend(sequence, at: place)
    }
  }
}
