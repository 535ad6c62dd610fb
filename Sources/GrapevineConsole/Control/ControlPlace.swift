// The directory of a user's control sockets, and its permissions.

import GrapevinePlatform
import GrapevineTransport

/// A directory that belongs to one user, with a socket for each agent of that user.
package struct ControlPlace: Equatable, Sendable {
  /// The directory, without a slash at its end.
  package var directory: String

  /// Where an agent of this process's user puts its socket.
  ///
  /// Below `XDG_RUNTIME_DIR` where that is set (XDG Base Directory Specification 0.8: owned by the user, mode
  /// 0700); else in /run/grapevine, if the system made it for this service; else below /tmp, where `prepare` and `check`
  /// see to both.
  package static var standard: ControlPlace {
    let runtime = variable("XDG_RUNTIME_DIR")
    // systemd.exec(5), RuntimeDirectory=: the directories that were made, with colons in between.
    let made = variable("RUNTIME_DIRECTORY")?.split(separator: ":").contains { $0 == system.directory }
    return runtime == nil && made == true ? system : ControlPlace(runtimeDirectory: runtime, user: geteuid())
  }

  /// The place of a service with `RuntimeDirectory=grapevine` in its unit.
  package static let system = ControlPlace(directory: "/run/grapevine")

  /// For root, the user that the service manager has made `system` for; it may ask that agent as well.
  static var serviceUsers: [uid_t] {
    var status = stat()
    guard geteuid() == 0, lstat(system.directory, &status) == 0, status.st_mode & S_IFMT == S_IFDIR else {
      return []
    }
    return [status.st_uid]
  }

  /// All places where an agent of this user may be: commands may run with other variables than the agent, as one from
  /// a login shell or from cron does beside a service.
  package static var searched: [ControlPlace] {
    let user = geteuid()
    let places = [
      ControlPlace(runtimeDirectory: variable("XDG_RUNTIME_DIR"), user: user),
      // pam_systemd(8) sets XDG_RUNTIME_DIR to this for users that are logged in.
      ControlPlace(runtimeDirectory: "/run/user/\(user)", user: user), system,
      ControlPlace(runtimeDirectory: nil, user: user),
    ]
    return places.enumerated().filter { !places[..<$0.offset].contains($0.element) }.map(\.element)
  }

  /// Returns an environment variable; nil if it is unset or empty.
  package static func variable(_ name: String) -> String? {
    getenv(name).map { String(cString: $0) }.flatMap { $0.isEmpty ? nil : $0 }
  }

  package init(directory: String) { self.directory = directory }

  package init(runtimeDirectory: String?, user: uid_t) {
    // The specification requires that relative paths are ignored.
    if var base = runtimeDirectory, base.hasPrefix("/") {
      while base.hasSuffix("/") { base.removeLast() }
      directory = base + "/grapevine"
    } else {
      directory = "/tmp/grapevine-\(user)"
    }
  }

  /// Returns the socket of the agent that is bound to the UDP port.
  package func path(port: UInt16) -> String { "\(directory)/\(port).sock" }

  /// Returns the directory of agents on Unix sockets, from the bind address of one; nil for other addresses.
  ///
  /// The transport reports problems with the directory. A socket in it is for its user alone in any case.
  package static func among(_ address: String) -> ControlPlace? {
    guard UnixAddress.isWritten(address), let directory = try? UnixAddress(address).directory else {
      return nil
    }
    return ControlPlace(directory: directory)
  }

  /// Returns the socket of the agent that has the number among Unix sockets.
  package func path(number: UInt16) -> String { "\(directory)/\(number).ctl" }

  /// Creates the directory if it is missing, and checks it.
  package func prepare() throws(ControlFailure) {
    if mkdir(directory, 0o700) != 0, errno != EEXIST {
      throw ControlFailure("the directory \(directory) cannot be created", error: errno)
    }
    try check()
  }

  /// Refuses a directory in which other users could put or replace sockets.
  package func check() throws(ControlFailure) {
    var status = stat()
    guard lstat(directory, &status) == 0 else {
      throw ControlFailure("the directory \(directory) cannot be used", error: errno)
    }
    guard status.st_mode & S_IFMT == S_IFDIR else {
      throw ControlFailure("\(directory) is not a directory: remove it, or choose a socket with --control")
    }
    // Below /run only root makes directories, so root and admitted users may trust this one, which belongs to the service's user.
    guard status.st_uid == geteuid() || (self == .system && (geteuid() == 0 || admitsThisUser)) else {
      let advice =
        self == .system
        ? "run this as root, or, once the agent runs, as a user of its --admit-group"
        : "have it removed, or choose a socket with --control"
      throw ControlFailure("the directory \(directory) belongs to another user (\(status.st_uid)): \(advice)")
    }
    guard status.st_mode & 0o022 == 0 else {
      throw ControlFailure(
        "the directory \(directory) is writable by other users: run 'chmod 700 \(directory)'")
    }
  }

  private var admitsThisUser: Bool {
    fileNames(in: directory)?.contains { GroupSocket.isTrusted("\(directory)/\($0)") } == true
  }

  /// Returns the sockets of running agents that Python's `start` shares. `Python/grapevine/_seat.py` names them.
  func startedSockets(port: UInt16? = nil) -> [String] {
    guard (try? check()) != nil, let names = fileNames(in: directory) else { return [] }
    let prefix: String = port.map { "start-\($0)-" } ?? "start-"
    let sockets: [String] = names.filter { $0.hasPrefix(prefix) && $0.hasSuffix(".sock") }
    return sockets.sorted().map { "\(directory)/\($0)" }.filter { !UnixSocket.isDead($0) }
  }

  /// Returns the sockets in the directory, including dead ones, sorted by port; none when there is no
  /// directory.
  package func sockets() throws(ControlFailure) -> [String] {
    guard let names = fileNames(in: directory) else {
      guard errno != ENOENT else { return [] }
      throw ControlFailure("the directory \(directory) cannot be read", error: errno)
    }
    try check()
    let ports = names.compactMap { $0.hasSuffix(".sock") ? UInt16($0.dropLast(5)) : nil }
    return ports.sorted().map { path(port: $0) }
  }
}
