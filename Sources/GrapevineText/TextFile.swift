// Text files that people write: settings, keys, certificates and scenarios.

import GrapevinePlatform

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// Why a file cannot be read as text.
package enum TextFault: Error, Equatable {
  case tooLong(limit: Int)
  case unreadable(String)
  case encoding
  case zeroByte

  /// The cause and the remedy, to follow the file's name.
  package var text: String {
    switch self {
    case .tooLong(let limit): "has more than \(limit) bytes"
    case .unreadable(let cause): "cannot be read through \(descriptors): \(cause)"
    case .encoding: "is neither UTF-8 nor UTF-16 with a byte order mark: save it as UTF-8"
    case .zeroByte: "contains a zero byte, like UTF-16 without a byte order mark: save it as UTF-8"
    }
  }
}

#if os(Linux)
  private let descriptors: String = "/proc/self/fd"
#else
  private let descriptors: String = "/dev/fd"
#endif

/// Decodes a regular file, and returns its text as UTF-8 with line feeds.
///
/// It takes a descriptor, so that nobody can replace the file after the caller has checked its owner and mode.
package func decodeFile(_ descriptor: Int32, limit: Int) throws(TextFault) -> [UInt8] {
  let path: String = "\(descriptors)/\(descriptor)"
  var status = stat()
  guard stat(path, &status) == 0 else { throw .unreadable(String(cString: strerror(errno))) }
  guard status.st_size <= limit else { throw .tooLong(limit: limit) }
  var encoding: String.Encoding = .utf8
  let text: String
  do {
    text = try String(contentsOfFile: path, usedEncoding: &encoding)
  } catch let error as CocoaError
    where [.fileReadCorruptFile, .fileReadUnknownStringEncoding].contains(error.code)
  {
    throw .encoding
  } catch {
    throw .unreadable("\(error)")
  }
  guard text.utf8.count <= limit else { throw .tooLong(limit: limit) }
  guard !text.utf8.contains(0) else { throw .zeroByte }
  return normalizingLineEnds(text)
}

/// Returns the UTF-8 of a text, with a line feed in place of each CRLF or CR.
package func normalizingLineEnds(_ text: String) -> [UInt8] {
  Array(String(text.map { $0 == "\r\n" || $0 == "\r" ? "\n" : $0 }).utf8)
}
