// Data directories of simulated processes: what a run leaves there, and a next run that begins with it.

import GrapevineCore

/// The content of a data directory.
struct ProcessDirectory {
  var members: MemberSnapshot?
  var messages: StoredMessages?
  var store = TupleStoreModel()
  /// While the disk is full, the store's changes wait.
  var isFull = false

  /// Writes the tuples that changed, if there is room.
  mutating func commit(_ process: Int, of simulation: Simulation) {
    if !isFull { simulation.commit(process, to: &store) }
  }
}

extension Simulation {
  /// The clocks of a process's machine.
  ///
  /// - Parameter boot: When the machine started.
  func machineTime(of process: Int, since boot: Instant) -> MachineTime {
    MachineTime(timeOfDay: timeOfDay(of: process), uptime: now.since(boot) / 1_000_000)
  }

  /// Writes the state of a process's node as its driver does.
  ///
  /// - Parameters:
  ///   - isComplete: Whether the node has ended.
  ///   - unread: Messages that were delivered and not read.
  func save(
    _ process: Int, to directory: inout ProcessDirectory, since boot: Instant, isComplete: Bool,
    unread: [MessageID] = []
  ) {
    guard let node = processes[process].node else { return }
    directory.commit(process, of: self)
    guard !directory.isFull else { return }
    if !isComplete { directory.members = node.pointee.memberSnapshot }
    let time = machineTime(of: process, since: boot)
    var messages = directory.messages ?? StoredMessages(joinedAt: time.timeOfDay)
    (messages.isComplete, messages.taken) = (isComplete, node.pointee.takenMessages(without: unread))
    _ = messages.notePast(node.pointee, at: time, now: clock(of: process))
    directory.messages = messages
  }

  /// Starts a node in a process as a driver does that has a data directory. Without contacts it returns to the members
  /// that it remembers.
  func start(_ process: Int, with directory: ProcessDirectory, since boot: Instant, contacts: [Int]) {
    guard placeNode(in: process), let node = processes[process].node else { return }
    let present = clock(of: process)
    if let members = directory.members { node.pointee.recall(members) }
    if let messages = directory.messages {
      node.pointee.recall(messages, at: machineTime(of: process, since: boot), now: present)
    }
    _ = recall(directory.store.image, into: process)
    node.pointee.rejoin(contacts.map(Self.endpoint), now: present, into: &effects)
    settle(process)
  }

  /// Broadcasts that a member does not come back.
  func forget(_ other: StableID, from process: Int) {
    try? processes[process].node?.pointee.forget(other, now: clock(of: process), into: &effects)
    settle(process)
  }
}
