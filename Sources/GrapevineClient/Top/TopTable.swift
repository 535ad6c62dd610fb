// The table of members of `grapevine top`.

import GrapevineConsole

/// A table of members that fits the width.
struct TopTable {
  /// The columns, from left to right.
  private enum Column: CaseIterable {
    case name, address, status, since, roundTrip

    /// Columns to omit when there is no room, in this order. Name and status always stay.
    static let expendable: [Column] = [.address, .roundTrip, .since]

    var title: String {
      switch self {
      case .name: "  MEMBER"
      case .address: "ADDRESS"
      case .status: "STATUS"
      case .since: "SINCE"
      case .roundTrip: "ROUND TRIP"
      }
    }

    func text(_ member: MemberRecord, at now: UInt64) -> String {
      switch self {
      case .name: (member.isSelf ? "* " : "  ") + Terminal.printable(member.label)
      case .address: Terminal.printable(member.address)
      case .status: Terminal.printable(member.status)
      case .since: member.age(at: now)
      case .roundTrip: member.roundTrip.map(InfoText.roundTrip) ?? "-"
      }
    }
  }

  private static let gap = 2
  /// Least width of the names before columns are omitted. Chosen here.
  private static let leastName = 16
  /// The columns with their positions and widths.
  private let places: [(column: Column, start: Int, width: Int)]
  private let now: UInt64

  /// Measures all members, so that columns stay in place while people scroll.
  init(_ members: [MemberRecord], at now: UInt64, width: Int) {
    self.now = now
    var widths: [Column: Int] = [:]
    for column in Column.allCases {
      widths[column] = members.reduce(column.title.cells) { max($0, column.text($1, at: now).cells) }
    }
    var columns = Column.allCases
    func total() -> Int { columns.reduce(-Self.gap) { $0 + Self.gap + (widths[$1] ?? 0) } }
    // Long names are shortened before columns are omitted.
    let name = widths[.name] ?? 0
    widths[.name] = min(name, max(Self.leastName, width / 3))
    for column in Column.expendable where total() > width { columns.removeAll { $0 == column } }
    widths[.name] = max(4, min(name, width - total() + (widths[.name] ?? 0)))
    var (start, places): (Int, [(Column, Int, Int)]) = (0, [])
    for column in columns {
      places.append((column, start, widths[column] ?? 0))
      start += (widths[column] ?? 0) + Self.gap
    }
    self.places = places
  }

  var header: TopLine {
    TopLine(
      places.map { .init(text: $0.column.title.shortened(to: $0.width), style: .title, column: $0.start) })
  }

  /// Returns the line of a member. Unless it is alive, the whole line has the colour of its status.
  func line(_ member: MemberRecord) -> TopLine {
    let style = TopStyle(status: member.status)
    let isCalm = member.status == "alive"
    return TopLine(
      places.map { column, start, width in
        TopLine.Part(
          text: column.text(member, at: now).shortened(to: width),
          style: column == .status || !isCalm ? style : .plain, column: start)
      })
  }
}
