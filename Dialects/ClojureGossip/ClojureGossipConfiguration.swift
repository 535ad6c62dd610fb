// The limits and times of a peer of the Clojure gossip.

import GrapevineCore

/// How a peer of the Clojure gossip is set up.
public struct ClojureGossipConfiguration: Sendable {
  /// Copies of a subscription that its contact sends beside the one to each member of its view, the paper's c; 0 to
  /// 64. Views have about (c+1) ln n members.
  ///
  /// Default: 10, the original's constant (2015).
  public var copies = 10
  /// Members that the view holds at most. Default: 64, which is (c+1) ln n for 300 members.
  public var viewLimit = 64
  /// Members of the view that one IP address has had us take and that were never heard from, at most.
  ///
  /// Default: 16, a fourth of the view.
  public var introductionLimit = 16
  /// Times that a peer passes the same subscription on, in the time below.
  ///
  /// All copies count. With c = 10 small groups have more copies than this, so their views stay below (c+1) ln n.
  ///
  /// Default: 10 (SCAMP, IEEE Trans. Computers 52(2), 2003).
  public var sightingLimit = 10
  /// The time after which a subscription of the same subscriber is a new one.
  ///
  /// Default: 8 s. Copies are under way for less, and newcomers try again after more.
  public var subscriptionInterval = Duration.seconds(8)
  /// The time between two heartbeats to the members of the view; below four times the check interval of any peer.
  ///
  /// Default: 5 min (README of the original, 2015).
  public var heartbeatInterval = Duration.seconds(300)
  /// The time between two counts of the beats that are left: after ten without a heartbeat, or five at first, a
  /// peer takes itself for isolated and subscribes again.
  ///
  /// Default: 5 min (README of the original, 2015).
  public var checkInterval = Duration.seconds(300)
  /// The time that a newcomer waits for somebody to hold it before it subscribes again, at the next contact; twice
  /// as long each time.
  ///
  /// Default: 10 s. A peer of ours says so at once.
  public var contactPatience = Duration.seconds(10)
  /// Subscriptions of a newcomer at most. Default: 3. Originals never say that they hold somebody.
  public var contactAttempts = 3
  /// The time for which a text is known after it was last heard: meanwhile it is one message.
  ///
  /// Default: 10 min. Originals repeat texts for ever, which keeps these known.
  public var textLifetime = Duration.seconds(600)
  /// Texts that are known at most. Default: 4,096, which needs 2 MiB.
  public var textLimit = 4_096
  /// New messages and subscriptions that are taken from one peer, per second; as many at once.
  ///
  /// Default: 200. A storm of known texts costs nothing of it.
  public var peerRate = 200
  /// Subscriptions of all peers together that are treated as their contact, per second; as many at once.
  ///
  /// Default: 20. Each makes up to c + v copies.
  public var subscriptionRate = 20
  /// Peers that anything is remembered of. Default: 256, four times the view.
  public var peerLimit = 256
  /// Datagrams that may wait to be sent. Default: 4,096, which needs 2 MiB.
  public var outboundLimit = 4_096

  /// The time between two heartbeats to peers of ours; 100 ms to 1 h. A peer that no holder has sent anything for four
  /// of these subscribes again. Nil leaves only the original's rules, and peers of ours are those in `ours`.
  ///
  /// Default: 5 s. An isolated peer tries twice within a minute.
  public var livenessInterval: Duration? = .seconds(5)
  /// Peers that count as ours before they are recognized. Leases and walks work only between peers of ours.
  ///
  /// Default: none.
  public var ours: Set<Endpoint> = []
  /// The time for which peers of ours hold this one, which subscribes again shortly before; nil for as long as they
  /// live. 10 s to 10^6 s.
  ///
  /// Default: nil. Originals know no lease.
  public var lease: Duration?
  /// Steps that a subscription walks among peers of ours before it is treated, so that it matters less which contact
  /// a newcomer knows; 0 to 64.
  ///
  /// Default: 0. Originals treat it at once.
  public var walkLength = 0

  /// Creates the default configuration.
  public init() {}

  /// The memory that a peer takes at most, in bytes.
  public var memoryBound: Int {
    (textLimit + outboundLimit) * (ClojureDatagram.lengthLimit + 64) + (peerLimit + viewLimit) * 256
  }
}
