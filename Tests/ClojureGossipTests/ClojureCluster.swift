// Peers of the Clojure gossip, and originals that are only addresses.

import ClojureGossip
import DialectTestSupport
import GrapevineCore

typealias Cluster = DialectNetwork<ClojureGossipEngine>
typealias Host = DialectHost<ClojureGossipEngine>

extension ClojureGossipConfiguration {
  /// The rules of SCAMP alone, without the checks of liveness.
  static var plainScamp: ClojureGossipConfiguration {
    var configuration = ClojureGossipConfiguration()
    configuration.livenessInterval = nil
    return configuration
  }
}

extension Cluster {
  @discardableResult
  func add(_ port: Int, _ configuration: ClojureGossipConfiguration = .plainScamp) throws -> Host {
    try add(local(port)) { try ClojureGossipEngine(configuration: configuration, address: $0, seed: $1) }
  }

  /// Datagrams that went to an address without a host.
  func take(for endpoint: Endpoint) -> [String] { takeStrays(to: endpoint).map(\.text) }
}
