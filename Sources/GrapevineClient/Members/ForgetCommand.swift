// `grapevine forget`: removes members that do not return from the lists of all members.

import GrapevineConsole

/// Removes members that have failed or left from all lists.
package enum ForgetCommand {
  package static let table = CommandLineTable(
    name: "forget",
    summary: "Removes failed or departed members from every member's list.",
    options: [
      Option(name: "--failed", value: .flag, help: "Forget all members that have failed"),
      .agent, .agentJSON,
    ],
    operands: [Operand(name: "MEMBER", help: "A member's name, address or id", isRepeated: true)],
    notes: """
      Use this command after you decommission a machine. Otherwise the cluster lists the member for three
      days, and periodically tries to reconnect to it. If a forgotten member is still running, it is
      listed again as soon as it makes contact, and it drops the tuples that were removed in the meantime.
      Members that do not confirm the removal are listed on standard error.
      """,
    exitCodes: [
      (ExitCode.success, "the members were forgotten"),
      (ExitCode.failure, "one of the members is alive, or no agent responds; no member was forgotten"),
      (ExitCode.nothing, "there is no such member, or with --failed, no member has failed"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine forget web-3
      grapevine forget --failed
      """)

  /// Milliseconds for the agent to answer. Chosen here: neighbours may keep it waiting.
  private static let patience: Int32 = 20_000
  /// Members in a request. Chosen here: as many ids as fit into a line, and more.
  private static let idsAtOnce = 50

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let call = DirectCall("forget", arguments)
    guard arguments.has("--failed") else {
      guard !arguments.operands.isEmpty else {
        throw table.failure("MEMBER is missing; name one, or pass --failed")
      }
      return forget(arguments.operands, call)
    }
    guard arguments.operands.isEmpty else { throw table.failure("MEMBER and --failed cannot be combined") }
    var (failed, code): ([String], Int32) = ([], ExitCode.success)
    var suspects: Int = 0
    code = call.run(("members", []), patience: patience, isSilent: true) { line, _ in
      if line["status"]?.text == "failed", let id = line["id"]?.text { failed.append(id) }
      if line["status"]?.text == "suspect" { suspects += 1 }
      return (nil, ExitCode.success)
    }
    guard code == ExitCode.success else { return code }
    if suspects > 0 {
      Standard.error(
        "grapevine forget: suspected members (\(suspects)) cannot be forgotten yet: retry when they have failed, in up to 30 s\n"
      )
    }
    guard !failed.isEmpty else {
      Standard.error("grapevine forget: no member has failed\n")
      return ExitCode.nothing
    }
    while !failed.isEmpty, code == ExitCode.success {
      code = forget(Array(failed.prefix(idsAtOnce)), call)
      failed = Array(failed.dropFirst(idsAtOnce))
    }
    return code
  }

  private static func forget(_ members: [String], _ call: DirectCall) -> Int32 {
    call.run((ControlLine.line(["forget"] + members), []), patience: patience) { line, _ in
      guard case .array(let names)? = line["forgotten"] else { return (nil, ExitCode.success) }
      warn(of: line["silent"])
      let text = names.compactMap(\.text).map { "forgot \(Terminal.printable($0))\n" }.joined()
      return (text, ExitCode.success)
    }
  }

  /// Names the members that may not have heard it.
  private static func warn(of silent: JSONValue?) {
    guard case .array(let names)? = silent, !names.isEmpty else { return }
    let list = names.compactMap(\.text).map(Terminal.printable).joined(separator: ", ")
    Standard.error(
      "grapevine forget: these members did not confirm, and may list it for up to three days: \(list)\n")
  }
}
