// The files of an agent that a backup must not replace.

import GrapevineConsole
import GrapevinePlatform

/// An agent's key file and data directory.
package struct OwnFiles: Sendable {
  private let keys: String?
  private let directory: String?

  package init(keys: String?, directory: String?) { (self.keys, self.directory) = (keys, directory) }

  /// The files of a data directory besides those of the store. They are told by name: closing a file would release this process's
  /// locks on it (fcntl(2)).
  private static let names: Set<Substring> = [
    "applied", "cluster", "commands", "identity", "kept", "lock", "marks", "members", "messages", "plaintext",
    "tags", "topics",
    "tuples.sqlite-shm",
    "tuples.sqlite-wal", "tuples.sqlite.lock",
  ]

  /// Refuses a path that leads to one of the files.
  package func refuse(_ path: String) throws(ControlFailure) {
    if contains(path) { throw ControlFailure("\(path) is one of the agent's own files: name another one") }
  }

  /// Whether a path leads to the keys, or to a file of the data directory. The store protects itself.
  private func contains(_ path: String) -> Bool {
    if let own = keys.flatMap(Self.identity), Self.identity(of: path) == own { return true }
    guard let own = directory.flatMap(Self.identity), let slash = path.lastIndex(of: "/") else {
      return false
    }
    let parent: [UInt64]? = Self.identity(of: String(path[...slash]))
    let folders: [[UInt64]?] = ["/applied", "/commands"].map { name in
      directory.flatMap { Self.identity(of: $0 + name) }
    }
    return parent != nil && folders.contains(parent)
      || parent == own && Self.names.contains(path[slash...].dropFirst())
  }

  private static func identity(of path: String) -> [UInt64]? {
    var status: stat = stat()
    guard stat(path, &status) == 0 else { return nil }
    return [UInt64(truncatingIfNeeded: status.st_dev), UInt64(truncatingIfNeeded: status.st_ino)]
  }
}
