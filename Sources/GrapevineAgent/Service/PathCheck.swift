// The paths that an agent writes, checked for `--check` without any change.

import Grapevine
import GrapevineConsole
import GrapevinePlatform

/// Finds the reasons why an agent could not use its data directory or create its control socket.
struct PathCheck {
  let options: AgentOptions
  let sandbox: ServiceSandbox?

  /// The files that an agent opens in its data directory when it starts, with the access that it needs.
  private static let dataFiles =
    ["members", "messages", "marks", "tags", "cluster"].map { ($0, R_OK) }
    + ["lock", "tuples.sqlite", "tuples.sqlite.lock", "tuples.sqlite-wal", "tuples.sqlite-shm", "commands"]
    .map { ($0, R_OK | W_OK) }

  /// Returns the directory that contains a path.
  static func parent(of path: String) -> String {
    let names = path.split(separator: "/").dropLast().joined(separator: "/")
    return path.hasPrefix("/") ? "/" + names : names.isEmpty ? "." : names
  }

  /// Returns why members and tuples cannot be kept in a directory; nil when they can.
  func fault(ofData directory: String) -> String? {
    var status = stat()
    if stat(directory, &status) == 0 {
      guard status.st_mode & S_IFMT == S_IFDIR else { return "\(SnapshotError.notADirectory(directory))" }
      if let error = Self.refusal(of: directory, R_OK | W_OK | X_OK) {
        return "\(SnapshotError.unusable(directory: directory, call: "access", error: error))"
      }
      if let fault = Self.fault(ofFilesIn: directory) { return fault }
    } else if lstat(directory, &status) == 0 {
      return
        "the data directory \(directory) is a broken symbolic link: mount its volume, or name another directory"
    } else if sandbox?.creates(directory) != true, let error = Self.refusal(of: Self.parent(of: directory)) {
      return "\(SnapshotError.notCreated(directory: directory, error: error))"
    }
    return sandbox?.fault(of: directory, isWritten: true)
  }

  private static func fault(ofFilesIn directory: String) -> String? {
    let closed = dataFiles.filter { name, mode in
      refusal(of: "\(directory)/\(name)", mode).map { $0 != ENOENT } ?? false
    }
    guard !closed.isEmpty else { return nil }
    let user = getpwuid(getuid()).map { String(cString: $0.pointee.pw_name) } ?? "\(getuid())"
    return "user \(user) cannot open \(closed.map(\.0).joined(separator: ", ")) in \(directory): "
      + "as root, run 'chown -R \(user) \(directory)' and 'chmod -R u+rw \(directory)'"
  }

  /// Returns why no control socket can be created at a path; nil when one can.
  ///
  /// An existing socket is no fault: it may belong to the running agent.
  func fault(ofControl path: String, for use: ControlSocket.Use = .control) -> String? {
    var status = stat()
    if lstat(path, &status) == 0, status.st_mode & S_IFMT != S_IFSOCK {
      return "\(path) exists and is not a socket: choose another path with \(use.option)"
    }
    let directory = Self.parent(of: path)
    if !isCreated(directory), let error = Self.refusal(of: directory) {
      return "\(ControlFailure("no \(use.noun) can be created at \(path)", error: error))"
    }
    return sandbox?.fault(of: directory, isWritten: true)
  }

  /// Returns why no control socket can be created in the default directory; nil when one can.
  func faultOfDefaultControl() -> String? {
    // A service has other variables than this process. The transport checks the directory of Unix sockets.
    guard sandbox == nil, ControlPlace.among(options.node.bind) == nil else { return nil }
    let place = ControlPlace.standard
    let port = options.node.bind.split(separator: ":").last.flatMap { UInt16($0) } ?? 0
    let path = place.path(port: port == 0 ? .max : port)
    do throws(ControlFailure) {
      try UnixSocket.check(path: path)
      guard access(place.directory, F_OK) == 0 else {
        return Self.refusal(of: Self.parent(of: place.directory)).map {
          "\(ControlFailure("the directory \(place.directory) cannot be created", error: $0))"
        }
      }
      try place.check()
    } catch {
      return "\(error)"
    }
    return fault(ofControl: path)
  }

  /// Whether systemd or the agent creates a directory before the control socket.
  private func isCreated(_ directory: String) -> Bool {
    sandbox?.creates(directory) == true
      || options.node.dataDirectory.map { Self.parent(of: $0 + "/x") } == directory
  }

  /// Returns the error number of access(2), or nil. Without a mode, the path must be a directory that accepts
  /// new files.
  private static func refusal(of path: String, _ mode: Int32? = nil) -> Int32? {
    access(mode == nil ? path + "/" : path, mode ?? W_OK | X_OK) == 0 ? nil : errno
  }
}
