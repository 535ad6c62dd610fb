// The owner and permissions of Unix sockets. Users that can write to the directory must not be able to turn this
// process against other files of its user.
//
// The file at a path can change after it was examined. So permissions are set on an open file that was examined,
// never on a path that may lead through a link.

import GrapevinePlatform
#if os(Linux)
  import CGrapevineLinux
#endif

/// Rights of sockets, and users at the other end of them.
package enum UnixRights {
  /// Sets the mode and group of the socket that this process has bound to a path, without following a link.
  ///
  /// - Returns: The file's identity, and 0 or the error number with which the system refused the mode. The
  ///   identity is nil when the path has something else by now: no socket, another user's, or one with a
  ///   second name.
  package static func give(
    toSocket path: String, mode: mode_t, group: gid_t?
  ) -> (identity: FileIdentity?, error: Int32) {
    #if os(Linux)
      let place = gv_open_place(path)
      guard place >= 0 else { return (nil, -place) }
      defer { close(place) }
      var status = stat()
      guard fstat(place, &status) == 0, isOwnSocket(status) else { return (nil, EPERM) }
      return (FileIdentity(status), -gv_change_rights(place, UInt32(mode), group.map(Int64.init) ?? -1))
    #else
      // Sockets cannot be opened here. These calls change a link itself, not its target.
      var status = stat()
      guard lstat(path, &status) == 0, isOwnSocket(status) else { return (nil, EPERM) }
      if let group { lchown(path, uid_t.max, group) }
      let error = fchmodat(AT_FDCWD, path, mode, AT_SYMLINK_NOFOLLOW) == 0 ? 0 : errno
      return (FileIdentity(status), error)
    #endif
  }

  private static func isOwnSocket(_ status: stat) -> Bool {
    status.st_mode & S_IFMT == S_IFSOCK && status.st_uid == geteuid() && status.st_nlink == 1
  }

  /// Sets the mode and group of an open lock file, if it is this user's.
  static func give(toLock lock: Int32, mode: mode_t, group: gid_t?) {
    var status = stat()
    guard fstat(lock, &status) == 0, status.st_uid == geteuid() else { return }
    if let group { _ = fchown(lock, uid_t.max, group) }
    _ = fchmod(lock, mode)
  }

  /// Whether an open file can be a lock: an empty file with one name. Any other was put there by somebody else; it
  /// gets no permissions and is not removed.
  static func isLock(_ lock: Int32) -> Bool {
    var status = stat()
    return fstat(lock, &status) == 0 && status.st_mode & S_IFMT == S_IFREG && status.st_nlink == 1
      && status.st_size == 0
  }

  /// Returns the user of the process at the other end of a Unix socket; nil when the system does not report
  /// it.
  package static func peer(of socket: Int32) -> uid_t? {
    #if os(Linux)
      return uid_t(exactly: gv_peer_user(socket))
    #else
      var (user, group) = (uid_t(), gid_t())
      return getpeereid(socket, &user, &group) == 0 ? user : nil
    #endif
  }

  /// Returns the owner of the socket at a path; nil when there is none.
  static func owner(ofSocket path: String) -> uid_t? {
    var status = stat()
    guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFSOCK else { return nil }
    return status.st_uid
  }

  /// Whether a peer may claim the number of a socket.
  ///
  /// - Parameters:
  ///   - peer: The user that connected; nil, which is refused, when the system does not report it.
  ///   - owner: The socket's owner; nil when there is no socket, for example of a node that is leaving. Then only
  ///     this node's own user may claim it.
  ///   - unknown: The id that the system shows for several users, so that it proves nothing; nil when there is none.
  static func mayClaim(peer: uid_t?, owner: uid_t?, unknown: uid_t? = nil) -> Bool {
    peer != nil && peer != unknown && peer == owner ?? geteuid()
  }
}

/// Which file it is, however it is called.
package struct FileIdentity: Hashable, Sendable {
  package let device: UInt64
  package let inode: UInt64

  /// Identifies the file at a path, without following a link; nil when there is none.
  package init?(_ path: String) {
    var status = stat()
    guard lstat(path, &status) == 0 else { return nil }
    self.init(status)
  }

  /// Identifies the file that a path leads to, also through a link; nil when there is none.
  package init?(following path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    self.init(status)
  }

  /// Identifies the file of a descriptor.
  init?(_ descriptor: Int32) {
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { return nil }
    self.init(status)
  }

  init(_ status: stat) {
    device = UInt64(truncatingIfNeeded: status.st_dev)
    inode = UInt64(status.st_ino)
  }
}
