// Why a node reaches no contact, as far as its own machine and those of the contacts reveal it.

import GrapevineCore
import GrapevineTransport

/// Finds the cause of a failed join, and words it for programs or for agents.
package struct JoinDiagnosis: Sendable {
  /// The word for a member: `node` or `agent`.
  private let member: String
  /// The names of the settings that the remedies mention.
  private let auto, tcp, cluster, keys, bind: String

  /// The wording for programs.
  static let library = JoinDiagnosis(
    member: "node", auto: "the transport .udpOrTCP", tcp: "the transport .tcp or .udpOrTCP",
    cluster: "clusterName", keys: "keys", bind: "bind")
  /// The wording for agents.
  package static let agent = JoinDiagnosis(
    member: "agent", auto: "--transport auto", tcp: "--transport tcp or auto", cluster: "--cluster",
    keys: "--keys", bind: "--bind")

  /// Time after which the cause is logged. Chosen here: joining takes less than a second where it works.
  package static var delay: Duration { .seconds(5) }
  /// Contacts that are probed at most. Chosen here: their causes fit into a line.
  private static var limit: Int { 8 }

  /// The warning while joining continues.
  package static func text(_ cause: String, at contacts: [String]) -> String {
    "no seed has responded yet (\(contacts.joined(separator: ", "))): \(cause)"
  }

  /// Why none of the contacts answers: a cause of this machine, or else of theirs; nil when nothing is known.
  package func cause(for node: GossipNode, at contacts: [String]) async -> String? {
    guard !node.localEndpoint.isInMemory else { return nil }
    if let own = await sendingFault(of: node) { return own }
    let reachable = contacts.compactMap { try? Endpoint.ifNumeric($0) }.filter { $0.unixNumber == nil }
    let ports = await node.ports
    let probes = await PortProbe.ask(Array(reachable.prefix(Self.limit)), from: node.boundEndpoint)
    let causes = Dictionary(grouping: probes) { cause($0, ports) }.sorted { $0.key < $1.key }
    guard causes.count > 1 else { return causes.first?.key }
    return causes.map { cause, probes in
      "\(probes.map(\.endpoint.text).joined(separator: ", ")): \(cause)"
    }.joined(separator: "; ")
  }

  /// The cause that the answers of a contact's machine point to.
  private func cause(_ probe: PortProbe, _ own: GossipNode.Ports) -> String {
    switch (probe.toDatagram, probe.toConnection) {
    case (_, .taken) where own == .datagrams:
      "connections get through, but datagrams do not: use \(auto)"
    case (_, .taken):
      "something listens there, but does not answer as a member: check the port, and that both have the same "
        + "\(cluster) and \(keys)"
    case (_, PortProbe.refused) where own == .streams:
      "TCP connections are refused: check the port, and that the \(member) runs with \(tcp)"
    case (PortProbe.refused, _) where probe.endpoint.isLoopback:
      "nobody listens there: start that \(member) first, or check the port"
    case (PortProbe.refused, _):
      "nobody listens there: check the port, and that the \(member) runs and is not bound to 127.0.0.1"
    case (_, PortProbe.refused):
      "the machine is there, but no \(member) answers: it may not run, a firewall may block UDP, which \(auto) of "
        + "both \(member)s gets around, or it has another \(cluster) or other \(keys)"
    case (.error(let error), _), (_, .error(let error)):
      "the address is unreachable: \(SystemCalls.text(ofError: error))"
    default:
      "there is no response: the machine is off, the address is wrong, or a firewall drops everything"
    }
  }

  /// The cause that keeps a node from sending anything; nil when datagrams leave.
  private func sendingFault(of node: GossipNode) async -> String? {
    guard let error = await node.sendingError else { return nil }
    let bound = await node.boundEndpoint
    guard !bound.isLoopback else { return advice(forLoopback: bound) }
    return "this machine cannot send there: \(SystemCalls.text(ofError: error))"
  }

  /// The remedy for a member that is bound to loopback and has contacts on other machines.
  package func advice(forLoopback bound: Endpoint) -> String {
    let (own, all) = bound.ipv4 == nil ? ("::1", "[::]") : ("127.0.0.1", "0.0.0.0")
    return "this \(member) is bound to \(own), which other machines cannot reach: use \(bind) \(all):PORT"
  }
}
