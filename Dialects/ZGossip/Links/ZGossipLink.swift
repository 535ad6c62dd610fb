// A connection to another node, and the messages due on it.

import GrapevineCore

/// Which side of a connection this node is.
package enum ZGossipRole: Sendable {
  /// This node connected: the other end is the server.
  case client
  /// The other end connected.
  case server
}

/// The state of one connection.
struct ZGossipLink: BitwiseCopyable {
  /// The kind of the other end.
  enum Peer: UInt8, BitwiseCopyable {
    /// There is no connection.
    case none = 0
    /// It has not said anything yet.
    case unknown
    /// A node of CZMQ.
    case original
    /// One of ours.
    case replica
    /// Nothing it says is read any more.
    case ignored
  }

  var peer = Peer.none
  var isClient = false
  /// Whether this node tells its identity within its messages, since connections inside of a process carry no
  /// properties.
  var saysIdentity = false
  /// Whether the other end takes tuples: it said HELLO, or is a server that was said HELLO to.
  var isReading = false

  /// Its slot in the replica plus 1, so that zero bits mean none.
  private var slotNumber: UInt8 = 0
  /// Whether the other end is one of ours that is treated as an original, because one end had no free slot.
  var isDemoted = false
  /// Without a slot: its next entry in the `TupleFeed`, and the end of that when it began to read.
  var feedNext: UInt64 = 0
  var feedStart: UInt64 = 0

  var owesHello = false
  var owesPing = false
  var owesInvalid = false
  /// Whether the server may have forgotten this node, and is to be sent something that shows it.
  var owesProbe = false
  var pongsOwed: UInt16 = 0
  var malformed: UInt8 = 0

  /// When a server is to hear from this node, or a client is asked whether it is there.
  var nextAt = Instant()

  /// When its first message came.
  var metAt = Instant()
  /// The time in which a new client of the original sends its old tuples.
  var youngUntil = Instant()

  // For servers of the original. A pass sends all tuples, and a PING behind them. The PONG shows that all of them
  // were read.
  var pingsSent: UInt32 = 0
  /// When the last was sent.
  var pingedAt = Instant.never
  var pongsReceived: UInt32 = 0
  /// The number of the PING that ends the pass; 0 while none is under way or it was not sent.
  var fence: UInt32 = 0
  /// The fence is to be sent when all tuples are.
  var owesFence = false
  /// The server did not know this node at some time of the pass.
  var sawInvalid = false
  /// The pass began with HELLO.
  var saidHello = false
  /// Whether the first pass has ended, and so the server has sent all its old tuples.
  var hasPassed = false
  /// When the next pass may begin.
  var passAt = Instant.never
  /// Passes since the server last had everything.
  var passes: UInt8 = 0

  init() {}

  /// Its slot in the replica; nil when it has none.
  var slot: Int? {
    get { slotNumber == 0 ? nil : Int(slotNumber) - 1 }
    set { slotNumber = newValue.map { UInt8($0 + 1) } ?? 0 }
  }

  /// Whether a pass is under way.
  var isPassing: Bool { owesFence || fence != 0 }
}
