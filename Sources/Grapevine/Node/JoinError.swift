// Errors of joining, with texts that tell people the way out.

import GrapevineCore

/// Why a node could not join.
public enum JoinError: Error, Equatable, Sendable, CustomStringConvertible {
  /// No contact let the node join in time. The list has the contacts, and after them a sentence for each that refused
  /// the node; `causes` has those alone.
  case noContactAnswered([String])
  /// Another living member, at the address `by`, has the node's name.
  case nameTaken(name: String, by: String)
  /// The node is already a member or has been told to join.
  case alreadyJoined
  /// The node has left; its sequences have ended.
  case hasLeft

  /// The reasons for which contacts refused the node, such as other keys; empty when none is known.
  public var causes: [String] {
    guard case .noContactAnswered(let entries) = self else { return [] }
    // Addresses have no spaces.
    return entries.filter { $0.contains(" ") }
  }

  init(unanswered contacts: [String], refusals: [Notice]) {
    self = .noContactAnswered(contacts + refusals.filter { contacts.contains($0.label) }.map(\.description))
  }

  /// The cause, and the way out.
  public var description: String {
    switch self {
    case .noContactAnswered where !causes.isEmpty:
      "no contact let this node join: " + causes.joined(separator: "; ")
    case .noContactAnswered(let contacts):
      "no contact answered (\(contacts.joined(separator: ", "))): check the addresses, that a node runs there and is "
        + "not bound to 127.0.0.1, that it has the same transport, cluster name and keys, and that no firewall blocks "
        + "UDP. Where one does, use the transport `.udpOrTCP` (--transport auto of agents)"
    case .nameTaken(let name, let by):
      "the member at \(by) has the name \"\(name)\" already: give this node another name, or stop the other one "
        + "and wait until it is known to be gone"
    case .alreadyJoined:
      "the node has joined already"
    case .hasLeft:
      "the node has left the cluster: create another one to join again"
    }
  }
}
