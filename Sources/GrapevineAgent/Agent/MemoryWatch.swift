// Frees memory when the agent's cgroup is nearly full: first that of stalled readers, then that of the retained
// messages, and last that of the other readers.

import Grapevine
import GrapevineTransport

/// Limits the growth of the kept messages to what the groups have available.
struct MemoryWatch {
  let groups: [ControlGroup]

  /// The time between two readings, while messages are kept and otherwise. Chosen here: a program seldom takes the reserve sooner.
  private static var pauses: (keeping: Duration, idle: Duration) { (.milliseconds(100), .seconds(1)) }

  /// The bytes that the backlog keeps however full a group is. Chosen here: half of what one reader may leave unread.
  private static var leastBacklog: Int { 16 << 20 }

  /// The allowance below which the retained messages may have to yield before the next reading.
  private static var lowAllowance: Int { 4 << 20 }

  /// Reads the bytes by which the kept messages may grow until the next reading; negative when they must shrink.
  func readAllowance() -> Int? {
    // Chosen here: an eighth of the limit stays available, for the programs' code and their next allocations.
    let spare: Int? = groups.compactMap { group in
      group.readAvailable().map { $0 - min(group.limit / 8, 256 << 20) }
    }.min()
    // Other agents of the group read the same figure.
    return spare.map { min($0, $0 / 2) }
  }

  /// Reads the allowance, after stalled readers have released memory that the retained messages may soon need.
  func readAllowance(releasingFrom backlog: ReaderBacklog) -> Int? {
    guard let allowance = readAllowance() else { return nil }
    let shortfall: Int = 2 * Self.lowAllowance - allowance
    guard shortfall > 0, backlog.bytes > BacklogMemory.least else { return allowance }
    // The allowance is half of the available memory.
    backlog.releaseStalled(2 * shortfall, least: BacklogMemory.least)
    return readAllowance()
  }

  /// Starts the readings, on a thread of their own: the output may block the agent's thread.
  ///
  /// - Parameter warn: Called when the messages first yield.
  func start(for node: GossipNode, _ backlog: ReaderBacklog, warn: @escaping @Sendable (String) -> Void)
    throws
  {
    guard readAllowance() != nil else { return }
    Task(executorPreference: try EventLoop(name: "memory")) {
      var (hasWarned, held): (Bool, Int) = (false, 0)
      repeat {
        guard let allowance = readAllowance(releasingFrom: backlog) else { continue }
        held = await node.limitKeptGrowth(to: allowance)
        if held + allowance < 0 {
          backlog.fit(into: 0, least: max(Self.leastBacklog, backlog.bytes + held + allowance))
        }
        guard held > 0, allowance < Self.lowAllowance, !exchange(&hasWarned, with: true) else { continue }
        warn(
          "the cgroup is low on memory, so the agent retains fewer messages for offline members: raise "
            + "the cgroup's limit, or reserve memory for the agent with --memory")
      } while await Task.pause(
        for: held > 0 || backlog.bytes > BacklogMemory.least ? Self.pauses.keeping : Self.pauses.idle)
    }
  }
}
