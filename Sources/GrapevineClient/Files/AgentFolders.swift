// Where a command and its agent can exchange files.

import GrapevineConsole
import GrapevineControl
import GrapevinePlatform
import GrapevineTransport

/// The directories and the user of a running agent.
struct AgentFolders {
  let owner: uid_t
  /// The directory of the control socket, which may be in memory.
  let beside: String
  private let data: String?
  private let socket: String

  /// The room that a backup may need beyond the size of the store. Chosen here: a few batches that are not written yet.
  private static let spareBytes: UInt64 = 1 << 20

  init(of agent: String) throws(ControlFailure) {
    socket = try AgentSearch().path(of: agent)
    let connection = try ControlConnection(path: socket, request: "info")
    owner = UnixRights.peer(of: connection.descriptor) ?? geteuid()
    data = try Self.lastLine(of: connection)?["dataPath"]?.text
    let path: String = SharedFiles.absolute(socket)
    beside = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
  }

  func askForOwnFiles() throws(ControlFailure) -> OwnFiles {
    OwnFiles(
      keys: try Self.lastLine(of: ControlConnection(path: socket, request: "keys"))?["file"]?.text,
      directory: data)
  }

  /// The directory for a backup: the data directory, unless its volume is too full.
  var forBackup: String {
    var status = stat()
    // Root acts only where the agent's user can. Another container may have an empty directory of the same name.
    guard let data, access(data, W_OK) == 0, access(data + "/lock", F_OK) == 0, stat(data, &status) == 0,
      geteuid() == owner || status.st_uid == owner
    else { return beside }
    let needed: UInt64 = ["", "-wal"].reduce(Self.spareBytes) { sum, suffix in
      sum + (stat("\(data)/tuples.sqlite\(suffix)", &status) == 0 ? UInt64(clamping: status.st_size) : 0)
    }
    return SharedFiles.room(in: data) < min(needed, SharedFiles.room(in: beside)) ? beside : data
  }

  private static func lastLine(of connection: ControlConnection) throws(ControlFailure) -> JSONValue? {
    var last: JSONValue?
    while let line = try connection.next(within: 10_000) { last = try? JSONReader.read(line[...]) }
    return last
  }
}
