// Data directories of simulated processes: what a run leaves there, and a next run that begins with it.

import GrapevineCore

/// The content of a data directory.
struct ProcessDirectory {
  var members: MemberSnapshot?
  var store = TupleStoreModel()
  /// The files that a run writes by itself. Copies of the directory share them.
  let files: MessageFiles = MessageFiles()

  /// While the disk is full, changes wait.
  var isFull: Bool {
    get { files.isFull }
    nonmutating set { files.isFull = newValue }
  }

  /// Writes the tuples that changed, if there is room.
  mutating func commit(_ process: Int, of simulation: Simulation) {
    if !isFull { simulation.commit(process, to: &store) }
  }
}

/// The files about messages.
final class MessageFiles {
  fileprivate(set) var record: StoredMessages?
  fileprivate var isFull: Bool = false

  /// The log of a run that ended in order.
  fileprivate var log: [UInt8]?
  fileprivate var marks: [UInt8]?
  /// The marks as a power cut leaves them, and the number of the machine's start.
  private var durableMarks: [UInt8]?
  fileprivate private(set) var boot: UInt64 = 1
  /// Whether the last record was written.
  fileprivate private(set) var isStored: Bool = false

  /// Loses the changes that the system had not written.
  func cutPower() { (marks, boot) = (durableMarks, boot + 1) }

  fileprivate func write(_ next: StoredMessages) {
    isStored = !isFull
    if isStored { record = next }
  }

  fileprivate func replaceMarks(with bytes: [UInt8]) {
    marks = isFull ? nil : bytes
    durableMarks = marks
  }

  /// Writes the pending changes of a recorder's marks. A full disk only keeps the file from growing.
  fileprivate func writeMarks(of recorder: inout MessageRecorder) {
    let isWhole: Bool = recorder.writeMarks { bytes, offset in
      guard let size = marks?.count, offset + bytes.count <= size || !isFull else { return false }
      marks?.replaceSubrange(offset..<min(size, offset + bytes.count), with: bytes)
      return true
    }
    if !isWhole { marks?.removeAll() }
  }
}

/// Keeps a run's messages in its directory, by the rules of the library.
final class MessageKeeper {
  @exclusivity(unchecked) fileprivate var recorder: MessageRecorder
  fileprivate let files: MessageFiles
  /// When the machine started.
  fileprivate let boot: Instant
  /// Returns the messages that wait for the application's readers.
  fileprivate let unread: () -> [MessageID]

  fileprivate init(
    recorder: MessageRecorder, files: MessageFiles, boot: Instant, unread: @escaping () -> [MessageID]
  ) {
    (self.recorder, self.files, self.boot, self.unread) = (recorder, files, boot, unread)
  }

  /// When the next record is due, by the clock of the process.
  var deadline: Instant { recorder.deadline }
}

extension Simulation {
  /// The clocks of a process's machine.
  private func machineTime(of process: Int, since boot: Instant) -> MachineTime {
    MachineTime(timeOfDay: timeOfDay(of: process), uptime: now.since(boot) / 1_000_000)
  }

  /// Writes the members and the tuples of a process's node, before it stops.
  func saveMembers(_ process: Int, to directory: inout ProcessDirectory) {
    guard let node = processes[process].node else { return }
    directory.commit(process, of: self)
    if !directory.isFull { directory.members = node.pointee.memberSnapshot }
  }

  /// Writes the last of all, when the node of a process has left.
  func close(_ directory: inout ProcessDirectory, of process: Int) {
    guard let node = processes[process].node, let keeper = processes[process].application?.keeper else {
      return
    }
    directory.commit(process, of: self)
    let time: MachineTime = machineTime(of: process, since: keeper.boot)
    let record: StoredMessages = keeper.recorder.last(
      &node.pointee, unhandled: Unhandled(messages: keeper.unread()), at: time, now: clock(of: process))
    keeper.files.writeMarks(of: &keeper.recorder)
    keeper.files.write(record)
    var log: [UInt8] = []
    let isSaved: Bool = keeper.recorder.saveLog(of: node.pointee, now: clock(of: process)) { bytes in
      log += bytes
      return !keeper.files.isFull
    }
    keeper.files.log = isSaved ? log : nil
    mix(saved: record)
    for file in [keeper.files.marks, keeper.files.log] { mix(saved: file) }
  }

  /// Starts a node in a process as a driver does that has a data directory. Without contacts it returns to the members
  /// that it remembers.
  ///
  /// - Parameters:
  ///   - boot: When the machine started.
  ///   - unread: Returns the messages that wait for the application's readers.
  func start(
    _ process: Int, with directory: ProcessDirectory, since boot: Instant, contacts: [Int],
    unread: @escaping () -> [MessageID] = { [] }
  ) {
    guard placeNode(in: process), let node = processes[process].node else { return }
    let (present, time): (Instant, MachineTime) = (clock(of: process), machineTime(of: process, since: boot))
    let files: MessageFiles = directory.files
    // What a kill has left.
    if let record = files.record { mix(saved: record) }
    mix(saved: files.marks)
    var recorder: MessageRecorder = MessageRecorder(
      files.record, marks: files.marks, hadRun: directory.members != nil, run: node.pointee.identity.value,
      boot: files.boot, at: time)
    let first: (marks: [UInt8], record: StoredMessages) = recorder.takeFirstFiles()
    files.replaceMarks(with: first.marks)
    files.write(first.record)
    if let members = directory.members { node.pointee.recall(members) }
    recorder.recall(into: &node.pointee, at: time, now: present)
    application(of: process)?.keeper = MessageKeeper(
      recorder: recorder, files: files, boot: boot, unread: unread)
    _ = recall(directory.store.image, into: process)
    if var log = files.log.take()?[...] {
      _ = recorder.restoreLog(into: &node.pointee, now: present) { bytes in
        guard log.count >= bytes.count else { return false }
        log.prefix(bytes.count).withUnsafeBytes { bytes.copyMemory(from: $0) }
        log = log.dropFirst(bytes.count)
        return true
      }
    }
    node.pointee.rejoin(contacts.map(Self.endpoint), now: present, into: &effects)
    settle(process)
  }

  /// Records the messages of a step, before the application gets them.
  func keepMessages(of process: Int) {
    guard let keeper = processes[process].application?.keeper, let node = processes[process].node else {
      return
    }
    func time() -> MachineTime { machineTime(of: process, since: keeper.boot) }
    for event in effects.events {
      if case .lifecycle(.connected) = event { keeper.recorder.didJoin(at: time()) }
      if case .member = event { keeper.recorder.didChangeMembers() }
    }
    let record: StoredMessages? = keeper.recorder.advance(
      &node.pointee, now: clock(of: process), time: time, isStored: { keeper.files.isStored },
      unhandled: { effects.adding(to: Unhandled(messages: keeper.unread())) })
    if let record { keeper.files.write(record) }
    if effects.deliveries.count > 0 { keeper.recorder.willHandOver(effects.deliveries) }
    keeper.files.writeMarks(of: &keeper.recorder)
  }

  /// Broadcasts that a member does not come back.
  func forget(_ other: StableID, from process: Int) {
    try? processes[process].node?.pointee.forget(other, now: clock(of: process), into: &effects)
    settle(process)
  }
}
