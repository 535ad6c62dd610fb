// Messages of any length in the small world.

@testable import GrapevineCore

extension World {
  /// As `small`, with the default log.
  static var roomy: Configuration {
    var configuration = small
    let defaults = Configuration()
    (configuration.logBytes, configuration.logMessages) = (defaults.logBytes, defaults.logMessages)
    configuration.sequenceWindow = defaults.sequenceWindow
    return configuration
  }

  /// Broadcasts bytes as a driver does: it waits while the node has no room, for two minutes at most.
  @discardableResult
  func broadcast(
    bytes: [UInt8], from member: Member, topic: String = "", order: MessageOrder = .unordered,
    level: DeliveryLevel = .reliable, isTagged: Bool = false
  ) throws -> UInt64 {
    let topic = Array(topic.utf8)
    for _ in 0..<120_000 {
      let time = now
      do {
        let sequence = try bytes.withUnsafeBytes { bytes in
          try topic.withUnsafeBytes { topic in
            try member.node.broadcast(
              anyLength: bytes, topic: topic, order: order, level: level, isTagged: isTagged, now: time,
              into: &member.effects)
          }
        }
        settle(member)
        return sequence
      } catch BroadcastError.wouldBlock {
        run(1)
        sent.removeAll()
      }
    }
    throw BroadcastError.wouldBlock
  }

  /// Lets a member receive long datagrams only at a rate, with a burst of a tenth of a second.
  func throttle(_ member: Member, bytesPerSecond rate: UInt64) {
    var next = now
    isLost = { [unowned self] packet in
      guard packet.destination == member.endpoint, packet.bytes.count > 300 else { return false }
      guard next < now + 100 * Self.millisecond else { return true }
      next = max(next, now) + UInt64(packet.bytes.count) * Self.second / rate
      return false
    }
  }

  /// Lets a member receive only so many datagrams in each 10 ms.
  func throttle(_ member: Member, datagrams: Int) {
    var (period, count): (UInt64, Int) = (0, 0)
    isLost = { [unowned self] packet in
      guard packet.destination == member.endpoint, packet.bytes.count > 500 else { return false }
      if now.nanoseconds / 10_000_000 != period { (period, count) = (now.nanoseconds / 10_000_000, 0) }
      count += 1
      return count > datagrams
    }
  }
}

extension Member {
  /// The number of messages that it may have lost by leaving.
  var notHandedOver: Int { notices.first { $0.kind == .messagesNotHandedOver }?.count ?? 0 }
}
