// The order of members in `grapevine top`, and which of them are shown.

import GrapevineConsole

/// The sort order of members.
enum TopOrder {
  case trouble, name, change, roundTrip

  /// Its name in the last line of the screen.
  var text: String {
    switch self {
    case .trouble: "trouble first"
    case .name: "by name"
    case .change: "latest change first"
    case .roundTrip: "slowest first"
    }
  }

  /// The order after the next press of `s`.
  var next: TopOrder {
    switch self {
    case .trouble: .name
    case .name: .change
    case .change: .roundTrip
    case .roundTrip: .trouble
    }
  }

  /// Sorts members. Equal ones are sorted by name.
  func sorted(_ members: [MemberRecord]) -> [MemberRecord] {
    members.sorted { left, right in
      let (one, other) = (rank(left), rank(right))
      return one == other ? MemberRecord.isBefore(left, right) : one < other
    }
  }

  private func rank(_ member: MemberRecord) -> UInt64 {
    switch self {
    case .trouble: Self.trouble(member)
    case .name: 0
    case .change: .max - member.since
    case .roundTrip: .max - (member.roundTrip ?? 0)
    }
  }

  /// Ranks failed members first, then suspected ones, and those that left last.
  private static func trouble(_ member: MemberRecord) -> UInt64 {
    switch member.status {
    case "alive": 2
    case "left": 3
    case "suspect": 1
    default: 0
    }
  }
}

extension MemberRecord {
  /// Its name, or its address if it has none.
  var label: String { name ?? address }

  /// Sorts by name. Members without a name are sorted last, by address.
  static func isBefore(_ left: MemberRecord, _ right: MemberRecord) -> Bool {
    guard (left.name == nil) == (right.name == nil) else { return right.name == nil }
    return NaturalOrder.isBefore(left.label, right.label)
  }

  /// Identifies it when its status or address changes.
  var key: String { id ?? label }

  /// Whether each lowercase word is part of its name, address, status or a tag, ignoring case.
  func contains(words: [Substring]) -> Bool {
    let texts = ([name, address, status] + tags.map { "\($0)=\($1)" }).compactMap {
      $0.map { Array($0.lowercased().utf8) }
    }
    return words.allSatisfy { word in
      texts.contains { text in text.indices.contains { text[$0...].starts(with: word.utf8) } }
    }
  }
}
