// Detects that an open file was moved or deleted, and replaces files atomically.

import GrapevinePlatform
import GrapevineTransport

/// The file of an open store and its log. Without its log, a file lacks the latest batches.
struct StorePlace {
  var file: FileIdentity?
  /// Nil until SQLite has written one.
  var log: FileIdentity?

  init() {}

  init(of path: String) {
    file = FileIdentity(following: path)
    log = FileIdentity(following: path + "-wal")
  }

  /// Whether the same files are there as before.
  func holds(_ found: StorePlace) -> Bool { file == found.file && (log == nil || log == found.log) }
}

/// A new file that will replace another one.
///
/// It is `NAME.part` while it is written and `NAME.new` once it is complete, so that after a crash the next
/// start knows whether to use it.
struct StoreReplacement {
  let path: String

  private var part: String { path + ".part" }
  private var whole: String { path + ".new" }

  /// Creates the file, empty and for the owner only.
  ///
  /// - Returns: Its name.
  func begin() throws(StoreFault) -> String {
    for companion in StoreFiles.companions { unlink(part + companion) }
    let descriptor = open(part, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw StoreFiles.fault("cannot be created", errno) }
    close(descriptor)
    return part
  }

  /// Removes the unfinished file.
  func cancel() { for companion in StoreFiles.companions { unlink(part + companion) } }

  /// Marks the file as complete.
  func complete() throws(StoreFault) { try Self.move(part, to: whole) }

  /// Moves the complete file to its final name.
  func take() throws(StoreFault) { try Self.move(whole, to: path) }

  /// Moves the file to its final name in one step.
  func finish() throws(StoreFault) { try Self.move(part, to: path) }

  /// Completes a replacement that a crash interrupted: the old file was removed, and the new one did not have
  /// its name yet.
  func resume() throws(StoreFault) {
    guard FileIdentity(following: path) == nil, FileIdentity(following: whole) != nil else { return }
    // SQLite would read the old file's log into the new one.
    for companion in StoreFiles.companions { unlink(path + companion) }
    try take()
  }

  /// Syncs a file, renames it, and syncs the directory.
  private static func move(_ source: String, to target: String) throws(StoreFault) {
    try synchronize(source)
    guard rename(source, target) == 0 else { throw StoreFiles.fault("cannot be written", errno) }
    try synchronize(directory(of: target))
  }

  private static func synchronize(_ path: String) throws(StoreFault) {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw StoreFiles.fault("cannot be written", errno) }
    defer { close(descriptor) }
    // Some file systems cannot sync directories.
    guard fsync(descriptor) == 0 || errno == EINVAL else {
      throw StoreFiles.fault("cannot be written", errno)
    }
  }

  /// Returns the directory of a file.
  static func directory(of path: String) -> String {
    guard let slash = path.lastIndex(of: "/") else { return "." }
    return slash == path.startIndex ? "/" : String(path[..<slash])
  }
}
