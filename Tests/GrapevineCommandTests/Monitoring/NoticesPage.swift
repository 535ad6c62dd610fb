// Docs/notices.md, generated from the declarations of the kinds of notices.

import Foundation
import TestSupport

/// All kinds of notices, in the sections of their page.
struct NoticesPage {
  struct Kind {
    let name: String
    let section: String
    /// The paragraphs of its comment: when it occurs, and what to do.
    let paragraphs: [String]
    /// Its messages, with an ellipsis for each value.
    let messages: [String]
  }

  private(set) var kinds: [Kind] = []
  /// How often the sources create a kind, in whatever form.
  private(set) var createdCount: Int = 0

  /// The sections in the order of the page, each with parts of the paths of its sources.
  private static let sections: [(title: String, paths: [String])] = [
    ("Joining a cluster", ["/Contacts/", "+Strangers", "+Return", "+SilentContacts"]),
    ("Membership and network", ["/Membership/", "/Overlay/", "/PauseWatch"]),
    ("Messages", ["/Broadcasts/", "/Messages/", "/Direct/"]),
    ("Tuples and clocks", ["/Tuples/"]),
    ("Disk and limits", ["/Storage/", "/Notices/", "/Effects/"]),
    ("Actors, entities and jobs", ["/Owners/", "GrapevineActors/"]),
    ("Other", ["/"]),
  ]

  init() throws {
    let paths: [String] = try FileManager.default.subpathsOfDirectory(
      atPath: Repository.root.appending(path: "Sources").path)
    for path in paths where path.hasSuffix(".swift") {
      let lines: [String] = try CommentedDeclaration.lines(of: "Sources/" + path)
      let count: Int = lines.count { $0.contains("Notice.Kind(") }
      guard count > 0 else { continue }
      createdCount += count
      let section: String = Self.sections.first { $0.paths.contains { path.contains($0) } }?.title ?? "Other"
      let prefixes: [String] = ["public static let ", "package static let "]
      for declaration in CommentedDeclaration.all(in: lines, prefixes: prefixes) {
        guard let match = declaration.line.firstMatch(of: #/Notice\.Kind\("(\w+)"\)/#) else { continue }
        kinds.append(
          Kind(
            name: String(match.output.1), section: section, paragraphs: declaration.paragraphs,
            messages: Self.messages(in: declaration.body)))
      }
    }
    kinds.sort { $0.name < $1.name }
  }

  /// Returns the string literals of a closure, with an ellipsis for each interpolation.
  private static func messages(in body: [String]) -> [String] {
    let lines: [String] = body.map { String($0.drop { $0 == " " }) }
    let code: String = lines.joined(separator: "\n").replacing("\\\n", with: "")
    var plain: String = ""
    var depth: Int = 0
    for character in code.replacing("\\(", with: "…(") {
      if depth > 0 || (character == "(" && plain.last == "…") {
        depth += character == "(" ? 1 : character == ")" ? -1 : 0
      } else {
        plain.append(character)
      }
    }
    // The other lines are the braces of a condition, or the delimiters of a long literal.
    return plain.split(separator: "\n").filter { !$0.hasSuffix("{") && $0 != "}" && $0 != "\"\"\"" }
      .map { $0.filter { $0 != "\"" } }
  }

  /// The content of Docs/notices.md.
  var text: String {
    var blocks: [String] = [Self.introduction]
    for (title, _) in Self.sections where kinds.contains(where: { $0.section == title }) {
      blocks.append("## " + title)
      for kind in kinds where kind.section == title {
        blocks.append("### `\(kind.name)`")
        blocks += kind.messages.map { "> " + $0 }
        blocks += kind.paragraphs.enumerated().map { ($0.offset == 1 ? "**What to do:** " : "") + $0.element }
      }
    }
    return blocks.joined(separator: "\n\n") + "\n"
  }

  private static let introduction: String = """
    # Notices

    A notice is a warning about a problem that you can fix, such as a wrong clock or a blocked port. This page lists every kind
    of notice with its message, its cause and the remedy. To look up a line from a log, search this page for a few
    of its words. [Troubleshooting](troubleshooting.md) starts from symptoms instead.

    An agent writes notices to its log. With `--json`, each notice is an event with the fields `kind` and `text`. In Swift, read
    `GossipNode.notices`, where each `Notice` has a `kind` and a `description`. In scripts and programs, match the kind, because
    the wording of a message can change between releases.

    Two further kinds come from the agent and not from its node: `commandsSkipped` and `linesDropped`. [Agent](agent.md) explains both.

    Below, `member`, `name`, `amount` and `count` are properties of `Notice`. In JSON, `amount` is called `seconds`, and `count`
    appears only in the text.

    This page is generated from comments in the source code. Run `make reference` to regenerate it.
    """
}
