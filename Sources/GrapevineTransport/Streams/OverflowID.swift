// Users and groups that the container of this process does not know.

#if os(Linux)
  import CGrapevineLinux
#endif

/// The id under which the system shows every user, or group, that is not mapped into this process's user namespace.
///
/// `stat` and SO_PEERCRED show all of them as one (user_namespaces(7)): two files, or a file and a peer, that have this
/// id may belong to different users.
package enum OverflowID {
  /// That of users; nil where all are mapped, as outside of containers.
  package static let user = read("/proc/self/uid_map", "/proc/sys/kernel/overflowuid")
  /// That of groups; nil where all are mapped.
  static let group = read("/proc/self/gid_map", "/proc/sys/kernel/overflowgid")

  /// Reads it from a map of ids and the file of the id.
  static func read(_ map: String, _ id: String) -> UInt32? {
    #if os(Linux)
      UInt32(exactly: gv_overflow_id(map, id))
    #else
      nil
    #endif
  }
}
