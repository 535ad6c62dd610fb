// Opening descriptors that no child inherits, not even a child that another thread starts at the same moment.
//
// A flag that a second call sets is too late for such a child: open(2), O_CLOEXEC. So Linux sets it with the
// call that makes the descriptor. Elsewhere the second call has to do.

import GrapevinePlatform
#if os(Linux)
  import CGrapevineLinux
#endif

/// Calls that open descriptors; each returns minus the error number when it fails.
package enum OpenDescriptor {
  /// Returns a new socket.
  package static func socket(_ family: Int32, _ type: Int32) -> Int32 {
    #if os(Linux)
      gv_socket(family, type)
    #else
      closingOnExec(Darwin.socket(family, type, 0))
    #endif
  }

  /// Accepts the next connection of a listener, and writes the peer's address to `address`.
  package static func connection(
    at listener: Int32, _ address: UnsafeMutablePointer<sockaddr>? = nil,
    _ length: UnsafeMutablePointer<socklen_t>? = nil
  ) -> Int32 {
    #if os(Linux)
      gv_accept(listener, address, length)
    #else
      closingOnExec(Darwin.accept(listener, address, length))
    #endif
  }

  /// Replaces the file of the descriptor `place`, which is closed, with that of another. Returns 0 or minus
  /// the error number.
  static func replace(_ place: Int32, with descriptor: Int32) -> Int32 {
    #if os(Linux)
      gv_replace(descriptor, place)
    #else
      min(0, closingOnExec(dup2(descriptor, place)))
    #endif
  }

  /// Opens a pipe, and writes its two descriptors to `ends`.
  package static func pipe(_ ends: inout [Int32]) -> Int32 {
    precondition(ends.count == 2, "a pipe has two ends")
    #if os(Linux)
      return gv_pipe(&ends)
    #else
      guard Darwin.pipe(&ends) == 0 else { return -errno }
      for end in ends { _ = closingOnExec(end) }
      return 0
    #endif
  }

  #if !os(Linux)
    private static func closingOnExec(_ descriptor: Int32) -> Int32 {
      guard descriptor >= 0 else { return -errno }
      _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
      return descriptor
    }
  #endif
}
