// The output of `grapevine members`: the table, then changes; or the lines as they are received.

import GrapevineControl
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// Prints the lines of an answer.
final class MembersOutput {
  private let filter: MemberFilter
  private let isJSON: Bool
  /// Whether the table has round trips.
  private let showsTimes: Bool
  /// Whether it has distances.
  private let showsDistances: Bool
  private var members: [MemberRecord] = []
  /// Whether the list is complete.
  private(set) var hasList = false
  /// Whether no member passed the filter.
  private(set) var isEmpty: Bool

  init(_ filter: MemberFilter, isJSON: Bool, showsTimes: Bool = false, showsDistances: Bool = false) {
    self.filter = filter
    self.isJSON = isJSON
    self.showsTimes = showsTimes
    self.showsDistances = showsDistances
    isEmpty = filter.name != nil || !filter.tags.isEmpty || !filter.statuses.isEmpty
  }

  /// Prints the content of a line, if it is to be shown.
  ///
  /// - Returns: False when the reader of the output has closed it.
  /// - Throws: `ControlFailure` when the line is an error or no line of an agent.
  func take(_ line: [UInt8]) throws(ControlFailure) -> Bool {
    let value = try JSONValue(response: line)
    switch MemberLine(value) {
    case .error(let error, let reason):
      throw ControlFailure(saidByAgent: error, reason: reason)
    case .member(let member):
      guard filter.accepts(member) else { return true }
      isEmpty = false
      if !isJSON { members.append(member) }
      return isJSON ? write(line) : true
    case .end(let counts, let localHealth):
      hasList = true
      if let warning = Readiness.warning(for: value, of: "members") { Standard.error(warning) }
      guard !isJSON else { return write(line) }
      let now = MonotonicClock.now().nanoseconds
      defer { members = [] }
      return write(
        Self.table(
          members, counts: counts, localHealth: localHealth, now: now, showsTimes: showsTimes,
          showsDistances: showsDistances))
    case .change(let change, let member):
      guard filter.accepts(member) else { return true }
      guard !isJSON else { return write(line) }
      return write(WallClock.text() + "  " + Self.text(change, member) + "\n")
    case nil:
      // A later agent may send other lines.
      return isJSON ? write(line) : true
    }
  }

  private func write(_ line: [UInt8]) -> Bool { Standard.write(line + [UInt8(ascii: "\n")], to: 1) }
  private func write(_ text: String) -> Bool { Standard.write(Array(text.utf8), to: 1) }

  /// The table with a line of counts below it.
  static func table(
    _ members: [MemberRecord], counts: [(status: String, count: UInt64)], localHealth: UInt64, now: UInt64,
    showsTimes: Bool = false, showsDistances: Bool = false
  ) -> String {
    let columns = TextColumns(
      header: ["", "NAME", "ADDRESS", "STATUS", "INCARNATION", "TAGS", "SINCE"]
        + (showsTimes ? ["ROUND TRIP"] : []) + (showsDistances ? ["DISTANCE"] : []),
      widths: [1, 64, 64, 8, 11, 48, 8] + (showsTimes ? [12] : []) + (showsDistances ? [40] : []))
    // The nearest are listed first where distances were asked for.
    let sorted = showsDistances ? members : members.sorted(by: MemberRecord.isBefore)
    let rows = sorted.map { member -> [String] in
      [
        member.isSelf ? "*" : "", Terminal.printable(member.name ?? "-"), Terminal.printable(member.address),
        Terminal.printable(member.status), "\(member.incarnation)",
        member.tags.isEmpty ? "-" : Tags.text(member.tags, separator: " "), member.age(at: now),
      ] + (showsTimes ? [member.roundTrip.map(InfoText.roundTrip) ?? "-"] : [])
        + (showsDistances ? [Terminal.printable(member.distance ?? "-")] : [])
    }
    let numbers = counts.filter { $0.count > 0 || $0.status == "alive" }.map { "\($0.count) \($0.status)" }
    let reasons = members.compactMap(\.noDistance).map { Terminal.printable($0) + "\n" }
    return columns.text(rows) + numbers.joined(separator: ", ") + "; local health \(localHealth)\n"
      + reasons.joined()
  }

  /// A change of a member, as text.
  static func text(_ change: String, _ member: MemberRecord) -> String {
    MemberReport.text(
      change: change, name: member.name, address: member.address, incarnation: member.incarnation,
      tags: member.tags)
  }
}
