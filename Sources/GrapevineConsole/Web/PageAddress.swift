// The value of `--http`, as the agent, the demo and `grapevine web` accept it; and that of `--redis`.

import GrapevineCore
import GrapevineTransport

/// An option with the address of a server.
package struct ServerOption: Sendable {
  let name: String
  /// The option with the file of its secret.
  let secret: String
  /// Its usual port.
  let port: UInt16
  /// Whether its secret stands in URLs and cookies as it is.
  let hasPlainSecret: Bool
  /// What an error suggests besides a secret.
  var alternative: String = ""

  package static let http = ServerOption(
    name: "--http", secret: "--http-token", port: 7_980, hasPlainSecret: true,
    alternative: ", or add --metrics-only to serve metrics without the web page")
  package static let redis = ServerOption(
    name: "--redis", secret: "--redis-password", port: 6_379, hasPlainSecret: false)
}

/// Where the web page or another server is to be.
package struct PageAddress: Sendable {
  /// The protection of the page against other machines.
  package enum Guard: Sendable {
    /// No secret that other machines know, so they must not reach it.
    case none
    case token
    /// The server has `--metrics-only`, so it serves nothing that needs protection.
    case metricsOnly
    /// Nothing, and a demo has no option for a secret: its page ends processes.
    case demo

    /// Whether other machines may reach the server.
    var admitsOthers: Bool { self == .token || self == .metricsOnly }
  }

  /// The host as it was written, an IPv6 address in brackets.
  package let host: String
  package let port: UInt16
  let access: Guard
  let option: ServerOption

  /// Reads `HOST:PORT`, or a port of 127.0.0.1. No name is looked up.
  ///
  /// - Throws: `ControlFailure` when it is neither, or other machines reach the address and nothing guards it.
  package init(_ given: String, _ access: Guard, of option: ServerOption = .http) throws(ControlFailure) {
    let text = UInt16(given) == nil ? given : "127.0.0.1:\(given)"
    guard let colon = text.lastIndex(of: ":"), colon != text.startIndex,
      let port = UInt16(text[text.index(after: colon)...])
    else {
      throw ControlFailure(
        "\(option.name) is \(quoted(text)); it must be HOST:PORT, such as 127.0.0.1:\(option.port), or a port up to 65535"
      )
    }
    do throws(AddressError) { try Endpoint.refuseOctal(text) } catch {
      throw ControlFailure("\(option.name): \(error)")
    }
    (host, self.port, self.access, self.option) = (String(text[..<colon]), port, access, option)
    if let numeric { try check(isLocal: Self.isLocal(numeric)) }
  }

  /// As it was written, with the host.
  package var text: String { "\(host):\(port)" }

  /// The address; nil where there is a name.
  private var numeric: Endpoint? { try? Endpoint.ifNumeric(text) }

  /// Whether the host is this machine's own name, which leads to loopback, and a secret guards the page: then others are to
  /// reach it. Without a secret the page stays on this machine.
  var isForOthers: Bool {
    access.admitsOthers && ((try? Endpoint.resolve(text)).map { Endpoint.isOwnName(text, $0) } ?? false)
  }

  private static func isLocal(_ address: Endpoint) -> Bool {
    address.ipv4.map { $0 >> 24 == 127 } ?? (address.high == 0 && address.low == 1)
  }

  /// Refuses an address that other machines reach, unless the page has a secret or is not served.
  func check(isLocal: Bool) throws(ControlFailure) {
    guard !isLocal, !access.admitsOthers else { return }
    let remedy =
      access == .demo
      ? "the page of a demo can only be on this machine, such as at 127.0.0.1:\(port)"
      : "add \(option.secret) FILE, a file with a secret" + option.alternative
    throw ControlFailure("\(option.name) \(text) is reachable from other machines: \(remedy)")
  }

  /// Returns the page's URL at the bound port. For a wildcard address it has the first address that other
  /// machines may reach.
  package func url(port: UInt16) -> String {
    let isEverywhere = numeric.map { $0.ipv4 == 0 || $0.high | $0.low == 0 } ?? false
    return "http://\(isEverywhere ? InterfaceAddress.outward ?? "127.0.0.1" : host):\(port)/"
  }
}

extension CommandLineTable {
  /// Reads `--http`, with the options that protect it.
  package func pageAddress(in arguments: Arguments, isDemo: Bool = false) throws(UsageError) -> PageAddress {
    let unguarded: PageAddress.Guard = isDemo ? .demo : arguments.has("--metrics-only") ? .metricsOnly : .none
    return try pageAddress(arguments.text("--http"), arguments.has("--http-token") ? .token : unguarded)
  }

  /// Reads the value of `--http`; a wrong one is a fault of the command line.
  package func pageAddress(_ given: String, _ access: PageAddress.Guard) throws(UsageError) -> PageAddress {
    do throws(ControlFailure) { return try PageAddress(given, access) } catch { throw failure("\(error)") }
  }
}
