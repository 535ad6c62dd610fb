// The link between a site and the rest of a virtual network.

import GrapevineCore

/// The link behind which the processes of one site live. They share its two queues, and reach each other without it.
package struct AccessLink: Sendable, Equatable {
  /// The rate and the queue away from the site, and towards it; nil for no limit. They count the headers of packets too.
  package var up: Bandwidth?
  package var down: Bandwidth?
  /// The delay in each direction, and how much each packet may need in addition. Packets can overtake each other by that.
  package var delay: Nanoseconds = 0
  package var jitter: Nanoseconds = 0
  /// The share of packets that is lost by chance in each direction, behind the queue.
  package var loss: Double = 0
  /// The longest packet that passes. Longer ones vanish, as behind a tunnel that drops fragments.
  package var mtu: Int = .max

  /// The bytes of the headers of IPv4 and UDP (RFC 791 §3.1, RFC 768).
  package static let headerBytes: Int = 28

  package init() {}
}

/// One direction of an access link, with its queue.
struct AccessWay {
  private let link: AccessLink
  private let bandwidth: Bandwidth?
  /// When everything in the queue has left.
  private var free: Instant = Instant()
  /// The packets that reached the queue, and those of them that found no room.
  private(set) var packets: Int = 0
  private(set) var drops: Int = 0

  /// What happens to a packet.
  enum Outcome {
    case arrives(Instant)
    case overflows
    case isLost
  }

  init(_ link: AccessLink, _ bandwidth: Bandwidth?) { (self.link, self.bandwidth) = (link, bandwidth) }

  /// Passes a packet that enters at `now`. Calls must be in the order of time.
  mutating func pass(bytes: Int, now: Instant, using generator: inout Generator) -> Outcome {
    guard bytes <= link.mtu else { return .isLost }
    packets += 1
    var departure = now
    if let bandwidth {
      guard let time = bandwidth.departure(of: bytes, now: now, free: free) else {
        drops += 1
        return .overflows
      }
      (departure, free) = (time, time)
    }
    if link.loss > 0, generator.chance(link.loss) { return .isLost }
    let jitter = link.jitter > 0 ? Nanoseconds(generator.below(Int(link.jitter) + 1)) : 0
    return .arrives(departure + link.delay + jitter)
  }
}

/// Some processes behind one access link.
package final class Site {
  let link: AccessLink
  var up: AccessWay
  var down: AccessWay

  package init(_ link: AccessLink) {
    self.link = link
    (up, down) = (AccessWay(link, link.up), AccessWay(link, link.down))
  }
}
