// Errors of joining, with texts that include a remedy.

import GrapevineCore
import Synchronization

/// An error that prevents a node from joining a cluster.
public enum JoinError: Error, Equatable, Sendable, CustomStringConvertible {
  /// None of these seeds accepted the node before the timeout. If seeds refused the node, ``causes`` lists
  /// their reasons.
  case noContactAnswered([String])
  /// Another living member, at the address `by`, already uses this node's name.
  case nameTaken(name: String, by: String)
  /// The node is already a member, or is joining.
  case alreadyJoined
  /// The node has left the cluster, and its sequences have finished.
  case hasLeft

  /// Why seeds refused the node, such as mismatched encryption keys; empty if no reason is known.
  public var causes: [String] {
    guard case .noContactAnswered(let contacts) = self else { return [] }
    return JoinCauses.find(for: contacts)
  }

  init(unanswered contacts: [String], refusals: [Notice]) {
    // Without contacts, remembered members have refused.
    let contacts: [String] = contacts.isEmpty ? refusals.map(\.label) : contacts
    let causes = refusals.filter { contacts.contains($0.label) }.map(\.description)
    self = .noContactAnswered(causes.isEmpty ? contacts : JoinCauses.attach(causes, to: contacts))
  }

  /// The cause, and the remedy.
  public var description: String {
    switch self {
    case .noContactAnswered where !causes.isEmpty:
      "no seed accepted this node: " + causes.joined(separator: "; ")
    case .noContactAnswered(let contacts):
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

/// The causes of the latest errors, found by the storage of their list of contacts.
///
/// The error cannot hold them: released programs switch over its cases, and compare that list.
private enum JoinCauses {
  /// Errors that keep their causes. Chosen here: more than a program holds at once. Older ones have the general advice.
  private static var limit: Int { 64 }
  private static let latest = Mutex<[(contacts: [String], causes: [String])]>([])

  /// Returns a copy of the contacts with storage of its own, by which the causes are found.
  static func attach(_ causes: [String], to contacts: [String]) -> [String] {
    let copy = contacts.map(\.self)
    latest.withLock { $0 = $0.suffix(limit - 1) + [(copy, causes)] }
    return copy
  }

  static func find(for contacts: [String]) -> [String] {
    func storage(of list: [String]) -> Int {
      list.withUnsafeBufferPointer { Int(bitPattern: $0.baseAddress) }
    }
    return latest.withLock { $0.last { storage(of: $0.contacts) == storage(of: contacts) }?.causes ?? [] }
  }
}

/// How an attempt to join ended.
struct JoinOutcome {
  var isConnected: Bool
  /// The member that has the node's name.
  var nameHolder: Endpoint?
}
