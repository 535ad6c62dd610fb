// The conditions for the start of an agent. The start and `--check` go through the same list.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineSecurity
import GrapevineStore

/// Reads all that an agent's options name, without changing a file or opening a socket.
struct AgentSetup {
  /// In the order in which they are met.
  enum Condition: CaseIterable {
    case cluster, members, store, policy, tags
    case keys, identity, compression, limits, webToken, webProgram, redisPassword, redisPlace

    /// Whether it reads the data directory.
    var readsData: Bool { [.cluster, .members, .store, .policy, .tags].contains(self) }
  }

  private let options: AgentOptions
  /// Whether no node will be created.
  private let isTrial: Bool
  private var policy: PlaintextPolicy
  /// The node's configuration, with all that was read.
  private(set) var configuration: GossipNode.Configuration
  private(set) var keys: ClusterKeys?
  private(set) var tags: AgentTags
  private(set) var redisPassword: String?

  /// Creates a setup that has met no condition yet.
  init(_ options: AgentOptions, isTrial: Bool) {
    (self.options, self.isTrial, policy, configuration) = (options, isTrial, options.policy, options.node)
    tags = AgentTags(given: options.node.core.membership?.tags ?? [:])
    configuration.core.answersInquiries = true
  }

  /// Returns the file of the secret that a condition reads; nil when it reads none.
  func secretFile(of condition: Condition) -> String? {
    switch condition {
    case .keys: options.keyFile
    case .identity: options.identityFile
    case .webToken: options.webTokenFile
    case .redisPassword: options.redis?.passwordFile
    default: nil
    }
  }

  /// Reads what a condition needs.
  ///
  /// - Throws: Why the agent cannot start.
  mutating func meet(_ condition: Condition) throws {
    let directory: String? = configuration.dataDirectory
    switch condition {
    case .cluster: if let fault = DirectoryCluster(options)?.fault { throw ControlFailure(fault) }
    case .members: if let directory { try SnapshotDirectory.checkVersions(in: directory) }
    // A node refuses the same files while it loads them, so a start need not read them twice.
    case .store: if isTrial { try (configuration.tupleStorage as? SQLiteTupleStorage)?.inspect() }
    case .policy: if options.keyFile != nil { policy = try options.keptPolicy.read() }
    case .tags:
      tags = try AgentTags(given: options.node.core.membership?.tags ?? [:], directory: directory)
      configuration.core.membership?.tags = tags.present
    case .keys: try readKeys()
    case .identity: configuration.signer = try options.readIdentity()
    case .compression: configuration.core.compression = try options.readCompression()
    case .limits: try validate()
    case .webToken: if let file = options.webTokenFile { _ = try PageToken.read(file) }
    case .webProgram: if options.webAddress != nil { _ = try WebCommand.program.path() }
    case .redisPassword: redisPassword = try options.redis?.readPassword()
    case .redisPlace: try checkRedisPlace()
    }
  }

  private mutating func readKeys() throws(SecurityError) {
    guard let keys = try options.readKeys() else { return }
    keys.policy = policy
    // Loads the cipher, which may be missing.
    _ = try keys.makeProtection()
    (self.keys, configuration.layer) = (keys, keys)
  }

  /// Refuses a place for Redis clients that another server of the agent has.
  private func checkRedisPlace() throws(ControlFailure) {
    switch options.redis?.place {
    case .path(let path) where options.control == .path(path):
      throw ControlFailure("--redis and --control are both at \(path): give each a socket of its own")
    case .port(let address) where address.port != 0 && address.text == options.webAddress?.text:
      throw ControlFailure("--redis and --http are both at \(address.text): give each a port of its own")
    default: break
    }
  }

  /// Validates the configuration as the node will: with the public key, and the room that sealing needs.
  private func validate() throws {
    var core: Configuration = configuration.core
    guard core.otherClusterName == nil || options.identityFile == nil else {
      throw ControlFailure("--other-cluster cannot be used with --identity")
    }
    try core.validate()
    core.membership?.identityKey = configuration.signer?.publicKey ?? []
    core.leaveRoom(options.keyFile == nil ? 0 : SealedFrame.overhead)
    try core.validate()
  }
}
