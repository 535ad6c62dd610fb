// Files of a data directory that a power failure has left without content.

import GrapevineConsole
import GrapevinePlatform

/// Some file systems write the length of a file before its bytes. Such a file says as little as a missing one.
enum BlankFiles {
  /// Whether a file has nothing but zeros, or nothing.
  static func isBlank(_ bytes: [UInt8]) -> Bool { bytes.allSatisfy { $0 == 0 } }

  /// Removes the blank files that an agent can do without, and returns a warning for each.
  static func remove(in directory: String) -> [String] {
    let losses: [(name: String, mayBeEmpty: Bool, text: String)] = [
      ("cluster", false, "its tuples are assumed to belong to this agent's cluster"),
      ("tags", true, "the tags of 'grapevine tags' must be set again"),
    ]
    return losses.compactMap { loss in
      let file: String = "\(directory)/\(loss.name)"
      guard let bytes = try? readFile(file, limit: 64 << 10), isBlank(bytes),
        !bytes.isEmpty || !loss.mayBeEmpty
      else { return nil }
      unlink(file)
      return "the file \(file) is blank, as after a power failure: \(loss.text)"
    }
  }
}
