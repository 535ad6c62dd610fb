// The older changes of members that a slow reader needs to end with the right list.

import GrapevineCore

/// For each member, its latest arrival or departure, and its latest suspicion and update since then.
///
/// A single latest event would not do: a reader that adds members at `joined` would miss a member whose tags have changed since.
struct MergedMemberEvents {
  private enum Aspect { case presence, suspicion, data }

  private var latest: [StableID: [(number: Int, aspect: Aspect, event: ReportedEvent)]] = [:]
  private var count: Int = 0
  /// The events that the reader is working through, the oldest last.
  private var sorted: [ReportedEvent] = []

  /// The most members. Chosen here: as many as the origins of merged gaps.
  private static var limit: Int { 65_536 }

  var isFull: Bool { latest.count >= Self.limit }

  /// Adds the event of a change, and returns the number of events that it replaces.
  mutating func add(_ event: ReportedEvent, _ change: MemberEvent) -> Int {
    let aspect: Aspect =
      switch change.change {
      case .joined, .merged, .failed, .left: .presence
      case .suspected, .recovered: .suspicion
      case .updated: .data
      }
    let (id, before): (StableID, Int) = (change.member.id, latest[change.member.id]?.count ?? 0)
    count += 1
    latest[id]?.removeAll { aspect == .presence || $0.aspect == aspect }
    latest[id, default: []].append((count, aspect, event))
    return before + 1 - latest[id, default: []].count
  }

  mutating func popFirst() -> ReportedEvent? {
    if sorted.isEmpty, !latest.isEmpty {
      sorted = exchange(&latest, with: [:]).values.joined().sorted { $0.number > $1.number }.map(\.event)
    }
    return sorted.popLast()
  }
}
