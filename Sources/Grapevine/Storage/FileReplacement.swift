// Replacing a file so that at every moment, also when the machine stops, the old or the new one is there whole.
//
// The new content goes to `NAME.new`, onto the disk, and only then under the name; last the directory goes to the
// disk too, or the name might come back old.

import GrapevinePlatform

/// Replaces the file at a path, for its owner only.
///
/// - Returns: Why that failed; nil when it did not.
package func replaceFile(_ path: String, with bytes: [UInt8]) -> String? {
  let start: String.Index = path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex
  let opened: Int32 = open(
    start == path.startIndex ? "." : String(path[..<start]), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
  guard opened >= 0 else { return "\(path): \(FileFault(call: "open", error: errno))" }
  defer { close(opened) }
  do throws(FileFault) {
    try FileReplacement(directory: opened, name: String(path[start...])).replace(with: bytes)
    return nil
  } catch {
    return "\(path): \(error)"
  }
}

/// Replaces one file of a directory. Two at once, for the same file, must not be.
struct FileReplacement: Sendable {
  /// Creates a file for writing in a directory; returns its descriptor, or -1 with `errno` set.
  typealias Creation = @Sendable (_ directory: Int32, _ name: String) -> Int32

  /// The open directory.
  let directory: Int32
  let name: String
  /// Creates the new file. Tests replace it to simulate a full disk.
  var create: Creation = Self.createExclusively

  /// The name of the new file until it is complete.
  var newName: String { name + ".new" }

  /// Whether the new file is on the disk before it takes the place of the old one.
  ///
  /// Where it is not, a process that is killed loses nothing, and a power failure may leave either file; `ext4` writes the
  /// content before the name all the same (Linux, Documentation/admin-guide/ext4.rst, `auto_da_alloc`).
  var isDurable = true

  /// Puts `bytes` into the place of the old file.
  ///
  /// - Throws: `FileFault`; then the old file is still there, unless only the very last step failed.
  func replace(with bytes: [UInt8]) throws(FileFault) {
    try prepare(bytes)
    try commit()
  }

  /// Writes the new file beside the old one, onto the disk.
  func prepare(_ bytes: [UInt8]) throws(FileFault) {
    // One that a crash left behind is worth nothing.
    unlinkat(directory, newName, 0)
    do throws(FileFault) {
      let opened = uninterrupted { create(directory, newName) }
      guard opened.error == 0 else { throw FileFault(call: "open", error: opened.error) }
      let file = Descriptor(raw: opened.result)
      try Self.write(bytes, to: file.raw)
      if isDurable { try Self.synchronize(file.raw) }
      let error = file.finish()
      guard error == 0 else { throw FileFault(call: "close", error: error) }
    } catch {
      unlinkat(directory, newName, 0)
      throw error
    }
  }

  /// Gives the new file the name of the old one.
  func commit() throws(FileFault) {
    guard renameat(directory, newName, directory, name) == 0 else {
      let fault = FileFault(call: "rename", error: errno)
      unlinkat(directory, newName, 0)
      throw fault
    }
    guard isDurable else { return }
    do throws(FileFault) {
      try Self.synchronize(directory)
    } catch {
      // Some file systems have no way to do this for directories.
      guard error.error == EINVAL else { throw error }
    }
  }

  /// Finds out whether files can be created and written here, and leaves none behind.
  func probe() throws(FileFault) {
    // A page: less may fit where nothing else does.
    try prepare([UInt8](repeating: 0, count: 4_096))
    unlinkat(directory, newName, 0)
  }

  static let createExclusively: Creation = { directory, name in
    openat(directory, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0o600)
  }

  static func write(_ bytes: [UInt8], to file: Int32) throws(FileFault) {
    try bytes.withUnsafeBufferPointer { bytes throws(FileFault) -> Void in
      var rest = bytes[...]
      while !rest.isEmpty {
        let piece = UnsafeBufferPointer(rebasing: rest)
        let written = uninterrupted { GrapevinePlatform.write(file, piece.baseAddress, piece.count) }
        // Writing nothing without an error would loop for ever.
        guard written.result > 0 else {
          throw FileFault(call: "write", error: written.error == 0 ? EIO : written.error)
        }
        rest = rest.dropFirst(written.result)
      }
    }
  }

  /// Flushes the written bytes to the disk.
  static func synchronize(_ file: Int32) throws(FileFault) {
    #if canImport(Darwin)
      // There `fsync` stops at the drive's own memory; where this is not known, it is all there is.
      if fcntl(file, F_FULLFSYNC) == 0 { return }
    #endif
    let error = uninterrupted { fsync(file) }.error
    guard error == 0 else { throw FileFault(call: "fsync", error: error) }
  }
}
