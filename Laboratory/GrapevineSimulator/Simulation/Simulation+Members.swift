// The list of members of simulated nodes.

import GrapevineCore

extension Simulation {
  /// Which member the node of a process is, over all its runs: simulated nodes have no names, so its address says.
  package static func stableID(of process: Int) -> StableID { StableID(address: endpoint(of: process)) }

  /// The members that the node of a process knows, itself among them, in no particular order; empty after a crash
  /// and of a node that keeps no list.
  package func members(of process: Int) -> [Member] { processes[process].node?.pointee.members ?? [] }

  /// The record that one process's node has of another process; nil when it does not know it.
  package func member(of process: Int, seenBy observer: Int) -> Member? {
    processes[observer].node?.pointee.member(Self.stableID(of: process))
  }

  /// The number of members in each status that the node of a process knows; zero after a crash.
  package func memberCounts(of process: Int) -> MemberCounts {
    processes[process].node?.pointee.memberCounts ?? MemberCounts()
  }

  /// The entries of tables that the node of a process uses, and its unfinished work; nil when it does not run.
  package func use(of process: Int) -> (tables: TableUse, backlog: Backlog)? {
    processes[process].node.map { ($0.pointee.tableUse, $0.pointee.backlog) }
  }

  /// Tells the node of a process to link to another process, as `grapevine join` does.
  func meet(_ other: Int, from process: Int) {
    processes[process].node?.pointee.meet(Self.endpoint(of: other), now: clock(of: process))
    settle(process)
  }

  /// How much the node of a process doubts itself, Lifeguard's local health multiplier: 0, well, to 8.
  package func localHealth(of process: Int) -> Int { processes[process].node?.pointee.localHealth ?? 0 }

  /// Whether every connected node takes exactly the connected nodes to be alive, in their present runs, and suspects nobody.
  ///
  /// Counts are compared first, and of equal lists only one is read, so that frequent calls cost little.
  package func isMembershipComplete() -> Bool {
    let connected = processes.indices.filter { lifecycle(of: $0) == .connected }
    guard let first = connected.first else { return true }
    let fingerprint = processes[first].node?.pointee.memberFingerprint
    guard
      connected.allSatisfy({
        memberCounts(of: $0).alive == connected.count && memberCounts(of: $0).suspect == 0
      })
    else { return false }
    let observers = connected.lazy.filter {
      $0 == first || self.processes[$0].node?.pointee.memberFingerprint != fingerprint
    }
    return observers.allSatisfy { observer in
      connected.allSatisfy { other in
        let member = member(of: other, seenBy: observer)
        return member?.status == .alive && member?.run == identity(of: other)
      }
    }
  }
}
