// Backups in the caller's files, and on its standard streams.

import GrapevineConsole
import GrapevineControl
import GrapevinePlatform

/// Runs `grapevine tuples backup`, `restore` or `import`.
struct BackupCall {
  private let files: TemporaryFiles
  private let agent: AgentFolders
  /// The caller's file; nil for a standard stream.
  private let path: String?
  /// The call with the copy as its file.
  private var call: TuplesCall

  init(_ given: TuplesCall, _ files: TemporaryFiles) throws {
    let isBackup: Bool = given.verb == .backup
    guard given.file != "-" || isatty(isBackup ? 1 : 0) == 0 else {
      throw ControlFailure(
        "standard \(isBackup ? "output" : "input") is a terminal: redirect it, and run kubectl exec without -t"
      )
    }
    try given.readiness.wait(for: given.agent)
    (self.files, agent, path, call) = (
      files, try AgentFolders(of: given.agent), given.file == "-" ? nil : given.file, given
    )
    call.file = files.name(in: agent.forBackup, isInput: !isBackup)
  }

  /// Carries out the call, and returns the exit code.
  func run() throws -> Int32 {
    guard call.verb != .import else { return try importLines() }
    if let path { try refuseOpenStore(path) }
    return try call.verb == .backup ? backUp() : restore()
  }

  private func restore() throws -> Int32 {
    // The store of a killed agent has its last writes in the second file.
    for suffix in path.map({ access($0 + "-wal", F_OK) }) == 0 ? ["", "-wal"] : [""] {
      let source = OpenFile(
        descriptor: path.map { open($0 + suffix, O_RDONLY | O_CLOEXEC) } ?? 0,
        name: (path ?? "standard input") + suffix)
      guard source.descriptor >= 0 else {
        throw ControlFailure("the backup \(source.name) cannot be read", error: errno)
      }
      defer { if path != nil { close(source.descriptor) } }
      var status = stat()
      guard
        path == nil
          || fstat(source.descriptor, &status) == 0 && [S_IFREG, S_IFIFO].contains(status.st_mode & S_IFMT)
      else {
        throw ControlFailure(
          "the backup \(source.name) is a directory or a device; name a file, such as tuples.sqlite of a data directory"
        )
      }
      try files.create(call.file + suffix, for: agent.owner) { copy in
        guard try source.copy(to: copy) > 0 || path != nil else {
          throw ControlFailure(
            "standard input is empty: redirect a backup to it, and run kubectl exec with -i")
        }
      }
    }
    do { return try TuplesCommand.ask(call, TuplesOutput(call)) } catch {
      throw ControlFailure(error.description.replacing(call.file, with: path ?? "on standard input"))
    }
  }

  private func importLines() throws -> Int32 {
    let source = OpenFile(
      descriptor: path.map { open($0, O_RDONLY | O_CLOEXEC) } ?? 0, name: path ?? "standard input")
    guard source.descriptor >= 0 else { throw ControlFailure("\(source.name) cannot be read", error: errno) }
    defer { if path != nil { close(source.descriptor) } }
    var mark: [UInt8] = [0, 0]
    let isUTF16: Bool = pread(source.descriptor, &mark, 2, 0) == 2 && mark.sorted() == [0xfe, 0xff]
    try files.create(call.file, for: agent.owner) { copy in
      if isUTF16 {
        guard Standard.write(try converted(source), to: copy.descriptor) else {
          throw ControlFailure("\(copy.name) cannot be written", error: errno)
        }
      } else if try source.copy(to: copy) == 0, path == nil {
        throw ControlFailure("standard input is empty: redirect tuples to it, and run kubectl exec with -i")
      }
    }
    return try TuplesCommand.ask(call, TuplesOutput(call))
  }

  /// Returns a UTF-16 file as UTF-8, which the agent reads. The limit bounds the memory for the conversion.
  private func converted(_ source: OpenFile) throws(ControlFailure) -> [UInt8] {
    do { return try readText(path ?? "/dev/stdin", limit: 256 << 20) } catch {
      throw ControlFailure("the tuples cannot be read from \(source.name), \(error.reason)")
    }
  }

  private func backUp() throws -> Int32 {
    if let path {
      try agent.askForOwnFiles().refuse(path)
      try check(path)
    }
    var (quiet, answer): (TuplesCall, [UInt8]) = (call, [])
    quiet.isJSON = true
    var output = TuplesOutput(quiet)
    output.write = { line in
      answer = line
      return true
    }
    _ = try TuplesCommand.ask(call, output)
    let copy = OpenFile(
      descriptor: open(call.file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC), name: call.file)
    guard copy.descriptor >= 0 else { throw ControlFailure("\(call.file) cannot be read", error: errno) }
    defer { close(copy.descriptor) }
    files.removeAll()
    var status = stat()
    guard fstat(copy.descriptor, &status) == 0, status.st_uid == agent.owner else {
      throw ControlFailure("\(call.file) is not the agent's file")
    }
    guard let path else {
      try copy.copy(to: OpenFile(descriptor: 1, name: "standard output"))
      return ExitCode.success
    }
    try save(copy, as: path)
    let end: JSONValue = try JSONReader.read(answer.dropLast())
    var line = JSONWriter()
    line.object { object in
      object.field("end", true)
      object.field("count", end["count"]?.count ?? 0)
      object.field("file", path)
      object.field("at", end["at"]?.count ?? 0)
    }
    output = TuplesOutput(call)
    return try output.take(line.bytes.dropLast()) ?? ExitCode.failure
  }

  /// Gives a backup its name once it is whole and on the disk. In a directory of the agent's user, it belongs to that user.
  private func save(_ copy: OpenFile, as path: String) throws {
    let (part, directory): (String, Int32) = (
      Self.directory(of: path) + "backup-\(UInt64.random(in: 0...UInt64.max)).part",
      open(Self.directory(of: path), O_RDONLY | O_CLOEXEC)
    )
    defer { close(directory) }
    var status = stat()
    let isAgents: Bool = geteuid() == 0 && fstat(directory, &status) == 0 && status.st_uid == agent.owner
    try files.create(part, for: isAgents ? agent.owner : geteuid()) { file in
      try copy.copy(to: OpenFile(descriptor: file.descriptor, name: path))
      guard fsync(file.descriptor) == 0 else {
        throw ControlFailure("\(path) cannot be written", error: errno)
      }
    }
    try check(path)
    // Some file systems cannot sync a directory (fsync(2), EINVAL).
    guard rename(part, path) == 0, directory < 0 || fsync(directory) == 0 || errno == EINVAL else {
      throw ControlFailure("\(path) cannot be written", error: errno)
    }
  }

  /// Refuses a name that a backup must not take.
  private func check(_ path: String) throws(ControlFailure) {
    func refusal(_ cause: String) -> ControlFailure { ControlFailure("the backup \(path) \(cause)") }
    guard access(Self.directory(of: path), F_OK) == 0 || errno != ENOENT else {
      throw refusal("cannot be created: create its directory first")
    }
    guard access(Self.directory(of: path), W_OK) == 0 else {
      throw ControlFailure("the backup \(path) cannot be created", error: errno)
    }
    var status = stat()
    guard lstat(path, &status) == 0 else { return }
    guard status.st_mode & S_IFMT == S_IFREG else {
      throw refusal("is a directory, a link, a pipe or a device: name a file")
    }
    guard call.replaces else {
      throw refusal("exists already: name another file, or replace it with --force")
    }
  }

  /// Refuses the store of a running node, whose files change while they are copied.
  private func refuseOpenStore(_ path: String) throws(ControlFailure) {
    let lock: Int32 = open(path + ".lock", O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
    guard lock >= 0 else { return }
    defer { close(lock) }
    guard flock(lock, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
      throw ControlFailure("the backup \(path) is the store of a running node: name another file")
    }
  }

  private static func directory(of path: String) -> String {
    path.lastIndex(of: "/").map { String(path[...$0]) } ?? "./"
  }
}
