// A member without a key stays on its own machine.
//
// Whoever reaches a member without a key can join its cluster, read and remove all tuples, and trigger its handlers. Such a member
// therefore listens only on loopback or on Unix sockets, unless its user has set `isInsecure`.

import GrapevineCore
import GrapevineTransport

/// The error of a member without a key whose settings reach beyond its own machine.
package struct NetworkExposure: Error, Equatable, CustomStringConvertible {
  /// A use of an address.
  package enum Use: Sendable { case bind, advertise, seed, savedMember }

  private let finding: String

  /// The cause, and the remedy for Swift programs.
  package var description: String {
    text(
      remedy: "Add the product GrapevineSecurity, and pass the same ClusterKeys to every member as keys",
      optOut: "set isInsecure = true in the configuration")
  }

  /// Returns the cause, and the remedy for a command that reads its key from this option.
  package func text(keyOption: String) -> String {
    text(
      remedy: "Run 'grapevine keygen FILE', copy FILE to every member, and add \(keyOption) FILE",
      optOut: "add --insecure")
  }

  private func text(remedy: String, optOut: String) -> String {
    "\(finding), and without a key anyone on the network could join and read all data. \(remedy). "
      + "To encrypt a running cluster, see Docs/security.md. On a trusted network, \(optOut)"
  }

  /// Throws if an endpoint is not on loopback, on a Unix socket or on an in-memory network.
  package static func check(_ endpoint: Endpoint, as use: Use) throws(NetworkExposure) {
    var withPort: Endpoint = endpoint
    withPort.port = 1
    // An address that nobody can send to has an error of its own.
    guard endpoint.isOnNetwork, use == .bind || withPort.isUsable else { return }
    switch use {
    case .bind: throw Self(finding: "the address \(endpoint.text) is reachable from other machines")
    case .advertise: throw Self(finding: "the advertised address \(endpoint.text) is not on loopback")
    case .seed: throw Self(finding: "the seed \(endpoint.text) is not on loopback")
    case .savedMember:
      throw Self(finding: "the member \(endpoint.text) in the data directory is not on loopback")
    }
  }

  /// Throws if a written address is not on loopback. An invalid address passes, because its user reports it.
  ///
  /// - Parameter resolvesNames: Whether to look up a host name, which may block. Otherwise a name passes.
  package static func check(_ text: String, as use: Use, resolvesNames: Bool = false) throws(NetworkExposure)
  {
    guard use != .seed || text != LocalFinder.name else {
      throw Self(finding: "the seed \(text) searches the local network")
    }
    let endpoint: Endpoint? =
      resolvesNames
      ? (try? (use == .bind ? Endpoint.toBind : Endpoint.resolve)(text))?.mostLocal
      : try? Endpoint.ifNumeric(text)
    if let endpoint { try check(endpoint, as: use) }
  }

  /// Throws if a member would listen on a network, or advertise an address there, without a key.
  static func check(
    _ transport: any DatagramTransport, advertised: Endpoint?, _ configuration: Configuration
  ) throws(NetworkExposure) {
    guard transport.isConfined(by: configuration) else { return }
    try check(transport.localEndpoint, as: .bind)
    if let advertised { try check(advertised, as: .advertise) }
  }
}

extension GossipNode.Configuration {
  /// Throws if a node without a key could not use these settings and seeds. Commands call it before they start anything.
  package func checkKeyless(seeds: [String], resolvesNames: Bool = false) throws(NetworkExposure) {
    guard !isInsecure, !UnixAddress.isWritten(bind) else { return }
    try NetworkExposure.check(bind, as: .bind, resolvesNames: resolvesNames)
    if let advertise { try NetworkExposure.check(advertise, as: .advertise, resolvesNames: resolvesNames) }
    for seed in seeds { try NetworkExposure.check(seed, as: .seed, resolvesNames: resolvesNames) }
  }
}

extension DatagramTransport {
  /// Whether a member on this transport must stay on its own machine. Only a layer that encrypts has counters.
  func isConfined(by configuration: Configuration) -> Bool {
    counters.layer == nil && !configuration.isInsecure && !localEndpoint.isInMemory
  }
}

extension Endpoint {
  /// Whether the endpoint may be reachable from other machines.
  var isOnNetwork: Bool { !isLoopback && unixNumber == nil && !isInMemory }

  /// Whether it is a port of a `MemoryNetwork`, which no socket reaches.
  var isInMemory: Bool { self == MemoryNetwork.endpoint(port: port) }
}

extension [Endpoint] {
  /// A host's address on loopback if it has one, and otherwise its first address.
  var mostLocal: Endpoint? { first(where: \.isLoopback) ?? first }
}
