// When messages were sent, as applications read it.

import GrapevineCore
import GrapevineTransport

/// A broadcast message that carries the time when it was sent.
///
/// Members report to each other how long they held a message, so no two clocks have to agree. Versions that
/// do not report it count as having held it for no time.
public protocol DatedMessage {
  /// When it was sent, in coarse units.
  var sentTime: CoarseTime { get }
  /// Whether it is a typed message, and whether it is history or may be a repetition.
  var traits: DeliveryTraits { get }
}

extension DatedMessage {
  /// When it was sent, in milliseconds since 1970 (UTC) by this machine's clock; to about 0.1 s.
  public var sentAt: UInt64 {
    let age = sentTime.age(at: MonotonicClock.now()) / 1_000_000
    let now = WallClock.milliseconds()
    return now > age ? now - age : 0
  }

  /// Whether it was sent before this member first joined the cluster. With a data directory that is the first run.
  /// When `grapevine join` makes two clusters one, the earlier messages of each are history in the other.
  public var isHistory: Bool { traits.contains(.history) }

  /// Whether the application may have received it already. That happens when an earlier run with the same
  /// data directory was killed before it recorded the message as handled, or left while only some of its loops had it.
  public var mayBeRepeated: Bool { traits.contains(.repeated) }
}
