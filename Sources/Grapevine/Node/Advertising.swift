// Where others reach a node, as far as the node itself can know.

import GrapevineCore
import GrapevineTransport

extension Endpoint {
  /// The endpoint if others can send to it; nil for that of a socket bound to all addresses.
  var ifConcrete: Endpoint? { isUsable ? self : nil }

  /// Reads the address that a node bound to `bound` is to be reached at; port 0 stands for the bound port.
  ///
  /// Resolving a host name may block. The result is its first address of the bound family, or else its first
  /// address. A loopback address is used only when the node is bound to loopback or the text asks for one.
  /// Debian maps a machine's own name to 127.0.1.1 (hosts(5), Debian Reference §5.1.1), which would lead
  /// every other member to itself.
  ///
  /// - Throws: `AddressError` when others cannot send there.
  static func advertised(_ text: String, bound: Endpoint) throws(AddressError) -> Endpoint {
    guard bound.unixNumber == nil, !UnixAddress.isWritten(text) else { throw .otherKind(text: text) }
    var candidates = try resolve(text)
    if !bound.isLoopback, candidates.contains(where: \.isLoopback), !isLocal(text) {
      candidates.removeAll(where: \.isLoopback)
      guard !candidates.isEmpty else { throw .loopback(text: text) }
    }
    let isFour = bound.ipv4 != nil
    guard var endpoint = candidates.first(where: { ($0.ipv4 != nil) == isFour }) ?? candidates.first else {
      throw .unreachable(text: text)
    }
    if endpoint.port == 0 { endpoint.port = bound.port }
    guard endpoint.isUsable else { throw .unreachable(text: text) }
    return endpoint
  }

  /// Whether a text names this machine on purpose: by number, or as localhost (RFC 6761 §6.3).
  private static func isLocal(_ text: String) -> Bool {
    let host = text.lowercased().prefix { $0 != ":" }
    return (try? Endpoint(text)) != nil || host == "localhost" || host.hasSuffix(".localhost")
  }
}
