// Writes the agent's own small files in its data directory.

import GrapevineConsole
import GrapevinePlatform

/// Replaces a file, for its owner only, so that it is whole at every moment.
///
/// - Returns: Why that failed; nil when it did not.
func replaceFile(_ file: String, with bytes: [UInt8]) -> String? {
  let new = file + ".new"
  let descriptor = open(new, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
  guard descriptor >= 0 else { return "\(new): \(String(cString: strerror(errno)))" }
  let isWritten = Standard.write(bytes, to: descriptor) && fsync(descriptor) == 0
  let error = errno
  close(descriptor)
  guard isWritten else { return "\(new): \(String(cString: strerror(error)))" }
  return rename(new, file) == 0 ? nil : "\(file): \(String(cString: strerror(errno)))"
}
