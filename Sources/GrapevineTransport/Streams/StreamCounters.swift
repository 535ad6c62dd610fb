// Counters of streams.

/// Counters of a transport over streams since it was made.
public struct StreamCounters: Equatable, Sendable {
  /// Present connections, in any state.
  public var connections = 0
  /// Connections that this side opened and that were established.
  public var opened = 0
  /// Connections accepted from peers that greeted.
  public var accepted = 0
  /// Attempts to connect that failed.
  public var connectFailures = 0
  /// Connections that were refused or closed because there were too many.
  public var refusedConnections = 0
  /// Connections closed because they did not begin with a greeting of this protocol; over Unix sockets, also those
  /// that claimed the number of another user's socket.
  public var refusedHellos = 0
  /// Connections closed because their peer did not greet in time, or to make room for newer strangers.
  public var silentStrangers = 0
  /// Times that the node's Unix socket was made anew because its file was gone, as after its user has logged out.
  public var renewedSockets = 0
  /// Connections closed because of a frame longer than 2,048 bytes.
  public var refusedFrames = 0
  /// Connections closed because nothing got through while bytes waited, as when the network is partitioned or
  /// a peer hangs.
  public var stalled = 0
  /// Connections closed because they carried nothing for long.
  public var idle = 0
  /// Datagrams dropped because the queue of their connection was full.
  public var dropsFull = 0
  /// Datagrams dropped because there was no connection to their destination, and none could be opened.
  public var dropsUnreachable = 0
  /// Peers to which datagrams are sent by stream now because UDP does not get through; 0 without UDP.
  public var peersByStream = 0
  /// Times that a peer was changed from UDP to a stream.
  public var changesToStream = 0
  /// Times that a peer was changed back to UDP.
  public var changesToUDP = 0

  /// Creates counters that are all 0.
  public init() {}
}
