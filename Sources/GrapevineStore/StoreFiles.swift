// The files of a store, but not their content.

import Grapevine
import GrapevinePlatform

/// A lock file beside the store, held for this object's lifetime; it excludes other nodes.
final class StoreLock {
  private let descriptor: Int32
  /// The locked file, unless it was deleted.
  let identity: FileIdentity?
  /// Whether a node has used the store before.
  let wasThere: Bool

  /// Acquires the lock.
  ///
  /// - Throws: `TupleStoreError` when another node holds it, or its file cannot be created.
  init(for path: String) throws(TupleStoreError) {
    guard !path.isEmpty else { throw TupleStoreError(.other, "the store of tuples has no name: give it one") }
    wasThere = FileIdentity(following: path + ".lock") != nil
    // The node also creates its data directory, in which the file may be. If this fails, `open` reports why.
    if !wasThere { try? StoreFiles.createDirectory(of: path) }
    let descriptor = open(path + ".lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0o600)
    guard descriptor >= 0 else { throw StoreFiles.fault("cannot be locked", errno).error(path) }
    guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
      let error = errno
      close(descriptor)
      guard error == EWOULDBLOCK else { throw StoreFiles.fault("cannot be locked", error).error(path) }
      throw TupleStoreError(
        .inUse,
        "the store \(path) is in use by another node: stop that node, or give each node a file of its own")
    }
    self.descriptor = descriptor
    identity = FileIdentity(following: path + ".lock")
  }

  /// Whether a node holds the lock right now.
  static func isHeld(for path: String) -> Bool {
    let descriptor = open(path + ".lock", O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else { return errno == EWOULDBLOCK }
    flock(descriptor, LOCK_UN)
    return false
  }

  deinit {
    // Closing is not enough: a child process that another thread is starting holds the descriptor until it
    // executes.
    flock(descriptor, LOCK_UN)
    close(descriptor)
  }
}

/// The files of a store.
enum StoreFiles {
  /// The suffixes of the files that SQLite keeps beside `NAME`.
  static let companions = ["", "-wal", "-shm", "-journal"]
  /// "GVTP", which distinguishes the file from those of other programs.
  static let applicationID: UInt32 = 0x4756_5450
  /// The version of the file's content. A program refuses newer files, and upgrades older ones to this version.
  static let version: UInt32 = 2

  /// Checks the file before SQLite opens it, which might change it. Creates a missing file, for the owner
  /// only.
  ///
  /// The offsets are those of SQLite's file header (https://sqlite.org/fileformat2.html, §1.3).
  ///
  /// - Throws: `StoreFault` when it cannot be used, or is not ours.
  static func examine(_ path: String, isReadOnly: Bool = false) throws(StoreFault) {
    let descriptor = open(path, (isReadOnly ? O_RDONLY : O_RDWR | O_CREAT) | O_CLOEXEC | O_NONBLOCK, 0o600)
    guard descriptor >= 0 else { throw fault("cannot be opened", errno) }
    defer { close(descriptor) }
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { throw fault("cannot be examined", errno) }
    guard status.st_mode & S_IFMT == S_IFREG else {
      throw StoreFault(code: 0, "is not a file: name another one", reason: .other)
    }
    guard let header = header(of: descriptor) else { return }
    try check(version: number(header[60..<64]), applicationID: number(header[68..<72]))
  }

  /// Returns the header of a file of SQLite; nil for a new one, or a damaged one, which SQLite detects.
  private static func header(of descriptor: Int32) -> [UInt8]? {
    var header = [UInt8](repeating: 0, count: 100)
    guard pread(descriptor, &header, header.count, 0) == header.count,
      header.starts(with: "SQLite format 3\0".utf8)
    else { return nil }
    return header
  }

  /// Whether the file itself, without its log, is of a version with checksums in its rows.
  static func hasChecksums(_ path: String) -> Bool {
    header(of: path).map { number($0[60..<64]) > 1 } ?? false
  }

  /// Whether the file was closed as one that has no write-ahead log, as backups are.
  static func hasNoLog(_ path: String) -> Bool { header(of: path).map { $0[18] == 1 } ?? false }

  /// Whether the file begins as those of SQLite do.
  static func hasHeader(_ path: String) -> Bool { header(of: path) != nil }

  /// Returns the header of a file that is not open.
  private static func header(of path: String) -> [UInt8]? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    return header(of: descriptor)
  }

  /// Accepts files with our own application ID and version, and new ones without either.
  static func check(version: UInt32, applicationID: UInt32) throws(StoreFault) {
    guard applicationID == self.applicationID || applicationID == 0 && version == 0 else {
      throw StoreFault(
        code: 0, "belongs to another program: name another file, which will be created", reason: .foreign)
    }
    guard version <= self.version else {
      throw StoreFault(
        code: 0,
        "was written by a newer version of this program (its format is \(version), this program knows "
          + "\(self.version)): use that version, or name another file; nothing was changed",
        reason: .newerVersion)
    }
  }

  private static func number(_ bytes: ArraySlice<UInt8>) -> UInt32 {
    bytes.reduce(0) { $0 << 8 | UInt32($1) }
  }

  /// Whether a file is empty.
  static func isEmpty(_ path: String) -> Bool {
    var status = stat()
    return stat(path, &status) == 0 && status.st_size == 0
  }

  /// Whether a name stands for something that is neither a file nor a directory, such as a link, a pipe or a device.
  static func isSpecial(_ path: String) -> Bool {
    var status = stat()
    guard lstat(path, &status) == 0 else { return false }
    return status.st_mode & S_IFMT != S_IFREG && status.st_mode & S_IFMT != S_IFDIR
  }

  /// Creates the directory of a file, for the owner only, when just that is missing.
  static func createDirectory(of path: String) throws(StoreFault) {
    guard mkdir(StoreReplacement.directory(of: path), 0o700) != 0, errno != EEXIST else { return }
    throw fault("was deleted with its directory, which cannot be created", errno)
  }

  /// Refuses a file that cannot be read.
  static func checkReadable(_ path: String) throws(StoreFault) {
    guard access(path, R_OK) != 0 else { return }
    let (error, user) = (errno, geteuid())
    let name = getpwuid(user).map { String(cString: $0.pointee.pw_name) } ?? "\(user)"
    let advice =
      [EACCES, EPERM].contains(error)
      ? "put it where its reader, the user \(name), may read it, such as into the data directory"
      : "name another file"
    throw StoreFault(
      code: 0, "cannot be read: \(String(cString: strerror(error))); \(advice)", reason: .other)
  }

  /// Renames a damaged file and its companions.
  ///
  /// - Returns: Its new name, without the directory.
  static func setAside(_ path: String) throws(StoreFault) -> String {
    var status = stat()
    let stem = "\(path).damaged-\(timestamp())"
    var target = stem
    // Several in one second occur only when something else is wrong; the last number is then overwritten.
    for number in 1..<100 where lstat(target, &status) == 0 { target = "\(stem).\(number)" }
    for companion in companions {
      guard rename(path + companion, target + companion) != 0, errno != ENOENT else { continue }
      throw fault("is damaged and cannot be renamed", errno)
    }
    return String(target.split(separator: "/").last ?? "")
  }

  /// Returns the time of day as `20261122T010203Z`.
  private static func timestamp() -> String {
    var now = time(nil)
    var parts = tm()
    gmtime_r(&now, &parts)
    var text: [CChar] = Array(repeating: 0, count: 40)
    let count: Int = strftime(&text, text.count, "%Y%m%dT%H%M%SZ", &parts)
    return String(validating: text[..<count], as: UTF8.self) ?? ""
  }

  static func fault(_ what: String, _ error: Int32) -> StoreFault {
    let (reason, advice): (TupleStoreError.Reason, String) =
      switch error {
      case EACCES, EPERM, EROFS: (.notPermitted, "grant the program write access, or choose another file")
      case ENOSPC, EDQUOT, EFBIG: (.full, "free disk space, or name another file")
      case ENOENT, ENOTDIR: (.other, "create its directory first, or name another file")
      case EISDIR: (.other, "that is a directory: name a file in it")
      case ELOOP: (.other, "that is a symbolic link: name the file itself")
      case EMFILE, ENFILE: (.other, "raise the limit on open files")
      default: (.other, "name another file")
      }
    return StoreFault(
      code: 0, "\(what): \(String(cString: strerror(error))) (error \(error)); \(advice)", reason: reason)
  }
}
