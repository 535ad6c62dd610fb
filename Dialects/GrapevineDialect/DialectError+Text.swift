// The texts of `DialectError`: the cause and the remedy. They are not part of libpittacus.

extension DialectError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .alreadyJoined: "the node has already begun to join: call join() only once"
    case .notConnected:
      "the node is not a member of a cluster: before it has joined, await join(); after it has left, create a new node"
    case .payloadTooLong(let length, let limit):
      "the message has \(length) bytes, but the other system accepts at most \(limit): split it"
    case .payloadUnfit(let reason): "the other system cannot carry this message: \(reason)"
    case .addressUnusable:
      "the other system cannot use this address: bind to one address that peers can reach, and join other peers"
    case .wouldBlock: "the send queue is full: try again later"
    case .nobodyKnown: "no peer is known that could receive the message: try again when a peer has joined"
    }
  }
}
