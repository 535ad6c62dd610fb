// Why an agent reaches no contact, or would reach none with its options.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// Causes of a failed join.
enum JoinObstacle {
  /// Why none of the contacts answers; nil when nothing is known.
  static func found(by node: GossipNode, at contacts: [String]) async -> String? {
    await JoinDiagnosis.agent.cause(for: node, at: contacts)
  }

  /// The cause that an agent would meet with its options; contacts with names are not looked up.
  static func foreseen(_ options: AgentOptions) -> String? {
    let contacts = options.contacts.map { try? Endpoint.ifNumeric($0) }
    guard let bound = try? Endpoint.ifNumeric(options.node.bind), !contacts.contains(nil) else { return nil }
    return ofLoopback(bound, contacts.compactMap(\.self))
  }

  /// The advice for a node that is bound to this machine alone, when all its contacts are on others.
  static func ofLoopback(_ bound: Endpoint, _ contacts: [Endpoint]) -> String? {
    guard bound.isLoopback, !contacts.isEmpty else { return nil }
    let isHere = contacts.contains { $0.isLoopback || InterfaceAddress.endpoints(port: $0.port).contains($0) }
    return isHere ? nil : JoinDiagnosis.agent.advice(forLoopback: bound)
  }
}
