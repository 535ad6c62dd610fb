// Backups on the standard streams, for containers that have no other way in or out.
//
// SQLite needs a file. It is made where the agent can write, and removed at once.

import GrapevineControl
import GrapevineConsole
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Runs `grapevine tuples backup -` or `grapevine tuples restore -`.
final class BackupStream: Sendable {
  /// The file, while it may exist.
  private let file: Mutex<String?> = Mutex(nil)

  /// Carries out the call, and returns the exit code.
  func run(_ given: TuplesCall) -> Int32 {
    defer { removeFile() }
    do throws(ControlFailure) {
      let isBackup: Bool = given.verb == .backup
      guard isatty(isBackup ? 1 : 0) == 0 else {
        throw ControlFailure(
          "standard \(isBackup ? "output" : "input") is a terminal: redirect it, and run kubectl exec without -t"
        )
      }
      let (directory, owner) = try Self.place(ofAgent: given.agent)
      SharedFiles.removeLeftovers(in: directory, olderThan: 3_600)
      var call: TuplesCall = given
      call.file =
        "\(directory)/standard-\(isBackup ? "output" : "input")-\(UInt32.random(in: 0...UInt32.max))"
      file.withLock { [path = call.file] in $0 = path }
      return isBackup ? try send(call, owner) : try receive(call, owner)
    } catch {
      Standard.error("grapevine tuples \(given.verb.rawValue): \(error)\n")
      return TuplesCommand.Code.failed
    }
  }

  /// Removes the file; from any thread.
  func removeFile() { if let path = file.withLock({ $0.take() }) { unlink(path) } }

  private func send(_ call: TuplesCall, _ owner: uid_t) throws(ControlFailure) -> Int32 {
    let code: Int32 = TuplesCommand.ask(call, isQuiet: true)
    guard code == TuplesCommand.Code.done else { return code }
    let descriptor: Int32 = open(call.file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { throw ControlFailure("\(call.file) cannot be read", error: errno) }
    defer { close(descriptor) }
    removeFile()
    var status: stat = stat()
    guard fstat(descriptor, &status) == 0, status.st_uid == owner else {
      throw ControlFailure("\(call.file) is not the agent's file")
    }
    try Self.copy(from: (descriptor, call.file), to: (1, "standard output"))
    return code
  }

  private func receive(_ call: TuplesCall, _ owner: uid_t) throws(ControlFailure) -> Int32 {
    let descriptor: Int32 = open(call.file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw ControlFailure("\(call.file) cannot be created", error: errno) }
    defer { close(descriptor) }
    guard geteuid() == owner || fchown(descriptor, owner, gid_t.max) == 0 else {
      throw ControlFailure("\(call.file) cannot be given to the agent's user", error: errno)
    }
    guard try Self.copy(from: (0, "standard input"), to: (descriptor, call.file)) > 0 else {
      throw ControlFailure("standard input is empty: redirect a backup to it, and run kubectl exec with -i")
    }
    return TuplesCommand.ask(call)
  }

  /// Returns a directory that both processes can write to, and the agent's user. The data directory is the first choice, unless
  /// its volume is too full: that of the socket may be in memory.
  private static func place(ofAgent agent: String) throws(ControlFailure) -> (directory: String, owner: uid_t)
  {
    let path: String = try MembersCommand.path(of: agent)
    let connection: ControlConnection = try ControlConnection(path: path, request: "info")
    let owner: uid_t = UnixRights.peer(of: connection.descriptor) ?? geteuid()
    var data: String?
    while let line = try connection.next(within: 10_000) {
      data = (try? JSONReader.read(line[...]))?["dataPath"]?.text
    }
    let socket: String = SharedFiles.absolute(path)
    let beside = String(socket[..<(socket.lastIndex(of: "/") ?? socket.startIndex)])
    var status: stat = stat()
    // Root acts only where the agent's user can.
    guard let data, access(data, W_OK) == 0, stat(data, &status) == 0,
      geteuid() == owner || status.st_uid == owner
    else { return (beside, owner) }
    let needed: UInt64 = ["", "-wal"].reduce(spareBytes) { sum, suffix in
      sum + (stat("\(data)/tuples.sqlite\(suffix)", &status) == 0 ? UInt64(clamping: status.st_size) : 0)
    }
    return (SharedFiles.room(in: data) < min(needed, SharedFiles.room(in: beside)) ? beside : data, owner)
  }

  /// The room that a backup may need beyond the size of the store. Chosen here: a few batches that are not written yet.
  private static let spareBytes: UInt64 = 1 << 20

  /// Copies up to the end of the source, and returns the number of bytes.
  @discardableResult
  private static func copy(
    from source: (descriptor: Int32, name: String), to target: (descriptor: Int32, name: String)
  ) throws(ControlFailure) -> Int {
    var (buffer, total): ([UInt8], Int) = ([UInt8](repeating: 0, count: 64 << 10), 0)
    while case let count = try transfer(source, POLLIN, "read", { read($0, &buffer, 64 << 10) }), count > 0 {
      var done: Int = 0
      while done < count {
        done += try transfer(target, POLLOUT, "written") { descriptor in
          buffer[done..<count].withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
        }
      }
      total += count
    }
    return total
  }

  /// Repeats a read or a write until it has a result. Another process may have made the stream non-blocking.
  private static func transfer(
    _ end: (descriptor: Int32, name: String), _ event: Int32, _ verb: String, _ call: (Int32) -> Int
  ) throws(ControlFailure) -> Int {
    while true {
      let count: Int = call(end.descriptor)
      guard count < 0 else { return count }
      guard errno == EINTR || errno == EAGAIN else {
        throw ControlFailure("\(end.name) cannot be \(verb)", error: errno)
      }
      var wait: pollfd = pollfd(fd: end.descriptor, events: Int16(event), revents: 0)
      poll(&wait, 1, -1)
    }
  }
}
