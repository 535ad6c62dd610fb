// One node's number in a directory. No other node can use it until it is released.
//
// A node has a number as long as it holds the lock on NUMBER.lock. The system drops the lock with the process,
// however that ends, so a socket with a free lock was left by a dead process and may be replaced. A lock file is
// removed only by the holder of its lock, and each new holder checks that the file is still the one at its path; so
// there never are two holders.
//
// A living node can lose its files, too: the directory of `XDG_RUNTIME_DIR` is removed when its user has
// logged out, and is recreated empty at the next login (XDG Base Directory Specification, pam_systemd(8)),
// while processes may live on. A newcomer would get the number and found a second cluster. So a node makes a
// lost socket anew.

import GrapevineCore
import GrapevinePlatform
import Synchronization

/// The number of one node in a directory, with its lock and its socket file; released on deinit.
package final class UnixSeat: Sendable {
  let number: UInt16
  private let state: Mutex<State>

  private struct State {
    var directory: UnixDirectory
    /// Whether the node has released its number.
    var isReleased = false
    /// The lock's descriptor; nil when there is none.
    var lock: Int32?
    /// Which file is this node's socket.
    var socket: FileIdentity?
  }

  /// The directory as it is now.
  var directory: UnixDirectory { state.withLock { $0.directory } }

  /// The result of an attempt to acquire a number.
  private enum Attempt {
    case taken
    case locked(Int32)
    case failed(call: String, error: Int32)
  }

  /// Acquires `number`, or with 0 the lowest free one.
  ///
  /// - Throws: `TransportError.addressInUse` when a living process has it, `.notPermitted` when this user may not be
  ///   in the directory, `.directoryUnusable`, or `.system`.
  init(_ directory: UnixDirectory, number: UInt16) throws(TransportError) {
    for candidate in number == 0 ? 1...UInt16.max : number...number {
      switch Self.lock(candidate, in: directory) {
      case .taken: continue
      case .failed(_, EACCES), .failed(_, EPERM): throw .notPermitted(Endpoint(unix: candidate))
      case .failed(let call, let error): throw .system(call: call, error: error)
      case .locked(let lock):
        self.number = candidate
        state = Mutex(State(directory: directory, lock: lock))
        return
      }
    }
    guard number == 0 else { throw .addressInUse(Endpoint(unix: number)) }
    throw .directoryUnusable(path: directory.path, reason: "all 65535 numbers are taken; stop a node first")
  }

  deinit { release() }

  /// Opens the node's socket, which does not listen yet.
  func bind() throws(TransportError) -> BoundSocket {
    let directory = directory
    let path = directory.socketPath(number)
    let socket = try BoundSocket(unix: path)
    // When the system refuses the mode, the one from the process's mask stays, which allows less.
    let (identity, _) = UnixRights.give(toSocket: path, mode: directory.fileMode, group: directory.group)
    guard let identity else {
      throw .directoryUnusable(
        path: directory.path,
        reason: "somebody replaced the socket \(path) while it was made; find out who may write there")
    }
    state.withLock { $0.socket = identity }
    return socket
  }

  /// Reopens the node's socket when its file is gone, in a new directory if need be. Returns nil when the
  /// file exists, or the number cannot be acquired for now.
  func renew() -> Int32? {
    let isMine = state.withLock { state in
      guard !state.isReleased, FileIdentity(state.directory.socketPath(number)) == nil else { return false }
      giveBack(&state)
      // A shared directory is made by the user that shares it, and not by this process.
      guard let directory = try? UnixDirectory(state.directory.path, mayMake: !state.directory.isShared),
        case .locked(let lock) = Self.lock(number, in: directory)
      else { return false }
      state.directory = directory
      state.lock = lock
      return true
    }
    guard isMine, let socket = try? bind() else { return nil }
    return socket.release()
  }

  /// Removes the socket's file, so that `renew` makes another.
  func forgetSocket() { unlink(directory.socketPath(number)) }

  /// Removes the files and releases the number; no new peer can connect. Calling it again does nothing.
  package func release() {
    state.withLock { state in
      state.isReleased = true
      giveBack(&state)
    }
  }

  private func giveBack(_ state: inout State) {
    let socket = state.directory.socketPath(number)
    if let identity = state.socket, FileIdentity(socket) == identity { unlink(socket) }
    state.socket = nil
    guard let mine = state.lock else { return }
    state.lock = nil
    let lock = state.directory.lockPath(number)
    if FileIdentity(lock) == FileIdentity(mine) { unlink(lock) }
    close(mine)
  }

  /// Whether a path leads to the directory.
  package func isIn(_ path: String) -> Bool { directory.isAt(path) }

  /// The directory's path, as it was configured.
  package var directoryPath: String { directory.path }

  // MARK: Locks

  private static func lock(_ number: UInt16, in directory: UnixDirectory) -> Attempt {
    let path = directory.lockPath(number)
    for _ in 0..<attempts {
      let lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, directory.fileMode)
      guard lock >= 0 else {
        let error = errno
        if error == EINTR { continue }
        // Another user's, which only that user may touch; or a link, a directory, a socket that somebody put there.
        if isOfPlace(error), FileIdentity(path) != nil { return .taken }
        return .failed(call: "open of \(path)", error: error)
      }
      guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
        let error = errno
        close(lock)
        if error == EINTR { continue }
        return error == EWOULDBLOCK ? .taken : .failed(call: "flock of \(path)", error: error)
      }
      // Else its holder has just removed it.
      guard FileIdentity(path) == FileIdentity(lock) else {
        close(lock)
        continue
      }
      guard UnixRights.isLock(lock) else {
        close(lock)
        return .taken
      }
      UnixRights.give(toLock: lock, mode: directory.fileMode, group: directory.group)
      guard clear(directory.socketPath(number)) else {
        close(lock)
        return .taken
      }
      return .locked(lock)
    }
    return .taken
  }

  /// Attempts to lock a file that is replaced meanwhile. Chosen here: nodes that start and stop need far
  /// fewer, and a process that keeps replacing it costs a number and no more.
  private static let attempts = 1_000

  /// Whether an error of `open` concerns this lock file alone, so that other numbers may work.
  private static func isOfPlace(_ error: Int32) -> Bool {
    [EACCES, EPERM, ELOOP, EISDIR, ENXIO, ENODEV, EOPNOTSUPP, ETXTBSY].contains(error)
  }

  /// Removes the socket that a dead process left at a path; returns false when there is another file, or a
  /// living process.
  private static func clear(_ path: String) -> Bool {
    var status = stat()
    guard lstat(path, &status) == 0 else { return true }
    guard status.st_mode & S_IFMT == S_IFSOCK else { return false }
    // With a free lock there is no listener, unless the lock file of a living process was removed.
    let connection = StreamSockets.open(path: path)
    if connection >= 0 { close(connection) }
    guard connection == -ECONNREFUSED || connection == -ENOENT else { return false }
    return unlink(path) == 0 || errno == ENOENT
  }
}
