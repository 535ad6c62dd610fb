// Errors of joining, with texts that include a remedy.

import GrapevineCore

/// An error that prevents a node from joining a cluster.
@nonexhaustive
public enum JoinError: Error, Equatable, Sendable, CustomStringConvertible {
  /// None of these seeds accepted the node before the timeout. If seeds refused the node, `causes` lists
  /// their reasons.
  case noContactAnswered([String], causes: [String] = [])
  /// Another living member, at the address `by`, already uses this node's name.
  case nameTaken(name: String, by: String)
  /// The node is already a member, or is joining.
  case alreadyJoined
  /// The node has left the cluster, and its sequences have finished.
  case hasLeft

  /// Why seeds refused the node, such as mismatched encryption keys; empty if no reason is known.
  public var causes: [String] {
    if case .noContactAnswered(_, let causes) = self { causes } else { [] }
  }

  init(unanswered contacts: [String], refusals: [Notice]) {
    // Without contacts, remembered members have refused.
    let contacts: [String] = contacts.isEmpty ? refusals.map(\.label) : contacts
    let causes = refusals.filter { contacts.contains($0.label) }.map(\.description)
    self = .noContactAnswered(contacts, causes: causes)
  }

  /// The cause, and the remedy.
  public var description: String {
    switch self {
    case .noContactAnswered where !causes.isEmpty:
      "no seed accepted this node: " + causes.joined(separator: "; ")
    case .noContactAnswered(let contacts, _):
      "no seed responded (\(contacts.joined(separator: ", "))): check the addresses, that a node runs there and is "
        + "not bound to 127.0.0.1, that it has the same transport, cluster name and keys, and that no firewall blocks "
        + "UDP. If UDP is blocked, use the transport `.udpOrTCP` (for an agent, --transport auto)"
    case .nameTaken(let name, let by):
      "the member at \(by) already uses the name \"\(name)\": choose another name, or stop that member "
        + "and wait until it is listed as left or failed"
    case .alreadyJoined:
      "the node has already joined"
    case .hasLeft:
      "the node has left the cluster: create a new node to join again"
    }
  }
}

/// How an attempt to join ended.
struct JoinOutcome {
  var isConnected: Bool
  /// The member that has the node's name.
  var nameHolder: Endpoint?
}
