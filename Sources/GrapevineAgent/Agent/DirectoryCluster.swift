// The file `cluster` of a data directory: the name of the cluster that its tuples belong to.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform

/// Keeps an agent from bringing the tuples of one cluster into another. A cluster without a name may be given one.
struct DirectoryCluster {
  private let directory: String
  private let name: String
  private let otherName: String?

  /// Nil for an agent without a data directory.
  init?(_ options: AgentOptions) {
    guard let directory = options.node.dataDirectory else { return nil }
    (self.directory, name) = (directory, options.node.core.clusterName)
    otherName = options.node.core.otherClusterName
  }

  private var file: String { directory + "/cluster" }

  /// The name as the file has it. That is JSON, so any name fits into a line. Empty for a file that cannot be read.
  private var recorded: String? {
    guard access(file, F_OK) == 0 else { return nil }
    guard let bytes = try? readFile(file, limit: 64 << 10) else { return "" }
    guard !BlankFiles.isBlank(bytes) else { return nil }
    return (try? JSONReader.read(bytes.drop { $0 != UInt8(ascii: "{") }))?["name"]?.text ?? ""
  }

  /// Why the agent must not use the directory; nil when it may.
  var fault: String? {
    guard let recorded, recorded.isEmpty || recorded != name && recorded != otherName else { return nil }
    let remedy = "To bring its tuples into this agent's cluster, delete the file \(file)"
    guard !recorded.isEmpty else {
      return "the cluster name in the data directory \(directory) is unreadable. \(remedy)"
    }
    return "the data directory \(directory) belongs to the cluster \(quoted(recorded)), and this agent to "
      + (name.isEmpty ? "an unnamed cluster" : quoted(name))
      + ": correct --cluster, or name another directory. \(remedy)"
  }

  /// Records the name. Call it once the agent is a member: a mistyped name has then been noticed.
  ///
  /// - Returns: Why it is not recorded; nil when it is, or need not be.
  func record() -> String? {
    guard (recorded ?? "") != name else { return nil }
    guard !name.isEmpty else { return unlink(file) == 0 ? nil : String(cString: strerror(errno)) }
    var writer = JSONWriter()
    writer.object { $0.field("name", name) }
    return replaceFile(file, with: writer.bytes)
  }
}
