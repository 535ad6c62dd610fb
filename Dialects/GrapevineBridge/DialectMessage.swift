// Messages from a peer of another system to its application.

/// A message of another peer.
public struct DialectMessage: Sendable, Equatable {
  /// The originator's name on the wire; empty where it has none.
  public var origin: [UInt8]
  /// Its number as its originator says; 0 where the wire has none.
  public var sequence: UInt64
  /// The bytes that the originator sent.
  public var payload: [UInt8]

  /// The payload as text; bytes that are not UTF-8 are replaced.
  public var text: String { String(decoding: payload, as: UTF8.self) }
  /// The originator's name as text.
  public var originText: String { String(decoding: origin, as: UTF8.self) }
}

/// Why a peer of another system could not join.
@nonexhaustive
public enum DialectNodeError: Error, Equatable, Sendable {
  /// No contact answered in all attempts.
  case noContactAnswered
  /// The node has left, and is of no use any more.
  case hasLeft
}

extension DialectNodeError: CustomStringConvertible {
  /// The cause and the remedy.
  public var description: String {
    switch self {
    case .noContactAnswered:
      "no seed responded: check the addresses, and that a node of that system runs there"
    case .hasLeft: "the node has left the cluster: create a new node to join again"
    }
  }
}
