// Pages of `grapevine top`: a member, and the keys.

import GrapevineConsole

/// The page of one member, with the next step if it has failed.
struct TopDetails {
  private let look: TopLook
  private let news: [TopNews]
  private let agent: String

  init(_ look: TopLook, _ news: [TopNews], agent: String) {
    (self.look, self.news, self.agent) = (look, news, agent)
  }

  func lines(of key: String?, width: Int) -> [TopLine] {
    guard let member = look.members.first(where: { $0.key == key }) else {
      return [TopLine("This member was forgotten.")]
    }
    let name = Terminal.printable(member.label)
    var lines = [TopLine(name + (member.isSelf ? " (this agent)" : ""), .title), TopLine()]
    lines += rows(of: member).flatMap { name, value, style in Self.row(name, value, style, width: width) }
    let steps = steps(for: member)
    if !steps.isEmpty { lines.append(TopLine()) }
    for (text, command) in steps {
      lines += Paragraphs.lines(of: text.split(separator: " "), width: width).map { TopLine($0) }
      if let command { lines += [TopLine(), TopLine("  " + command, .title)] }
    }
    let story = news.filter { $0.names(member.label) }
    return lines + (story.isEmpty ? [] : [TopLine(), TopLine("LATELY", .title)]) + story.map(\.line)
  }

  private func rows(of member: MemberRecord) -> [(name: String, value: String, style: TopStyle)] {
    let time =
      member.roundTrip.map(InfoText.roundTrip)
      ?? (member.isSelf || member.status != "alive" ? "-" : "not measured: not a neighbour")
    let tags = member.tags.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    return [
      ("status", "\(member.status) for \(member.age(at: look.at))", TopStyle(status: member.status)),
      ("address", member.address, .plain),
      ("round trip", time, .plain),
      ("incarnation", "\(member.incarnation)", .plain),
      ("id", member.id ?? "-", .plain),
    ] + tags.enumerated().map { ($0.offset == 0 ? "tags" : "", $0.element, .plain) }
  }

  /// Returns a name and its value, wrapped to the width.
  private static func row(_ name: String, _ value: String, _ style: TopStyle, width: Int) -> [TopLine] {
    let column = 13
    let parts = TextColumns.wrapped(Terminal.printable(value), max(8, width - column))
    return parts.enumerated().map { index, part in
      TopLine([
        .init(text: index == 0 ? name : "", style: .faint), .init(text: part, style: style, column: column),
      ])
    }
  }

  /// Returns what its status means, and what to do.
  private func steps(for member: MemberRecord) -> [(text: String, command: String?)] {
    switch member.status {
    case "failed": steps(forFailed: member)
    case "suspect": [("It missed a probe. Other members probe it too, and it has seconds to refute.", nil)]
    case "left": [("It left gracefully, or was forgotten.", nil)]
    default: []
    }
  }

  private func steps(forFailed member: MemberRecord) -> [(text: String, command: String?)] {
    var steps: [(text: String, command: String?)] = [
      ("It is not responding: it has crashed, or is isolated by a network partition.", nil)
    ]
    if let story = story(of: member) { steps.append((story, nil)) }
    let option = Self.isPlain(agent) ? " --agent \(agent)" : ""
    steps.append(
      (
        "Check its machine and restart its agent. To remove it from the list permanently:",
        "grapevine forget \(word(for: member))\(option)"
      ))
    return steps
  }

  /// Returns who noticed its failure first; nil until that is known.
  private func story(of member: MemberRecord) -> String? {
    let accounts = look.failures[member.id ?? ""] ?? []
    let name = { id in Terminal.printable(look.members.first { $0.id == id }?.label ?? id) }
    return TopFailures.story(accounts, name: name)
  }

  /// Returns its name, or its id if a shell could misread the name.
  private func word(for member: MemberRecord) -> String {
    [member.label, member.id ?? "", member.address].first(where: Self.isPlain) ?? "MEMBER"
  }

  private static func isPlain(_ word: String) -> Bool {
    !word.isEmpty && !word.hasPrefix("-")
      && word.utf8.allSatisfy { byte in
        (0x30...0x39).contains(byte) || (0x41...0x5a).contains(byte) || (0x61...0x7a).contains(byte)
          || "@+:./_-".utf8.contains(byte)
      }
  }
}

extension TopNews {
  /// Whether the text contains the name as a whole word.
  func names(_ name: String) -> Bool {
    let (all, name) = (Array(text.utf8), Array(Terminal.printable(name).utf8))
    func isPart(_ index: Int) -> Bool {
      guard all.indices.contains(index) else { return false }
      let character = Character(Unicode.Scalar(all[index]))
      return character.isLetter || character.isNumber || character == "-" || character == "_"
    }
    return all.indices.contains { start in
      all[start...].starts(with: name) && !isPart(start - 1) && !isPart(start + name.count)
    }
  }
}

/// Explains the keys, and the words on the screen.
enum TopHelp {
  private static let keys = [
    ("↑ ↓  PgUp PgDn", "select a member, or scroll; also k and j"),
    ("Enter", "show the selected member's details, and what to do"),
    ("Esc", "back; shows all members again"),
    ("/", "show only members with these words in name, address, status or tags"),
    ("s", "sort by: trouble first, name, latest change, slowest first"),
    ("r", "reverse the order"),
    ("q  Ctrl-C", "end"),
  ]
  private static let words = [
    ("alive", "It is responding"), ("suspect", "It missed a probe, and has seconds to refute"),
    ("failed", "It is not responding"), ("left", "It left gracefully, or was forgotten"),
    ("local health", "0 is best; up to 8 while this agent itself is slow"),
    ("*", "this agent"),
  ]

  static func lines(width: Int) -> [TopLine] {
    section("KEYS", keys, width: width) + [TopLine()] + section("WORDS", words, width: width)
  }

  private static func section(_ title: String, _ rows: [(String, String)], width: Int) -> [TopLine] {
    let column = 17
    return [TopLine(title, .title)]
      + rows.flatMap { name, text in
        Paragraphs.lines(of: text.split(separator: " "), width: max(12, width - column)).enumerated().map {
          TopLine([.init(text: $0 == 0 ? name : ""), .init(text: $1, column: column)])
        }
      }
  }
}
