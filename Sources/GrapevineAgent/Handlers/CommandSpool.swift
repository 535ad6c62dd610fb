// Queued commands on the disk, so that they run after a restart.
//
// Each has a file `DIR/commands/NUMBER.STARTS` from its event until its exit. The name counts how often it was started. A
// thread of its own writes the files, so that neither the node nor a handler waits for the disk. A command that exits
// sooner needs no file.
//
// A killed process loses no file. Against power failures, files that are still there after half a second are
// synchronised: `close` does not do that (close(2), NOTES).

import GrapevineControl
import GrapevineBacklog
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Keeps queued commands in a directory.
actor CommandSpool {
  /// The name of a command's file.
  struct File: BitwiseCopyable {
    let number: UInt64
    let starts: Int
  }

  /// A command whose event is in the backlog.
  private struct Entry {
    let record: SharedRecords
    let intake: HandlerIntake
    var starts: Int
  }

  /// The memory of an entry. Chosen here: its slots in five tables that double.
  static let entryBytes: Int = 224

  /// The state that the files should have.
  private struct Queue {
    var commands: [UInt64: Entry] = [:]
    /// Numbers whose files may differ from it.
    var changed: Set<UInt64> = []
    var lastNumber: UInt64 = 0
    var isWritePlanned = false
  }

  /// Time after which a file is synchronised. Chosen here: most commands have exited, so that they cost the disk nothing.
  private static let syncDelay = Duration.milliseconds(500)
  /// The time limit of one synchronisation, and of the last one on exit. Chosen here: a disk may need 10 ms
  /// for each file.
  private static let (syncTime, lastSyncTime) = (Duration.milliseconds(100), Duration.seconds(1))
  /// The longest file: the longest message, and as much again for the rest.
  private static let fileLimit = 128 << 20
  /// The bytes that stay free on the volume. Chosen here: the other files of a stop, and those of the next start.
  private static let spareBytes: UInt64 = 256 << 10

  nonisolated let directory: String
  private nonisolated let queue = Mutex(Queue())
  private let loop: EventLoop
  private let names: MemberNames
  private let warn: @Sendable (String) -> Void
  /// The files, and the starts in their names.
  private var files: [UInt64: Int] = [:]
  private var unsynced: Set<UInt64> = []
  private var isSyncPlanned = false
  private var hasFailed = false

  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  /// Opens the spool of a data directory. Its own directory is created with the first file.
  ///
  /// - Parameter warn: Reports that commands cannot be kept.
  /// - Throws: `TransportError` when the process cannot start another thread.
  init(
    data: String, _ names: MemberNames, warn: @escaping @Sendable (String) -> Void
  ) throws(TransportError) {
    loop = try EventLoop(name: "commands")
    (directory, self.names, self.warn) = (Self.directory(in: data), names, warn)
  }

  /// Returns the directory of the files.
  static func directory(in data: String) -> String { data + "/commands" }
}

// Called by handlers, from any thread.
extension CommandSpool {
  /// Keeps a command until `remove`.
  ///
  /// - Parameter restored: Its file of an earlier run.
  /// - Returns: Its number.
  nonisolated func add(_ record: SharedRecords, of intake: HandlerIntake, restoring restored: File?)
    -> UInt64
  {
    let entry = Entry(record: record, intake: intake, starts: restored?.starts ?? 0)
    if let number = restored?.number {
      queue.withLock { $0.commands[number] = entry }
      return number
    }
    let number = queue.withLock { queue in
      queue.lastNumber += 1
      return queue.lastNumber
    }
    change(number) { $0 = entry }
    return number
  }

  /// Counts a start of a command.
  nonisolated func didStart(_ number: UInt64) { change(number) { $0?.starts += 1 } }

  /// Removes a command.
  nonisolated func remove(_ number: UInt64) { change(number) { $0 = nil } }

  private nonisolated func change(_ number: UInt64, _ body: (inout Entry?) -> Void) {
    let mustPlan = queue.withLock { queue in
      body(&queue.commands[number])
      queue.changed.insert(number)
      defer { queue.isWritePlanned = true }
      return !queue.isWritePlanned
    }
    if mustPlan { Task(executorPreference: loop) { await self.write() } }
  }
}

// The commands of earlier runs.
extension CommandSpool {
  /// Starts after which a command is dropped, since it may be what kills the agent. Chosen here.
  static let startLimit = 3

  /// Queues the events of earlier runs whose commands have not exited, oldest first. Those without a handler stay on the
  /// disk.
  ///
  /// - Returns: How many are not queued.
  func restore(to handlers: [Handler]) -> [HandlerReport] {
    var (unhandled, interrupted) = ([String: Int](), [String: Int]())
    load { number, command in
      guard let handler = Self.handler(for: command, among: handlers) else {
        unhandled[command.on, default: 0] += 1
        return
      }
      files[number] = command.event.starts
      guard command.event.starts < Self.startLimit else {
        interrupted[command.on, default: 0] += 1
        return remove(number)
      }
      handler.restore(command.event, from: File(number: number, starts: command.event.starts))
    }
    return unhandled.map { HandlerReport(handler: $0, what: .missed($1, .unhandled)) }
      + interrupted.map { HandlerReport(handler: $0, what: .missed($1, .interrupted)) }
  }

  /// Returns the handler with the same command, or else the event's only handler, whose command has changed.
  private static func handler(for command: QueuedCommand, among handlers: [Handler]) -> Handler? {
    let ofEvent = handlers.filter { $0.option.name == command.on }
    return ofEvent.first { $0.option.command == command.command } ?? (ofEvent.count == 1 ? ofEvent[0] : nil)
  }

  /// Reads the commands that no handler of this run has. Renames damaged files.
  private func load(_ take: (_ number: UInt64, QueuedCommand) -> Void) {
    var damaged: Int = 0
    for (number, starts) in (fileNames(in: directory) ?? []).compactMap(Self.numbers).sorted(by: <)
    where files[number] == nil {
      queue.withLock { $0.lastNumber = max($0.lastNumber, number) }
      let path = path(number, starts)
      guard let bytes = try? readFile(path, limit: Self.fileLimit) else { continue }
      guard let command = Self.command(bytes, in: File(number: number, starts: starts)) else {
        rename(path, path + ".damaged")
        damaged += 1
        continue
      }
      take(number, command)
    }
    if damaged > 0 {
      warn("\(counted(damaged, "queued command")) in \(directory) cannot be read: see *.damaged")
    }
  }

  /// Reads the event of an earlier run when its turn has come. Warns when the file was deleted or damaged since the start.
  nonisolated func event(in file: File) -> HandlerEvent? {
    let path: String = path(file.number, file.starts)
    if let bytes = try? readFile(path, limit: Self.fileLimit), let command = Self.command(bytes, in: file) {
      return command.event
    }
    queue.withLock { $0.commands[file.number] = nil }
    warn(
      "a queued command was skipped, because \(path) cannot be read: the next start retries, if the file exists"
    )
    return nil
  }

  private static func command(_ bytes: [UInt8], in file: File) -> QueuedCommand? {
    guard var command = QueuedCommand(bytes) else { return nil }
    (command.event.number, command.event.starts) = (file.number, file.starts)
    command.event.variables.isRepeated = true
    return command
  }

  /// Returns the number and the starts in a file's name; nil for other files.
  private static func numbers(in name: String) -> (UInt64, Int)? {
    let parts = name.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 2, let number = UInt64(parts[0]), let starts = Int(parts[1]) else { return nil }
    return (number, starts)
  }

  private nonisolated func path(_ number: UInt64, _ starts: Int) -> String {
    "\(directory)/\(number).\(starts)"
  }
}

// The files.
extension CommandSpool {
  /// Writes all that is queued, onto the disk. Returns whether that was possible.
  func finish() async -> Bool {
    // Also files that somebody has deleted.
    queue.withLock { $0.changed.formUnion($0.commands.keys) }
    await write()
    synchronize(for: Self.lastSyncTime)
    return queue.withLock { $0.changed.isEmpty }
  }

  /// Updates the files.
  private func write() async {
    let changed = queue.withLock { queue in
      defer { (queue.changed, queue.isWritePlanned) = ([], false) }
      return queue.changed
    }
    var failed: (numbers: Set<UInt64>, error: Int32) = ([], 0)
    for number in changed.sorted() {
      let label: MemberLabel? = files[number] == nil ? await sender(of: number) : nil
      let error = update(number, label)
      if error != 0 { (_, failed.error) = (failed.numbers.insert(number), error) }
    }
    // The next change retries them.
    queue.withLock { $0.changed.formUnion(failed.numbers) }
    report(failed.error)
    planSync()
  }

  /// Looks up the name of a sender, which may be unknown after a restart.
  private func sender(of number: UInt64) async -> MemberLabel? {
    guard let record = queue.withLock({ $0.commands[number]?.record }),
      let run = HandlerEvent(record.entry)?.sender
    else { return nil }
    return await names.label(of: run)
  }

  /// Writes, renames or removes the file of a command. Returns the error number.
  private func update(_ number: UInt64, _ sender: MemberLabel?) -> Int32 {
    let (command, starts) = (queue.withLock { $0.commands[number] }, files[number])
    guard let command else {
      if let starts { unlink(path(number, starts)) }
      (files[number], _) = (nil, unsynced.remove(number))
      return 0
    }
    let path = path(number, command.starts)
    // Fails when somebody has deleted the file.
    if let starts, rename(self.path(number, starts), path) == 0 {
      files[number] = command.starts
      return 0
    }
    guard var event = HandlerEvent(command.record.entry) else { return ENOENT }
    if let label = sender ?? event.sender.flatMap(names.known) { event.take(label) }
    let error = create(path, QueuedCommand(command.intake.option, event).encoded)
    guard error == 0 else { return error }
    (files[number], _) = (command.starts, unsynced.insert(number))
    return 0
  }

  private func create(_ path: String, _ bytes: [UInt8]) -> Int32 {
    _ = mkdir(String(directory.dropLast("/commands".count)), 0o700)
    _ = mkdir(directory, 0o700)
    // A volume without a size states no free bytes.
    if (1..<Self.spareBytes + UInt64(bytes.count)).contains(SharedFiles.room(in: directory)) { return ENOSPC }
    let (new, flags) = (directory + "/new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW)
    let file = open(new, flags, 0o600)
    guard file >= 0 else { return errno }
    let error = Standard.write(bytes, to: file) ? 0 : errno
    close(file)
    guard error == 0 else {
      unlink(new)
      return error
    }
    return rename(new, path) == 0 ? 0 : errno
  }

  /// Reports a failure, unless the last attempt has failed too.
  private func report(_ error: Int32) {
    defer { hasFailed = error != 0 }
    guard error != 0, !hasFailed else { return }
    warn(
      "queued commands could not be saved for the next start: \(directory): \(String(cString: strerror(error)))"
    )
  }

  private func planSync() {
    guard !unsynced.isEmpty, !isSyncPlanned else { return }
    isSyncPlanned = true
    Task(executorPreference: loop) {
      try? await Task.sleep(for: Self.syncDelay)
      await self.synchronize(for: Self.syncTime)
    }
  }

  /// Synchronises files for at most `time`, and schedules the rest.
  private func synchronize(for time: Duration) {
    isSyncPlanned = false
    guard !unsynced.isEmpty else { return }
    let end = MonotonicClock.now() + time.asNanoseconds
    while let number = unsynced.first, MonotonicClock.now() < end {
      files[number].map { Self.synchronize(path(number, $0)) }
      unsynced.remove(number)
    }
    Self.synchronize(directory)
    planSync()
  }

  private static func synchronize(_ path: String) {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return }
    fsync(file)
    close(file)
  }
}
