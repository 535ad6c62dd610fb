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

  fileprivate func write(_ next: StoredMessages) { if !isFull { record = next } }
}

/// Keeps a run's messages in its directory, by the rules of the library.
struct MessageKeeper {
  fileprivate var recorder: MessageRecorder
  fileprivate let files: MessageFiles
  /// When the machine started.
  fileprivate let boot: Instant
  /// Returns the messages that wait for the application's readers.
  fileprivate let unread: () -> [MessageID]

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
    guard let node = processes[process].node, var keeper = processes[process].application?.keeper else {
      return
    }
    directory.commit(process, of: self)
    let time: MachineTime = machineTime(of: process, since: keeper.boot)
    keeper.files.write(
      keeper.recorder.last(node.pointee, unread: keeper.unread(), at: time, now: clock(of: process)))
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
    let recorder: MessageRecorder = MessageRecorder(
      directory.files.record, hadRun: directory.members != nil, at: time)
    directory.files.write(recorder.record)
    if let members = directory.members { node.pointee.recall(members) }
    recorder.recall(into: &node.pointee, at: time, now: present)
    application(of: process)?.keeper = MessageKeeper(
      recorder: recorder, files: directory.files, boot: boot, unread: unread)
    _ = recall(directory.store.image, into: process)
    node.pointee.rejoin(contacts.map(Self.endpoint), now: present, into: &effects)
    settle(process)
  }

  /// Records the messages of a step, before the application gets them.
  func keepMessages(of process: Int) {
    guard let application = processes[process].application, let boot = application.keeper?.boot,
      let files = application.keeper?.files, let unread = application.keeper?.unread,
      let node = processes[process].node
    else { return }
    func time() -> MachineTime { machineTime(of: process, since: boot) }
    for event in effects.events {
      if case .lifecycle(.connected) = event { application.keeper?.recorder.didJoin(at: time()) }
      if case .member = event { application.keeper?.recorder.didChangeMembers() }
    }
    let record: StoredMessages? = application.keeper?.recorder.advance(
      node.pointee, now: clock(of: process), time: time
    ) { unread() + effects.deliveries.reliable }
    if let record { files.write(record) }
  }

  /// Broadcasts that a member does not come back.
  func forget(_ other: StableID, from process: Int) {
    try? processes[process].node?.pointee.forget(other, now: clock(of: process), into: &effects)
    settle(process)
  }
}
