// The directory that one node keeps its members in: `members`, and `lock`, which keeps other nodes out.

import GrapevineCore
import GrapevinePlatform

/// How reading the members of an earlier run ended.
public enum SnapshotRecovery: Sendable, Equatable {
  /// There were none: it is the first run, or the node has no data directory.
  case none
  /// They were read.
  case loaded(members: Int)
  /// The file was damaged, for this reason. It has the name `setAside` now, in the same directory, and the node began
  /// with the members in it that were intact.
  case damaged(reason: String, setAside: String)
}

/// An open data directory; no other node can open it until this goes.
package final class SnapshotDirectory: Sendable {
  static let fileName = "members"
  static let messagesName = "messages"
  static let lockName = "lock"
  /// Damaged files that are kept. Chosen here: enough to see whether it happens repeatedly.
  static let damagedLimit = 10

  let path: String
  private let directory: Descriptor
  private let lock: Descriptor
  private let replacement: FileReplacement
  /// The log of messages, and whether it was removed to make room for the other files.
  let kept: KeptFile
  let hasRemovedKept: Bool

  /// Opens the directory; creates it, for the owner only, where just its last part is missing.
  ///
  /// - Throws: `SnapshotError` when it cannot be used.
  init(_ path: String, create: FileReplacement.Creation? = nil) throws(SnapshotError) {
    self.path = path
    let directory = try Self.open(path)
    let locked = uninterrupted {
      openat(directory.raw, Self.lockName, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0o600)
    }
    guard locked.error == 0 else {
      throw .unusable(directory: path, call: "open of \(Self.lockName)", error: locked.error)
    }
    let lock = Descriptor(raw: locked.result)
    let error = uninterrupted { flock(lock.raw, LOCK_EX | LOCK_NB) }.error
    guard error == 0 else {
      throw error == EWOULDBLOCK
        ? .inUse(directory: path) : .unusable(directory: path, call: "flock", error: error)
    }
    var replacement = FileReplacement(directory: directory.raw, name: Self.fileName)
    if let create { replacement.create = create }
    kept = KeptFile(directory: directory.raw, create: replacement.create)
    hasRemovedKept = (try? replacement.probe()) == nil && kept.remove()
    do throws(FileFault) {
      try replacement.probe()
    } catch {
      throw .unusable(directory: path, call: error.call, error: error.error)
    }
    self.replacement = replacement
    self.directory = directory
    self.lock = lock
  }

  // Closing would not do: a process that another thread is starting right now holds the file until it runs.
  deinit { flock(lock.raw, LOCK_UN) }

  private static func open(_ path: String) throws(SnapshotError) -> Descriptor {
    if mkdir(path, 0o700) != 0, errno != EEXIST {
      let error = errno
      // Where nothing can be created there may be a directory all the same.
      guard access(path, F_OK) == 0 else {
        throw error == ENOTDIR ? .notADirectory(path) : .notCreated(directory: path, error: error)
      }
    }
    let opened = uninterrupted { GrapevinePlatform.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) }
    guard opened.error == 0 else {
      throw opened.error == ENOTDIR
        ? .notADirectory(path) : .unusable(directory: path, call: "open", error: opened.error)
    }
    return Descriptor(raw: opened.result)
  }

  /// Whether the directory and its lock are still where they were opened, and not deleted.
  var isInPlace: Bool {
    var (opened, present, locked) = (stat(), stat(), stat())
    return fstat(directory.raw, &opened) == 0 && stat(path, &present) == 0
      && opened.st_ino == present.st_ino && opened.st_dev == present.st_dev
      && fstat(lock.raw, &locked) == 0 && locked.st_nlink > 0
  }

  /// Replaces the members.
  func write(_ stored: StoredSnapshot) throws(FileFault) {
    try replacement.replace(with: SnapshotFormat.encode(stored))
  }

  /// Reads the members of an earlier run. A damaged file is renamed, so that people can look at it, and its intact
  /// members are kept.
  ///
  /// - Throws: `SnapshotError` when the file cannot be opened, or is damaged and cannot be renamed;
  ///   `SnapshotVersionError` when a later version of the program wrote it, which leaves it unchanged.
  func load() throws -> (stored: StoredSnapshot?, recovery: SnapshotRecovery) {
    var reason: String
    var whole: StoredSnapshot?
    switch try read() {
    case .absent: return (nil, .none)
    case .unreadable(let why): reason = why
    case .bytes(let bytes):
      do throws(SnapshotDamage) {
        let stored = try SnapshotFormat.decode(bytes)
        return (stored, .loaded(members: stored.snapshot.members.count))
      } catch {
        reason = error.reason
        whole = SnapshotFormat.salvage(bytes)
        try Self.refuseNewer(error, hasRecords: whole != nil, in: path)
      }
    }
    let name = try setAside()
    if let whole {
      reason += "; \(whole.snapshot.members.count) members in it are whole and remembered"
      // The next change writes it again, but a crash may come before that.
      try? write(whole)
    }
    return (whole, .damaged(reason: reason, setAside: name))
  }

  /// Replaces the note of the messages that were taken.
  func write(_ stored: StoredMessages) throws(FileFault) {
    var replacement = FileReplacement(directory: directory.raw, name: Self.messagesName)
    replacement.isDurable = stored.isDurable
    try replacement.replace(with: TakenFormat.encode(stored))
  }

  /// Reads which messages an earlier run took; a damaged file is renamed.
  ///
  /// - Returns: Nil when there is none, and the name that a damaged one was given.
  /// - Throws: `SnapshotError` when the file cannot be opened, or is damaged and cannot be renamed;
  ///   `SnapshotVersionError` when a later version of the program wrote it, which leaves it unchanged.
  func loadMessages() throws -> (stored: StoredMessages?, setAside: String?) {
    switch try read(Self.messagesName) {
    case .absent: return (nil, nil)
    case .bytes(let bytes):
      do throws(SnapshotDamage) {
        return (try TakenFormat.decode(bytes), nil)
      } catch {
        try Self.refuseNewer(error, hasRecords: false, in: path)
      }
    case .unreadable: break
    }
    return (nil, try setAside(Self.messagesName))
  }

  /// Refuses a file of a later version. With records of this version in it, a file of an unlikely version is only damaged.
  private static func refuseNewer(
    _ damage: SnapshotDamage, hasRecords: Bool, in path: String
  ) throws(SnapshotVersionError) {
    guard let version = damage.newerVersion, !hasRecords || version <= SnapshotFormat.expectedVersion else {
      return
    }
    throw SnapshotVersionError(directory: path, found: version)
  }

  /// Refuses a directory that `load` or `loadMessages` would refuse for its version. It changes nothing, and a node may be using
  /// the directory.
  package static func checkVersions(in path: String) throws(SnapshotVersionError) {
    if case .bytes(let bytes)? = try? read("\(path)/\(fileName)", at: AT_FDCWD, path) {
      do throws(SnapshotDamage) { _ = try SnapshotFormat.decode(bytes) } catch {
        try refuseNewer(error, hasRecords: SnapshotFormat.salvage(bytes) != nil, in: path)
      }
    }
    if case .bytes(let bytes)? = try? read("\(path)/\(messagesName)", at: AT_FDCWD, path) {
      do throws(SnapshotDamage) { _ = try TakenFormat.decode(bytes) } catch {
        try refuseNewer(error, hasRecords: false, in: path)
      }
    }
  }

  /// Returns the bytes of the marks of an earlier run: nil when there are none, and empty when they cannot be read.
  func loadMarks() throws(SnapshotError) -> [UInt8]? {
    switch try read(MarksFile.name) {
    case .absent: nil
    case .unreadable: []
    case .bytes(let bytes): bytes
    }
  }

  /// Replaces the marks, and opens their file; nil when that fails.
  func replaceMarks(with bytes: [UInt8]) -> MarksFile? { MarksFile(bytes, in: directory.raw) }

  /// Removes the marks, so that the next run marks too many messages.
  func removeMarks() { unlinkat(directory.raw, MarksFile.name, 0) }

  private enum Content {
    case absent
    case unreadable(String)
    case bytes([UInt8])
  }

  private func read(_ name: String = fileName) throws(SnapshotError) -> Content {
    try Self.read(name, at: directory.raw, path)
  }

  private static func read(_ name: String, at directory: Int32, _ path: String) throws(SnapshotError)
    -> Content
  {
    // Without waiting: a pipe of this name would never be opened.
    let opened = uninterrupted {
      openat(directory, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
    }
    switch opened.error {
    case 0: break
    case ENOENT: return .absent
    case ELOOP: return .unreadable("it is a symbolic link")
    case ENXIO: return .unreadable("it is not a file")
    default: throw .unusable(directory: path, call: "open of \(name)", error: opened.error)
    }
    let file = Descriptor(raw: opened.result)
    var status = stat()
    guard fstat(file.raw, &status) == 0 else {
      throw .unusable(directory: path, call: "fstat of \(name)", error: errno)
    }
    guard status.st_mode & S_IFMT == S_IFREG else { return .unreadable("it is not a file") }
    let limit = SnapshotFormat.byteLimit
    guard status.st_size <= limit else {
      return .unreadable("it has \(status.st_size) bytes; at most \(limit) are read")
    }
    do throws(FileFault) {
      return .bytes(try Self.content(of: file.raw, count: Int(status.st_size)))
    } catch {
      return .unreadable(error.description)
    }
  }

  /// The first `count` bytes of a file; fewer when it is shorter.
  private static func content(of file: Int32, count: Int) throws(FileFault) -> [UInt8] {
    var fault: FileFault?
    let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, used in
      while used < count {
        let rest = UnsafeMutableRawBufferPointer(rebasing: UnsafeMutableRawBufferPointer(buffer)[used...])
        let found = uninterrupted { pread(file, rest.baseAddress, rest.count, off_t(used)) }
        guard found.result > 0 else {
          if found.error != 0 { fault = FileFault(call: "read", error: found.error) }
          return
        }
        used += found.result
      }
    }
    if let fault { throw fault }
    return bytes
  }

  /// Renames the damaged file.
  ///
  /// - Returns: Its new name: the first free one, or else the last one, which replaces an earlier damaged file.
  private func setAside(_ file: String = fileName) throws(SnapshotError) -> String {
    var name = file + ".damaged"
    var status = stat()
    for number in 1..<Self.damagedLimit {
      guard fstatat(directory.raw, name, &status, AT_SYMLINK_NOFOLLOW) == 0 else { break }
      name = "\(file).damaged.\(number)"
    }
    guard renameat(directory.raw, file, directory.raw, name) == 0 else {
      throw .unusable(directory: path, call: "rename of the damaged \(file)", error: errno)
    }
    return name
  }
}
