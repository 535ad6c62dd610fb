// Counters of streams.

/// Counters of a transport over streams since it was made.
public struct StreamCounters: Equatable, Sendable {
  /// Current TCP and Unix socket connections, in any state.
  public var connections = 0
  /// Outgoing connections that were established.
  public var opened = 0
  /// Incoming connections that completed the handshake.
  public var accepted = 0
  /// Failed attempts to connect. A rise means that members are gone, or a firewall refuses connections.
  public var connectFailures = 0
  /// Connections refused or closed because the connection limit was reached.
  public var refusedConnections = 0
  /// Connections closed because they did not begin with a valid handshake, or claimed another user's Unix
  /// socket. A rise suggests that another program is connecting to this port or socket.
  public var refusedHellos = 0
  /// Connections closed before their handshake, because it timed out or newer connections needed the room. A
  /// rise suggests that another program is connecting to this port or socket.
  public var silentStrangers = 0
  /// Times this member recreated its Unix socket because the file was deleted, for example when its user
  /// logged out.
  public var renewedSockets = 0
  /// Connections closed because a frame exceeded 2,048 bytes. A rise suggests that another program is
  /// connecting to this port or socket.
  public var refusedFrames = 0
  /// Connections closed because pending data made no progress, for example during a partition or when a peer
  /// hangs.
  public var stalled = 0
  /// Connections closed because they were unused for a long time.
  public var idle = 0
  /// Datagrams dropped because their connection's queue was full. A rise means that the connection is too
  /// slow for the traffic.
  public var dropsFull = 0
  /// Datagrams dropped because no connection to their destination could be opened. A rise means that members
  /// are gone, or a firewall refuses connections.
  public var dropsUnreachable = 0
  /// Members currently reached over TCP because UDP does not get through. Always 0 if UDP is not used.
  public var peersByStream = 0
  /// Times a peer was switched from UDP to TCP.
  public var changesToStream = 0
  /// Times a peer was switched back from TCP to UDP.
  public var changesToUDP = 0

  /// Creates counters that are all 0.
  public init() {}
}
