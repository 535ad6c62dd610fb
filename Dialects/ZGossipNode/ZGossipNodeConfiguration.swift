// Limits of a node, and its treatment of connections.

import ZGossip
import ZeroMQ

/// How a node of ZGossip is set up.
public struct ZGossipNodeConfiguration: Sendable {
  /// The limits of its map, and of its exchange with others.
  ///
  /// Default: that of the engine.
  public var engine = ZGossipConfiguration()

  /// The ZeroMQ context: nodes of one context reach each other by `inproc`.
  ///
  /// Default: the process's own, because one thread for input and output serves many nodes.
  public var context = ZeroMQContext.shared

  /// Messages that wait at most on either side of a connection; beyond that, the engine keeps the messages.
  ///
  /// Default: 1,000, as ZeroMQ's own (zmq_setsockopt of libzmq 4.3, 2021).
  public var messagesPerConnection: Int32 = 1_000

  /// Time between signs of life that ZeroMQ itself asks of the other end; zero for none.
  ///
  /// Default: 5 s. Links that broke without a word are noticed within two of them.
  public var heartbeat = Duration.seconds(5)

  /// Time between attempts to connect.
  ///
  /// Default: 100 ms, as ZeroMQ's own (zmq_setsockopt of libzmq 4.3, 2021).
  public var reconnect = Duration.milliseconds(100)

  /// The time that a handshake may take.
  ///
  /// Default: 10 s, a third of ZeroMQ's own, as strangers hold sockets open for so long.
  public var handshake = Duration.seconds(10)

  /// While the node ends: the time of silence after which a client of another system counts as having read
  /// everything. Such a client sends new tuples back.
  ///
  /// Default: 2 s. One that is held up for less loses nothing.
  public var echoTime = Duration.seconds(2)

  /// The longest message that is taken from others, in bytes; the sender of a longer one is disconnected. No less
  /// than the engine needs.
  ///
  /// Default: 64 MiB. Too long values of other systems are refused, but their connections stay. Otherwise a
  /// server with such a value would send it again on every new connection, and all messages behind it would
  /// be lost.
  public var messageBytes = 64 << 20

  /// Time for which a client that sent too many malformed messages is not listened to; also the longest pause before
  /// a server that did is connected to again.
  ///
  /// Default: 60 s.
  public var faultPause = Duration.seconds(60)

  /// Bytes of changes that wait for a reader of `deliveries` until the node waits for it; twice as many are kept.
  ///
  /// Default: 16 MiB, or about 100,000 changes of the usual size.
  public var deliveryBytes = 16 << 20

  /// How long the node waits for readers of `deliveries` that have not read so much before it goes on without them.
  ///
  /// Default: 1 s. Links of others stay up for longer.
  public var readerPatience = Duration.seconds(1)

  /// Bytes of tuples that `post` keeps until the node's thread takes them; no less than four of the longest.
  ///
  /// Default: 256 KiB: a few thousand small tuples, as many as leave in one turn of the loop.
  public var stageBytes = 256 << 10

  /// Called with events that belong to no call, such as refused handshakes. It runs on the node's thread, so it must
  /// not wait.
  ///
  /// Default: none.
  public var log: (@Sendable (String) -> Void)? = nil

  /// Creates the default configuration.
  public init() {}

  /// Takes over limits and times from the settings of a file; `ZGossipNode.load` carries out its steps.
  ///
  /// A timeout of zero leaves the present one: it stands for servers that forget no client, and this node also talks
  /// to others.
  public mutating func apply(_ settings: ZGossipSettings) {
    if let timeout = settings.timeout, timeout > .zero { engine.timeout = timeout }
    if let limit = settings.tupleLimit { engine.tuples.capacity = limit }
    if let limit = settings.byteLimit { engine.tuples.bytes = limit }
    if let limit = settings.valueLimit { engine.tuples.valueLimit = limit }
  }
}
