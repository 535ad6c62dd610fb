// Small files, read whole.

import GrapevinePlatform
import GrapevineText

/// A file that cannot be read, and why in words.
package struct FileFailure: Error, Equatable {
  package var reason: String

  package init(reason: String) { self.reason = reason }

  /// Describes a system call that failed.
  package init(code: Int32) {
    reason =
      switch code {
      case ENOENT: "which does not exist: check its name"
      case EISDIR: "which is a directory: name a file"
      case EACCES, EPERM: "which may not be read: let the user \(userName) read it and enter its directories"
      default: "which cannot be read: \(String(cString: strerror(code)))"
      }
  }
}

/// Reads a file of at most `limit` bytes; of a longer one, the first `limit` bytes and one more.
package func readFile(_ path: String, limit: Int) throws(FileFailure) -> [UInt8] {
  let descriptor: Int32 = try openFile(path)
  defer { close(descriptor) }
  return try readAll(descriptor, limit: limit)
}

/// Reads a text file of at most `limit` bytes, and returns it as UTF-8. A pipe is a stream, so it must be UTF-8 already.
package func readText(_ path: String, limit: Int) throws(FileFailure) -> [UInt8] {
  let descriptor: Int32 = try openFile(path)
  defer { close(descriptor) }
  var status = stat()
  if fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG {
    do { return try decodeFile(descriptor, limit: limit) } catch {
      throw FileFailure(reason: "which " + error.text)
    }
  }
  let bytes: [UInt8] = try readAll(descriptor, limit: limit)
  guard bytes.count <= limit else {
    throw FileFailure(reason: "which " + TextFault.tooLong(limit: limit).text)
  }
  guard let text = String(validating: bytes.trimmingPrefix("\u{feff}".utf8), as: UTF8.self) else {
    throw FileFailure(reason: "which is a stream that is not UTF-8: convert it with iconv")
  }
  return normalizingLineEnds(text)
}

private func openFile(_ path: String) throws(FileFailure) -> Int32 {
  guard !path.utf8.contains(0) else { throw FileFailure(reason: "which is not a valid file name") }
  let descriptor = RawText.withCString(path) { open($0, O_RDONLY | O_CLOEXEC) }
  guard descriptor >= 0 else { throw FileFailure(code: errno) }
  return descriptor
}

/// Reads a descriptor to its end: at most `limit` bytes; of more, the first `limit` bytes and one.
package func readAll(_ descriptor: Int32, limit: Int) throws(FileFailure) -> [UInt8] {
  var bytes: [UInt8] = []
  var buffer = [UInt8](repeating: 0, count: 16 << 10)
  while bytes.count <= limit {
    let count = buffer.withUnsafeMutableBytes { read(descriptor, $0.baseAddress, $0.count) }
    if count < 0, errno == EINTR { continue }
    if count < 0, errno == EAGAIN {
      // Another process that shares the descriptor made it non-blocking.
      var wait = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
      poll(&wait, 1, -1)
      continue
    }
    guard count >= 0 else { throw FileFailure(code: errno) }
    guard count > 0 else { return bytes }
    bytes += buffer[..<min(count, limit + 1 - bytes.count)]
  }
  return bytes
}

/// Returns the names in a directory, in no order; nil, with `errno` set, when it cannot be read.
package func fileNames(in directory: String) -> [String]? {
  guard let listing = opendir(directory) else { return nil }
  defer { closedir(listing) }
  var names: [String] = []
  while let entry = readdir(listing) {
    let length = MemoryLayout.size(ofValue: entry.pointee.d_name)
    names.append(
      withUnsafePointer(to: &entry.pointee.d_name) { pointer in
        pointer.withMemoryRebound(to: CChar.self, capacity: length) { String(cString: $0) }
      })
  }
  return names
}

/// Returns the path of a file that another file names: relative to that file, unless the name is absolute.
package func path(of name: String, besides other: String) -> String {
  guard !name.hasPrefix("/"), let slash = other.lastIndex(of: "/") else { return name }
  return other[...slash] + name
}

/// The user that this program runs as.
private var userName: String {
  getpwuid(geteuid()).map { String(cString: $0.pointee.pw_name) } ?? "\(geteuid())"
}
