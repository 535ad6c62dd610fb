// The files of a running demo: its key if it is sealed, and a directory for sockets.

import GrapevinePlatform
import GrapevineSecurity

/// A directory that no other user can use, which is removed with the value once it is empty.
final class DemoDirectory {
  let path: String
  /// Agents whose sockets are in it; those that are killed leave theirs.
  private let agents: Int

  private init(path: String, agents: Int) { (self.path, self.agents) = (path, agents) }

  static func create(agents: Int = 0) throws(DemoFailure) -> DemoDirectory {
    var template = Array("/tmp/grapevine-demo-XXXXXX".utf8CString)
    let made = template.withUnsafeMutableBufferPointer { buffer in
      buffer.baseAddress.flatMap { mkdtemp($0) } != nil
    }
    guard made else { throw .system(call: "mkdtemp", error: errno) }
    let path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    return DemoDirectory(path: path, agents: agents)
  }

  deinit {
    for number in 0..<agents {
      unlink("\(path)/\(number + 1).sock")
      unlink("\(path)/\(number + 1).lock")
    }
    rmdir(path)
  }
}

/// A key in a directory that no other user can read, both of which are removed with the value.
final class DemoKeys {
  private let directory: DemoDirectory
  /// The file of the key.
  var file: String { directory.path + "/keys" }

  private init(in directory: DemoDirectory) { self.directory = directory }

  static func create() throws(DemoFailure) -> DemoKeys {
    let keys = DemoKeys(in: try .create())
    do throws(SecurityError) {
      var keyring = try Keyring()
      try keyring.install(ClusterKey.generate())
      try KeyFile.create(keyring, at: keys.file)
      return keys
    } catch {
      throw .keys(error)
    }
  }

  deinit { unlink(file) }
}
