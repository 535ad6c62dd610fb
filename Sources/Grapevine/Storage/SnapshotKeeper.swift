// Writing the members to disk, and using them at the next start.

import GrapevineCore

/// Decides on the node's thread when its members go to the disk.
final class SnapshotKeeper {
  /// How reading the members of the earlier run ended.
  let recovery: SnapshotRecovery
  /// These members.
  let recalled: MemberSnapshot
  let writer: SnapshotWriter<StoredSnapshot>
  /// Which messages the application has taken.
  let taken: TakenKeeper
  let place: DirectoryPlace
  private let name: String
  /// Whether there is something that the disk does not know.
  private var isDirty = false
  /// Whether a snapshot was handed over of which it is not known yet whether it is on the disk.
  private var isUnsettled = false
  private var hasChanged = false
  /// Whether the last snapshot listed no other member. After a crash, the node would then serve its old tuples alone.
  private var isSavedAlone: Bool = false
  private var earliest = Instant()
  /// When the members are written again though they are the same.
  private var renewAt = Instant.never
  private var parting: MemberSnapshot?

  /// The least time between two snapshots, and to the next attempt when one failed. Chosen here: a starting cluster
  /// is written a few times, not once for each new member. Other nodes still know the members that a crash loses.
  static let interval: Nanoseconds = 5_000_000_000
  /// The time after which the same members are written again. Chosen here: the file may have been deleted.
  static let renewal: Nanoseconds = 600_000_000_000

  /// Opens the directory and reads its members.
  ///
  /// - Parameter name: The node's name; empty for none.
  init(directory path: String, name: String) throws {
    let directory = try SnapshotDirectory(path)
    let (stored, recovery) = try directory.load()
    self.recovery = recovery
    self.name = name
    var recalled = stored?.snapshot ?? MemberSnapshot()
    // Under another name this was another member, and its incarnation does not count here.
    if stored?.name != name { recalled.incarnation = 0 }
    self.recalled = recalled
    place = DirectoryPlace(directory)
    writer = SnapshotWriter(place) { directory, stored throws(FileFault) in try directory.write(stored) }
    taken = try TakenKeeper(directory, place, hadMembers: recovery != .none)
  }

  /// As above, for a node that may have no directory.
  convenience init?(directory path: String?, for configuration: Configuration) throws {
    guard let path else { return nil }
    try self.init(directory: path, name: configuration.membership?.name ?? "")
  }

  /// Notes that the members are others than before.
  func noteChange() {
    taken.didChangeMembers()
    isDirty = true
    hasChanged = true
  }

  /// Notes the events that change the members.
  func note(_ events: [Event]) {
    for event in events {
      switch event {
      case .member(.suspected, _, _, _): break
      case .lifecycle(.connected):
        taken.didJoin()
        noteChange()
      case .member:
        if exchange(&isSavedAlone, with: false) { (earliest, isUnsettled) = (Instant(), false) }
        noteChange()
      default: break
      }
    }
  }

  /// Hands the members over to be written, when it is time.
  func advance(now: Instant, members: () -> MemberSnapshot) {
    if now >= renewAt { isDirty = true }
    // A leaving node forgets its members, but the file must keep them.
    guard now >= earliest, isDirty || isUnsettled, parting == nil else { return }
    if isUnsettled {
      // While the disk takes that long, another snapshot would only wait for it.
      guard let isSettled = writer.isSettled else {
        earliest = now + Self.interval
        return
      }
      isUnsettled = false
      if !isSettled { isDirty = true }
    }
    guard isDirty else { return }
    let snapshot: MemberSnapshot = members()
    writer.submit(StoredSnapshot(name: name, snapshot: snapshot))
    isSavedAlone = snapshot.members.isEmpty
    isDirty = false
    isUnsettled = true
    earliest = now + Self.interval
    renewAt = now + Self.renewal
  }

  /// When `advance` must be called at the latest.
  var deadline: Instant {
    guard parting == nil else { return .never }
    return isDirty || isUnsettled ? earliest : renewAt
  }

  /// Remembers the members as they are when the node is told to leave, before it forgets any.
  func part(_ members: MemberSnapshot) { parting = members }

  /// Forgets that the node was told to leave: it joins again.
  func rejoin() { parting = nil }

  /// Writes the last of all when the node has left.
  func finish(_ members: StoredSnapshot?, _ messages: StoredMessages) async {
    await taken.writer.finish(messages, closes: false)
    await writer.finish(members, closes: false)
  }

  /// The last snapshot, after which nothing is written until the node joins again; nil when the members never
  /// changed.
  func last(_ members: MemberSnapshot) -> StoredSnapshot? {
    guard hasChanged else { return nil }
    var snapshot = parting ?? members
    parting = snapshot
    snapshot.incarnation = max(snapshot.incarnation, members.incarnation)
    return StoredSnapshot(name: name, snapshot: snapshot)
  }
}
