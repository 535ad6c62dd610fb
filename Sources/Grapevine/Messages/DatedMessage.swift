// When messages were sent, as applications read it.

import GrapevineCore
import GrapevineTransport

/// A broadcast message that records when it was sent.
///
/// The time does not depend on synchronised clocks, because each member that forwards a message reports how
/// long it held the message.
public protocol DatedMessage {
  /// When the message was sent, in coarse units; see `sentAt`.
  var sentTime: CoarseTime { get }
  /// Flags that mark the message as typed, as history, or as a possible duplicate.
  var traits: DeliveryTraits { get }
}

extension DatedMessage {
  /// When the message was sent, in milliseconds since 1970 (UTC) on this machine's clock. It is accurate to
  /// about 0.1 s.
  public var sentAt: UInt64 {
    let age = sentTime.age(at: MonotonicClock.now()) / 1_000_000
    let now = WallClock.milliseconds()
    return now > age ? now - age : 0
  }

  /// Whether the message was sent before this member first joined the cluster.
  ///
  /// For a member with a data directory, a restart does not count as a first join. When `grapevine join`
  /// merges two clusters, each treats the other's earlier messages as history.
  public var isHistory: Bool { traits.contains(.history) }

  /// Whether the message may be a duplicate that your program received before a restart.
  ///
  /// This happens with a data directory, if the previous process was killed before it recorded the message as
  /// handled, or if it left when only some of its loops had received the message.
  public var mayBeRepeated: Bool { traits.contains(.repeated) }
}
