// The other systems that the command can speak. One more is one more line.

import ClojureGossip
import GossipPython
import GrapevineBridge
import GrapevineConsole
import GrapevineCore
import GrapevineDialect
import GrapevineTransport
import Pittacus

/// Another gossip system, by the name that `--dialect` knows it by.
struct AgentDialect: Sendable {
  let name: String
  /// Whether its wire names IPv4 addresses only.
  let isIPv4Only: Bool
  /// Makes an agent that prints and ends on the given thread.
  let makeAgent: @Sendable (DialectOptions, DialectConsole) -> any DialectRunning
  /// Makes a peer that has joined its cluster, as one side of a bridge.
  let makePort: @Sendable (DialectOptions) async throws -> any BridgePort

  /// Whether its applications may put the length of a message before it.
  let hasLengthPrefix: Bool
  /// How its programs write text.
  let text: DialectText
  /// Formats the name of an originator for people.
  let nameOf: @Sendable ([UInt8]) -> String

  static let all = [
    AgentDialect(
      "pittacus", knowsAll: true, text: .nulTerminated, addressOf: pittacusAddress, nameOf: pittacusName
    ) { options, address, seed in
      let time = WallClock.milliseconds()
      return try PittacusEngine(
        configuration: options.tuning.pittacus, address: address,
        uid: UInt32(truncatingIfNeeded: time / 1_000),
        milliseconds: UInt32(truncatingIfNeeded: time % 1_000), seed: seed)
    },
    AgentDialect("gossip-python", isIPv4Only: true, hasLengthPrefix: true, addressOf: pythonAddress) {
      options, address, seed in
      var configuration = GossipPythonConfiguration()
      configuration.payload.hasLength = options.hasLengthPrefix
      configuration.payload.stripsBytesLiteral = options.hasLengthPrefix
      return try GossipPythonEngine(configuration: configuration, address: address, seed: seed)
    },
    AgentDialect("clojure-gossip", isIPv4Only: true, hasPartialView: true) { options, address, seed in
      try ClojureGossipEngine(configuration: options.tuning.clojure, address: address, seed: seed)
    },
  ]

  static func named(_ name: String) -> AgentDialect? { all.first { $0.name == name } }

  private init<Engine: DialectEngine & SendableMetatype & ~Copyable>(
    _ name: String, isIPv4Only: Bool = false, hasPartialView: Bool = false,
    hasLengthPrefix: Bool = false, knowsAll: Bool = false, text: DialectText = .plain,
    addressOf: @escaping @Sendable ([UInt8]) -> Endpoint? = { _ in nil },
    nameOf: @escaping @Sendable ([UInt8]) -> String = { String(decoding: $0, as: UTF8.self) },
    _ makeEngine: @escaping @Sendable (DialectOptions, Endpoint, UInt64) throws -> Engine
  ) {
    (self.name, self.isIPv4Only, self.text, self.nameOf) = (name, isIPv4Only, text, nameOf)
    self.hasLengthPrefix = hasLengthPrefix
    makeAgent = { options, console in
      DialectAgent(options, console: console) { try makeEngine(options, $0, $1) }
    }
    makePort = { options in
      let node = try await DialectNode(bind: options.bind, advertised: options.advertised) {
        try makeEngine(options, $0, $1)
      }
      try await node.join(options.resolvedContacts(), limit: options.joinTimeout)
      var port = DialectPort(
        name: name, node: node, hasPartialView: hasPartialView, nameOf: nameOf, addressOf: addressOf)
      (port.knowsAll, port.text) = (knowsAll, text)
      return port
    }
  }

  /// Pittacus names an originator by four bytes of its address, its port, and two bytes of its uid.
  @Sendable private static func pittacusAddress(_ origin: [UInt8]) -> Endpoint? {
    guard origin.count == 8 else { return nil }
    let address = origin[..<4].reduce(0) { $0 << 8 | UInt32($1) }
    // For an IPv6 address Pittacus keeps only the first four bytes, which identify no peer.
    guard address >> 24 != 0, address >> 28 != 2, address >> 28 != 15 else { return nil }
    return Endpoint(ipv4: address, port: UInt16(origin[4]) << 8 | UInt16(origin[5]))
  }

  @Sendable private static func pittacusName(_ origin: [UInt8]) -> String {
    guard let address = pittacusAddress(origin) else {
      return origin.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
    }
    let uid = UInt16(origin[6]) << 8 | UInt16(origin[7])
    return "\(address.text)/\(String(uid, radix: 16))"
  }

  /// gossip_python names an originator as `/ip4/HOST/udp/PORT/uid/UID`.
  @Sendable private static func pythonAddress(_ origin: [UInt8]) -> Endpoint? {
    let parts = String(decoding: origin, as: UTF8.self).split(separator: "/")
    guard parts.count >= 4 else { return nil }
    return try? Endpoint("\(parts[1]):\(parts[3])")
  }
}

/// The options of a peer of another system, read and checked.
struct DialectOptions: Sendable {
  var dialect: String
  var bind: String
  var advertised: Endpoint?
  var contacts: [String]
  var exitsAtEnd: Bool
  var isJSON: Bool
  /// Whether messages begin with their length in four digits.
  var hasLengthPrefix = false
  var tuning = DialectTuning()
  /// Nil for no timeout.
  var joinTimeout: Duration? = .seconds(15)

  /// How programs of the system write text.
  var text: DialectText { AgentDialect.named(dialect)?.text ?? .plain }

  /// Returns one address for each contact.
  func resolvedContacts() throws -> [Endpoint] {
    var endpoints: [Endpoint] = []
    let isIPv4Only = AgentDialect.named(dialect)?.isIPv4Only == true
    for contact in contacts {
      // A peer talks to one family only: that of its own address.
      let isIPv4 = isIPv4Only || (advertised ?? (try? Endpoint(bind)))?.ipv4 != nil
      let found = try Endpoint.resolve(contact).filter { ($0.ipv4 != nil) == isIPv4 }
      guard let endpoint = found.first else { throw DialectContactError(contact: contact, isIPv4: isIPv4) }
      endpoints.append(endpoint)
    }
    return endpoints
  }
}

/// A contact that has no address of the family that a peer talks to.
struct DialectContactError: Error, CustomStringConvertible {
  let contact: String
  let isIPv4: Bool

  var description: String {
    "\(contact) has no \(isIPv4 ? "IPv4" : "IPv6") address, and this peer, by its own address, talks to no other"
  }
}
