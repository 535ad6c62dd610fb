// Files that hold secrets: their owner, their permissions, and how they are replaced.

import GrapevinePlatform
import GrapevineText
import GrapevineTransport

/// A file of secrets by its name.
struct SecretFile {
  let path: String
  private static let unopened = "cannot be opened"

  /// Reads the whole file, after checking that nobody else can read or replace what was opened.
  func read() throws(SecurityError) -> SecretText {
    let descriptor = SecretPlace.open(path)
    guard descriptor >= 0 else { throw fault(Self.unopened, -descriptor) }
    defer { close(descriptor) }
    if let fault = SecretPlace.fault(of: descriptor, at: path) { throw SecurityError(.fileNotPrivate, fault) }
    var text = try SecretText()
    do throws(TextFault) {
      let bytes: [UInt8] = try decodeFile(descriptor, limit: SecretText.limit - 1)
      text.room.copyBytes(from: bytes)
      text.extend(by: bytes.count)
    } catch {
      throw SecurityError(.fileContent, "\(path) \(error.text)")
    }
    return text
  }

  /// Writes the file atomically. It is never readable to others.
  ///
  /// The text is written to `NAME.new` beside it, synced to the disk, and then moved to the name in one step.
  ///
  /// - Parameter replacing: Whether an existing file may be replaced.
  func write(_ text: borrowing SecretText, replacing: Bool) throws(SecurityError) {
    try examineTarget()
    let new = path + ".new"
    // A program that was stopped may have left this file behind.
    if unlink(new) != 0, errno != ENOENT { throw fault("cannot be replaced", errno) }
    let descriptor = open(new, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0o600)
    guard descriptor >= 0 else { throw fault("cannot be written", errno) }
    var error: Int32 = 0
    var written = 0
    while written < text.count, error == 0 {
      let rest = UnsafeRawBufferPointer(rebasing: text.written[written...])
      let count: Int = GrapevinePlatform.write(descriptor, rest.baseAddress, rest.count)
      if count >= 0 { written += count } else if errno != EINTR { error = errno }
    }
    if error == 0, fsync(descriptor) != 0 { error = errno }
    if close(descriptor) != 0, error == 0 { error = errno }
    if error == 0, (replacing ? rename(new, path) : link(new, path)) != 0 { error = errno }
    if !replacing || error != 0 { unlink(new) }
    guard error == 0 else {
      throw fault("cannot be written", error)
    }
    syncDirectory()
  }

  /// Whether `write` may replace the file. A secret that a container or a service manager provides is a link, or in a read-only
  /// directory.
  var isReplaceable: Bool { (try? examineTarget()) != nil && access(directory, W_OK) == 0 }

  private var directory: String { path.lastIndex(of: "/").map { String(path[...$0]) } ?? "." }

  /// Checks that an existing target is a regular file: a symbolic link would itself be replaced.
  private func examineTarget() throws(SecurityError) {
    var status = stat()
    guard lstat(path, &status) == 0 else {
      guard errno == ENOENT else { throw fault("cannot be written", errno) }
      return
    }
    if status.st_mode & S_IFMT == S_IFLNK { throw fault("cannot be written", ELOOP) }
    guard status.st_mode & S_IFMT == S_IFREG else {
      throw SecurityError(.fileNotPrivate, "\(path) is not a file: name one")
    }
  }

  /// Syncs the directory, so that the new name survives a power failure. Where that fails, the file still
  /// exists.
  private func syncDirectory() {
    let descriptor = open(directory, O_RDONLY | O_CLOEXEC | O_DIRECTORY)
    guard descriptor >= 0 else { return }
    fsync(descriptor)
    close(descriptor)
  }

  private func fault(_ what: String, _ error: Int32) -> SecurityError {
    let (reason, advice): (SecurityError.Reason, String) =
      switch error {
      case ENOENT where what == Self.unopened:
        (
          .fileMissing,
          "name another file, copy the key from a member that has it, or generate the first one with 'grapevine keygen'"
        )
      case ENOENT: (.fileMissing, "name a file in a directory that exists")
      case ELOOP:
        (.fileNotPrivate, "that is a symbolic link, which is not followed here: name the file itself")
      case EEXIST: (.fileSystem, "it may hold keys that are in use, so name another file")
      case EACCES, EPERM, EROFS: (.fileSystem, "let the user that runs the program read and write it")
      case ENOSPC, EDQUOT: (.fileSystem, "free disk space")
      case EISDIR, ENOTDIR: (.fileSystem, "name a file in a directory that exists")
      default: (.fileSystem, "name another file")
      }
    return SecurityError(reason, "\(path) \(what): \(String(cString: strerror(error))); \(advice)")
  }
}
