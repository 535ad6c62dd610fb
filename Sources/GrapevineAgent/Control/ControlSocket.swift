// The control socket: created, reclaimed from dead processes, removed.

import GrapevineConsole
import GrapevinePlatform
import GrapevineTransport

/// A listening Unix socket that only its user may connect to, or also its group.
struct ControlSocket: Sendable {
  let path: String
  let descriptor: Int32
  private let identity: FileIdentity

  /// What a socket is for.
  struct Use {
    let noun: String
    let option: String
    let mode: mode_t

    static let control: Use = Use(noun: "control socket", option: "--control", mode: 0o600)
    /// Programs usually run as other users than the agent, so its group may connect.
    static let redis: Use = Use(noun: "socket for Redis clients", option: "--redis", mode: 0o660)
  }

  /// Connections that wait to be accepted. Chosen here: more than arrive at once.
  private static let backlog: Int32 = 128

  /// Listens at the path. The socket of a dead process is replaced.
  ///
  /// - Parameter group: A group that may connect too.
  /// - Throws: `ControlFailure` when a living process listens there, or the system refuses.
  static func create(at path: String, for use: Use = .control, admitting group: gid_t? = nil)
    throws(ControlFailure) -> ControlSocket
  {
    try UnixSocket.check(path: path)
    let lock = Self.lockDirectory(of: path)
    defer { if lock >= 0 { close(lock) } }
    try Self.removeDead(path, use)
    let descriptor = UnixSocket.make()
    guard descriptor >= 0 else { throw ControlFailure("a \(use.noun) cannot be created", error: -descriptor) }
    do throws(ControlFailure) {
      let error = UnixSocket.bind(descriptor, to: path)
      guard error == 0 else {
        throw ControlFailure("no \(use.noun) can be created at \(path)", error: -error)
      }
      // Before any client can connect, which needs `listen`.
      let (identity, refusal) = UnixRights.give(
        toSocket: path, mode: group == nil ? use.mode : 0o660, group: group)
      guard identity != nil || refusal == EPERM || refusal == ENOENT else {
        throw ControlFailure("the \(use.noun) \(path) cannot be inspected", error: refusal)
      }
      guard let identity else {
        throw ControlFailure(
          "another process replaced the \(use.noun) \(path) while it was created: choose a directory of this user with "
            + use.option)
      }
      guard refusal == 0 else {
        throw ControlFailure("the \(use.noun) \(path) cannot be used", error: refusal)
      }
      var status: stat = stat()
      if let group, lstat(path, &status) != 0 || status.st_gid != group {
        unlink(path)
        throw ControlFailure(
          "the \(use.noun) \(path) cannot be given to the group \(group): the agent's user must be in that group, and "
            + "the packaged service can admit only its own group, grapevine")
      }
      guard listen(descriptor, Self.backlog) == 0 else {
        throw ControlFailure("the \(use.noun) \(path) cannot be used", error: errno)
      }
      UnixSocket.makeNonBlocking(descriptor)
      return ControlSocket(path: path, descriptor: descriptor, identity: identity)
    } catch {
      close(descriptor)
      throw error
    }
  }

  /// Whether there is a file at its path: the socket, or another file in its place.
  var isThere: Bool { access(path, F_OK) == 0 || errno != ENOENT }

  /// Removes the socket from its directory, unless it is another's by now.
  func remove() {
    if FileIdentity(path) == identity { unlink(path) }
  }

  /// Makes room for a socket where a dead process left one.
  private static func removeDead(_ path: String, _ use: Use) throws(ControlFailure) {
    var status = stat()
    guard lstat(path, &status) == 0 else { return }
    guard status.st_mode & S_IFMT == S_IFSOCK else {
      throw ControlFailure("\(path) exists and is not a socket: choose another path with \(use.option)")
    }
    guard UnixSocket.isDead(path) else {
      throw ControlFailure("another process listens at \(path): choose another path with \(use.option)")
    }
    guard unlink(path) == 0 || errno == ENOENT else {
      throw ControlFailure("the stale socket \(path) cannot be removed", error: errno)
    }
  }

  /// Holds off other agents that find the same dead socket now; -1 when another process keeps the lock for long.
  private static func lockDirectory(of path: String) -> Int32 {
    let directory = path.lastIndex(of: "/").map { path[...$0] } ?? "."
    let descriptor = open(String(directory), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { return -1 }
    for _ in 0..<100 {
      if flock(descriptor, LOCK_EX | LOCK_NB) == 0 { return descriptor }
      poll(nil, 0, 10)
    }
    close(descriptor)
    return -1
  }
}
