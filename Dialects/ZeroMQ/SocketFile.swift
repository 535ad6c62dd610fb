// Whether the file of an `ipc` endpoint may be replaced.
//
// Before it binds, libzmq removes whatever is at the path (src/ipc_listener.cpp). That would delete a user's
// file, or take new clients away from a running server. It does so even for an abstract name: `ipc://@name`
// removes the file `@name` from the working directory. The kernel itself refuses an abstract name that is in
// use.

import GrapevinePlatform

/// The path that libzmq removes when it binds an `ipc` endpoint.
struct SocketFile {
  private let endpoint: String
  private let path: String

  /// Returns nil for other transports, and for `ipc://*`, for which libzmq makes a new directory.
  init?(_ endpoint: String) {
    guard endpoint.utf8.starts(with: "ipc://".utf8) else { return nil }
    self.endpoint = endpoint
    path = String(decoding: endpoint.utf8.dropFirst("ipc://".utf8.count), as: UTF8.self)
    guard !path.isEmpty, path.utf8.first != UInt8(ascii: "*") else { return nil }
  }

  /// Checks that the path is free or holds a stale socket.
  ///
  /// - Returns: A lock on the directory, which keeps two programs that start together from both finding the path free.
  ///   Pass it to `release` after binding. Nil if the directory cannot be locked.
  /// - Throws: `addressInUse` for a live socket, and `system` with `EEXIST` for a file that is not a socket.
  func claim() throws(ZeroMQError) -> Int32? {
    // libzmq closes sockets in the background, so a socket that was just unbound may live for another moment.
    guard try Self.waitUntil(isReplaceable) else { throw .addressInUse(endpoint) }
    let lock: Int32? = lockDirectory()
    do throws(ZeroMQError) {
      guard try isReplaceable() else { throw .addressInUse(endpoint) }
      return lock
    } catch {
      if let lock { Self.release(lock) }
      throw error
    }
  }

  /// Releases the lock of `claim`.
  static func release(_ lock: Int32) {
    // A child that was forked meanwhile shares the lock, and closing alone would not release it (flock(2)).
    flock(lock, LOCK_UN)
    close(lock)
  }

  /// Locks the directory of the path. It gives up after a short time, since any program may hold such a lock.
  private func lockDirectory() -> Int32? {
    let directory: String = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
    let lock: Int32 = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard lock >= 0 else { return nil }
    _ = Self.waitUntil { flock(lock, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK }
    return lock
  }

  /// Checks a condition every 5 ms for half a second; returns whether it became true.
  private static func waitUntil<Failure>(_ condition: () throws(Failure) -> Bool) throws(Failure) -> Bool {
    for _ in 0..<100 {
      if try condition() { return true }
      usleep(5_000)
    }
    return false
  }

  /// Whether the path is free or holds a stale socket; false for a live socket.
  private func isReplaceable() throws(ZeroMQError) -> Bool {
    var status = stat()
    // If the path cannot be examined, it cannot be removed either, and libzmq reports the cause.
    guard lstat(path, &status) == 0 else { return true }
    guard status.st_mode & S_IFMT == S_IFSOCK else {
      throw .system(call: "bind to \(endpoint)", error: EEXIST)
    }
    switch try probe() {
    case ECONNREFUSED, ENOENT: return true
    case EACCES: throw .notPermitted(endpoint)
    default: return false
    }
  }

  /// Connects a datagram socket to the path, and returns the error number, or 0.
  ///
  /// A live stream socket causes `EPROTOTYPE` (unix(7)), even when its backlog is full, and its owner notices
  /// nothing.
  private func probe() throws(ZeroMQError) -> Int32 {
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    guard path.utf8.count < MemoryLayout.size(ofValue: address.sun_path) else { throw .pathTooLong(endpoint) }
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
    #if canImport(Glibc)
      let type = Int32(SOCK_DGRAM.rawValue)
    #else
      let type: Int32 = SOCK_DGRAM
    #endif
    let descriptor: Int32 = socket(AF_UNIX, type, 0)
    guard descriptor >= 0 else { throw .last("socket") }
    defer { close(descriptor) }
    return withUnsafePointer(to: address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size)) == 0 ? 0 : errno
      }
    }
  }
}
