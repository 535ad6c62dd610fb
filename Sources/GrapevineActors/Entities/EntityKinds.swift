// The kinds of entities that a system calls or hosts.

import Grapevine
import Synchronization

/// The roles and hosts of a system's entities, by kind. Any thread uses it.
final class EntityKinds: Sendable {
  private let roles: Mutex<[String: GossipRole]> = Mutex([:])
  private let hosted: Mutex<[String: EntityHost]> = Mutex([:])
  /// The entities of all hosts.
  let count: Atomic<Int> = Atomic(0)

  /// Roles that are kept at most, since references from other members name kinds too. Chosen here.
  private static var roleLimit: Int { 1_024 }

  var entityCount: Int { count.load(ordering: .relaxed) }
  var hosts: [EntityHost] { hosted.withLock { Array($0.values) } }
  var hasHosts: Bool { hosted.withLock { !$0.isEmpty } }

  func role(of kind: String) -> GossipRole? { roles.withLock { $0[kind] } }

  func host(of kind: String) -> EntityHost? { hosted.withLock { $0[kind] } }

  func add(_ role: GossipRole, as kind: String) {
    roles.withLock { if $0.count < Self.roleLimit { $0[kind] = role } }
  }

  func add(_ host: EntityHost, as kind: String) throws(ConfigurationError) {
    guard
      hosted.withLock({
        $0.merge([kind: host]) { first, _ in first }; return $0[kind] === host
      })
    else {
      throw ConfigurationError(
        description: "this system hosts \(kind) already: keep the first result of `entities`")
    }
  }

  func removeHost(of kind: String) { _ = hosted.withLock { $0.removeValue(forKey: kind) } }

  /// Releases the hosts, which hold the system: the node has left.
  func finish() { for host in hosted.withLock({ exchange(&$0, with: [:]) }).values { host.finish() } }
}
