// The control socket of another user's agent, which admits a group.

import GrapevinePlatform

/// Decides whether a listener of another user can be a false agent.
package enum GroupSocket {
  /// Whether a socket admits one of this process's groups, at a path at which no stranger can have put it.
  ///
  /// Any user can create a socket for a common group in /tmp. So all users may write to a directory on the path only when it is
  /// sticky and the next entry is root's or this user's, or when it has the setgid bit of that group, as Kubernetes' volumes do.
  package static func isTrusted(_ path: String) -> Bool {
    var socket: stat = stat()
    guard stat(path, &socket) == 0, socket.st_mode & 0o022 == 0o020, ownGroups.contains(socket.st_gid),
      let resolved = realpath(path, nil)
    else { return false }
    defer { free(resolved) }
    // The path as it was written counts too, since a stranger could make a link.
    return [path, String(cString: resolved)].allSatisfy { isProtected($0, group: socket.st_gid) }
  }

  private static func isProtected(_ path: String, group: gid_t) -> Bool {
    var directory: String = path.hasPrefix("/") ? "/" : "./"
    for name in path.split(separator: "/") {
      var (parent, entry): (stat, stat) = (stat(), stat())
      guard stat(directory, &parent) == 0, lstat(directory + name, &entry) == 0 else { return false }
      let isSticky: Bool = parent.st_mode & S_ISVTX != 0 && [0, geteuid()].contains(entry.st_uid)
      let isShared: Bool = parent.st_mode & S_ISGID != 0 && parent.st_gid == group
      guard parent.st_mode & 0o002 == 0 || isSticky || isShared else { return false }
      directory += name + "/"
    }
    return true
  }

  private static var ownGroups: [gid_t] {
    var groups: [gid_t] = [gid_t](repeating: 0, count: max(0, Int(getgroups(0, nil))))
    let count: Int32 = getgroups(Int32(groups.count), &groups)
    return groups.prefix(max(0, Int(count))) + [getegid()]
  }
}
