// `grapevine forget`: removes members that do not return from the lists of all members.

import GrapevineConsole

/// Removes members that have failed or left from all lists.
package enum ForgetCommand {
  package static let table = CommandLineTable(
    name: "forget",
    summary: "Removes members that have failed or left from the lists of all members.",
    options: [
      Option(name: "--failed", value: .flag, help: "Forget all members that have failed"),
      .agent, .agentJSON,
    ],
    operands: [Operand(name: "MEMBER", help: "Its name, address or id", isRepeated: true)],
    notes: """
      For machines that were retired. Others are remembered for three days and asked now and then whether they are
      back. A forgotten member that lives after all is listed again as soon as it is heard, and drops the tuples that
      were removed meanwhile. Older agents do not know this
      command; standard error names the members that do not answer.
      """,
    exitCodes: [
      (ExitCode.success, "the members are forgotten"),
      (ExitCode.failure, "one of them lives, or no agent answers; no member was forgotten"),
      (ExitCode.nothing, "there is no such member, or with --failed none that has failed"),
      (ExitCode.usage, "the command line cannot be understood"),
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
    guard arguments.operands.isEmpty else { throw table.failure("found MEMBER and --failed; one is allowed") }
    var (failed, code): ([String], Int32) = ([], ExitCode.success)
    code = call.run(("members", []), patience: patience, isSilent: true) { line, _ in
      if line["status"]?.text == "failed", let id = line["id"]?.text { failed.append(id) }
      return (nil, ExitCode.success)
    }
    guard code == ExitCode.success else { return code }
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

  /// Names the members that may not have heard it. Agents of commit 1868684 never do.
  private static func warn(of silent: JSONValue?) {
    guard case .array(let names)? = silent, !names.isEmpty else { return }
    let list = names.compactMap(\.text).map(Terminal.printable).joined(separator: ", ")
    Standard.error(
      "grapevine forget: these members do not answer, and may list it until three days are over: \(list)\n")
  }
}
