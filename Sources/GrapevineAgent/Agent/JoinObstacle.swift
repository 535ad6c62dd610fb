// Why an agent reaches no contact, or would reach none with its options.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// Causes of a failed join.
enum JoinObstacle {
  /// Returns why no contact answers; nil when the cause is unknown.
  static func found(by node: GossipNode, at contacts: [String]) async -> String? {
    if let family = ofFamily(node.localEndpoint, contacts.compactMap { try? Endpoint.ifNumeric($0) }) {
      return family
    }
    let own: [String] = InterfaceAddress.places(of: node.localEndpoint).map(\.text)
    return await JoinDiagnosis.agent.cause(for: node, at: contacts.filter { !own.contains($0) })
  }

  /// Returns the obstacle that an agent would meet with its options. Host names of contacts are not resolved.
  static func foreseen(_ options: AgentOptions) -> String? {
    let contacts = options.contacts.map { try? Endpoint.ifNumeric($0) }
    guard let bound = try? Endpoint.ifNumeric(options.node.bind), !contacts.contains(nil) else { return nil }
    return ofFamily(bound, contacts.compactMap(\.self)) ?? ofLoopback(bound, contacts.compactMap(\.self))
  }

  /// Returns advice for a node that is bound to IPv4 while all its contacts have IPv6 addresses.
  static func ofFamily(_ bound: Endpoint, _ contacts: [Endpoint]) -> String? {
    guard bound.ipv4 != nil, !contacts.isEmpty,
      contacts.allSatisfy({ $0.ipv4 == nil && $0.unixNumber == nil })
    else { return nil }
    return "this agent is bound to IPv4, but its seeds have IPv6 addresses: use --bind [::]:PORT"
  }

  /// Returns advice for a node that is bound to loopback while all its contacts are on other machines.
  static func ofLoopback(_ bound: Endpoint, _ contacts: [Endpoint]) -> String? {
    guard bound.isLoopback, !contacts.isEmpty else { return nil }
    let isHere = contacts.contains { $0.isLoopback || InterfaceAddress.endpoints(port: $0.port).contains($0) }
    return isHere ? nil : JoinDiagnosis.agent.advice(forLoopback: bound)
  }
}
