// `grapevine tags`: the tags of a running agent, which all members see.

import GrapevineControl
import GrapevineConsole

/// Shows and changes the tags of a running agent.
package enum TagsCommand {
  package static let table = CommandLineTable(
    name: "tags",
    summary: "Shows and changes the local agent's tags. Changes spread to all members.",
    options: [.agent, .agentJSON],
    operands: [
      Operand(name: "VERB", help: "set, remove, or list, the default"),
      Operand(name: "TAG", help: "KEY=VALUE to set, KEY to remove", isRepeated: true),
    ],
    notes: """
      With --data, the changes survive a restart. If you then add, change or remove the --tag option
      for a key, the option decides that key's value.
      """,
    exitCodes: [
      (ExitCode.success, "success; the agent's tags were printed"),
      (ExitCode.failure, "no agent responds, the tags are too large, or they could not be saved"),
      (ExitCode.nothing, "there is no such tag to remove; nothing changed"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine tags set role=db zone=eu
      grapevine tags remove zone
      """)

  /// Milliseconds for the agent to write its file. Chosen here: a slow disk needs far less.
  private static let patience: Int32 = 30_000

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let request = try request(arguments.operand ?? "list", Array(arguments.operands.dropFirst()))
    return DirectCall("tags", arguments).run((request, []), patience: patience) { line, _ in
      guard case .object(let tags)? = line["tags"] else { return (nil, ExitCode.success) }
      let text = Tags.text(tags.compactMapValues(\.text), separator: "\n")
      if let reason = line["notKept"]?.text {
        Standard.error(
          "grapevine tags: the tags could not be saved, and apply only until the agent exits: \(Terminal.printable(reason))\n"
        )
      }
      return (text.isEmpty ? nil : text + "\n", line["notKept"] == nil ? ExitCode.success : ExitCode.failure)
    }
  }

  private static func request(_ verb: String, _ tags: [String]) throws(UsageError) -> String {
    switch verb {
    case "list" where tags.isEmpty: return "tag-set"
    case "list": throw table.failure("list accepts no arguments")
    case "set", "remove":
      guard !tags.isEmpty else { throw table.failure("TAG is missing") }
      if verb == "set" {
        do throws(ControlFailure) {
          _ = try Tags.parse(tags)
        } catch {
          throw table.failure(error.description)
        }
      }
      return ControlLine.line(["tag-\(verb)"] + tags)
    default:
      let meant = Suggestion.word(for: verb, among: ["list", "set", "remove"])
      let way = meant.map { "did you mean \($0)?" } ?? "expected one of: list, set, remove"
      throw table.failure("unknown verb \(quoted(verb)); \(way)")
    }
  }
}
