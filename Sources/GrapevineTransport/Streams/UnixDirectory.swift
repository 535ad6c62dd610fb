// The directory in which the nodes of one host meet, and its permissions.
//
// A user that can write to it can run a node there. So its owner and mode decide who belongs to the cluster: its
// owner alone, a group, or everybody, if it is sticky and belongs to root or this user. A number can be claimed by
// the owner of its socket, and by users that may replace that socket. Sockets get the same permissions as the
// directory, because connecting needs the right to write.

import GrapevineCore
import GrapevinePlatform

/// A directory of sockets that may be used.
struct UnixDirectory: Sendable {
  let path: String
  /// The rights of files in it: those of the directory, without executing.
  let fileMode: mode_t
  /// The group that files in it get so that the group can use them; nil when it cannot anyway.
  let group: gid_t?
  /// Whether other users than its owner may be there.
  let isShared: Bool
  /// Whether users there cannot replace the sockets of others.
  let isSticky: Bool
  private let identity: FileIdentity

  /// Returns the socket of the node with a number.
  func socketPath(_ number: UInt16) -> String { Self.socketPath(path, number) }

  fileprivate static func socketPath(_ path: String, _ number: UInt16) -> String { "\(path)/\(number).sock" }
  /// Returns the file that is locked by the node with a number.
  func lockPath(_ number: UInt16) -> String { "\(path)/\(number).lock" }

  /// Makes the directory, for this user alone, where just its last part is missing, and checks it.
  ///
  /// - Parameter mayMake: False to leave a directory that is missing to others.
  /// - Throws: `TransportError.directoryUnusable`.
  init(_ path: String, mayMake: Bool = true) throws(TransportError) {
    func refuse(_ reason: String) -> TransportError { .directoryUnusable(path: path, reason: reason) }
    let longest = path.utf8.count + "/65535.sock".utf8.count
    guard longest <= UnixPath.limit else {
      throw refuse(
        "its path is \(longest - UnixPath.limit) bytes too long for sockets in it, whose paths have at most "
          + "\(UnixPath.limit) bytes; choose a shorter one, make a symbolic link to it at a shorter one, or start in the "
          + "directory above and name it by its last part alone")
    }
    if mayMake, mkdir(path, 0o700) != 0, errno != EEXIST {
      let error = errno
      guard access(path, F_OK) == 0 else {
        throw refuse("it does not exist and cannot be created: \(SystemCalls.text(ofError: error))")
      }
    }
    var status = stat()
    guard stat(path, &status) == 0 else { throw refuse(SystemCalls.text(ofError: errno)) }
    guard status.st_mode & S_IFMT == S_IFDIR else { throw refuse("it is no directory; choose another path") }
    let mode = mode_t(status.st_mode)
    let isOfGroup = mode & 0o020 != 0
    let isUnknown = status.st_uid == OverflowID.user
    let owner = isUnknown ? "a user that this container does not map" : "another user (\(status.st_uid))"
    guard mode & 0o002 == 0 || mode & mode_t(S_ISVTX) != 0 else {
      throw refuse(
        "everybody may write to it and replace others' sockets; chmod 700 for one user, 770 for a group, "
          + "or 1777 if everybody on this machine may really be a member")
    }
    let isTrusted = status.st_uid == geteuid() || status.st_uid == 0
    guard isTrusted && !isUnknown || mode & 0o002 == 0 else {
      throw refuse(
        "everybody may write to it and its owner, \(owner), may replace others' sockets; choose one that is "
          + (isUnknown
            ? "owned by a user of the container, or share it with a group: chmod 770" : "root's or your own"))
    }
    guard isTrusted || isOfGroup else {
      throw refuse(
        "it belongs to \(owner), who alone may be there; run as that user, or have it shared with a group: chmod 770"
      )
    }
    self.path = path
    fileMode = mode & 0o222 | (mode & 0o222) << 1
    group = isOfGroup && status.st_gid != OverflowID.group ? status.st_gid : nil
    isShared = mode & 0o022 != 0
    isSticky = mode & mode_t(S_ISVTX) != 0
    identity = FileIdentity(status)
  }

  /// Whether a path leads to this directory.
  func isAt(_ other: String) -> Bool { FileIdentity(following: other) == identity }
}

extension UnixAddress {
  /// Whether the socket of a node is there.
  package var isTaken: Bool {
    directory.map { FileIdentity(UnixDirectory.socketPath($0, number)) != nil } ?? false
  }
}
