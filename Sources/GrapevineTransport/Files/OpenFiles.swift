// How many files the process may open.

import GrapevinePlatform
import Synchronization

/// The process's limit of open files, which counts sockets too.
package enum OpenFiles {
  #if canImport(Glibc)
    private static let resource = __rlimit_resource_t(UInt32(RLIMIT_NOFILE.rawValue))
  #else
    private static let resource = RLIMIT_NOFILE
  #endif

  /// The limit before `raiseLimit`, for programs that this one starts; 0 while it is the present one.
  private static let inherited = Atomic<UInt64>(0)

  /// The limit for programs that this one starts, since they may use `select`; nil when it is the present one.
  package static var limitForOthers: UInt64? {
    let limit = inherited.load(ordering: .relaxed)
    return limit == 0 ? nil : limit
  }

  /// How many may be open at once.
  package static var limit: Int {
    var limits = rlimit()
    guard getrlimit(resource, &limits) == 0 else { return 256 }
    return Int(clamping: limits.rlim_cur)
  }

  /// Raises the limit as far as the system allows this process, up to `most`.
  ///
  /// The usual one of 1,024 is that small for programs that use `select`, which this one does not (systemd's NEWS of 240).
  ///
  /// - Parameter most: Chosen here: far more than an agent has listeners.
  package static func raiseLimit(to most: rlim_t = 65_536) {
    var limits = rlimit()
    guard getrlimit(resource, &limits) == 0, limits.rlim_cur < min(limits.rlim_max, most) else { return }
    let former = UInt64(limits.rlim_cur)
    limits.rlim_cur = min(limits.rlim_max, most)
    if setrlimit(resource, &limits) == 0 { inherited.store(former, ordering: .relaxed) }
  }

  /// Whether a new descriptor is one of the last that the process may open: the system assigns the lowest
  /// first (open(2)). Connections leave these to the disk and to libdispatch, which ends the process when it
  /// cannot look at its threads in /proc (workqueue.c).
  package static func isOneOfLast(_ descriptor: Int32, leaving count: Int) -> Bool {
    Int(descriptor) >= limit - count
  }

  /// Moves an open file to the lowest free descriptor; returns nil when that fails, and the file is closed.
  static func lower(_ descriptor: Int32) -> Int32? {
    let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
    close(descriptor)
    return copy >= 0 ? copy : nil
  }

  /// Whether the process may open one more file and leave some, as found out with a copy of a descriptor.
  package static func hasRoom(copying descriptor: Int32, leaving count: Int) -> Bool {
    let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
    guard copy >= 0 else { return false }
    close(copy)
    return !isOneOfLast(copy, leaving: count)
  }
}
