// `grapevine keys`: its options, and its work on a file or through an agent.

import GrapevineControl
import GrapevineConsole
import GrapevinePlatform
import GrapevineSecurity
import GrapevineTransport

/// Shows and changes the keys of a running agent or of a file.
package enum KeysCommand {
  package static let table = CommandLineTable(
    name: "keys",
    summary: """
      Lists and changes the encryption keys of a running agent, or the keys in a file. Only the names of
      keys are shown.
      """,
    options: [
      .agent,
      Option(
        name: "--all", value: .flag,
        help:
          "Apply the change to all members through this agent, and list the members that are missing a key"),
      Option(
        name: "--force", value: .flag,
        help:
          "With --all, use or retire a key even if some members are missing it, still encrypt with it, "
          + "or do not respond"
      ),
      Option(
        name: "--file", placeholder: "FILE", value: .text(default: ""),
        help: "Edit this key file directly, for an agent that is not running", defaultText: "none"
      ),
      Option(name: "--json", value: .flag, help: "Print one JSON object per line"),
    ],
    operands: [
      Operand(
        name: "VERB", help: "list, install FILE, use KEY, retire KEY, keep KEY, or policy STEP",
        isRequired: true),
      Operand(name: "WHAT", help: "The key file, the key's name, or the policy step"),
    ],
    notes: """
      list      List the names of the keys. An asterisk marks the key that encrypts.
      install   Add the keys from a file that 'grapevine keygen' created. The agent can then decrypt
                with them.
      use       Encrypt with this key from now on. Run it once every member has installed the key.
      retire    Remove this key permanently. Run it once every member encrypts with another key, and
                traffic encrypted with this key has arrived.
      keep      Encrypt with this key, and retire all other keys. To exclude a member, run it on each
                of the remaining members.
      policy    Show or set what a running agent sends and accepts: require-plain, send-plain (accepts
                both), send-sealed (accepts both) or require-sealed. "Sealed" means encrypted. Members
                at adjacent steps can communicate. With --data, the step survives a restart unless
                --plaintext has changed.

      A running agent saves every change to its --keys file before applying it. To rotate a key without
      losing messages, run install, use and retire, and finish each step on all members before you start
      the next. With --all, each step is one command. The new key is then sent encrypted with the current
      key, so if the current key may be compromised, copy the file to each member instead.

      A member that was offline rejoins by itself as long as it has the key that the other members encrypt
      with, and they can still decrypt its traffic. Otherwise, add the new key to its file with 'grapevine
      keys install NEW --file FILE', then run use and retire on that file.
      """,
    exitCodes: [
      (ExitCode.success, "done"),
      (
        ExitCode.failure,
        "no agent responds, the agent has no keys, or the change is not possible with these keys or "
          + "their file"
      ),
      (ExitCode.broken, "with --all: some members do not have the expected keys"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine keygen new-key
      grapevine keys install new-key --all
      grapevine keys use 1fa7bbf0 --all
      grapevine keys retire ff78c930 --all
      grapevine keys install new-key --agent 7946
      grapevine keys list --file /var/lib/grapevine/keys
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    guard !arguments.has("--agent") || !arguments.has("--file") else {
      throw table.failure("--agent and --file cannot be combined: change either a running agent or a file")
    }
    let change = try KeysChange(arguments.operands)
    guard !arguments.has("--force") || arguments.has("--all") else {
      throw table.failure("--force requires --all")
    }
    guard case .install(let file) = change, !arguments.has("--file") else {
      return try run(change, arguments)
    }
    TemporaryFiles.run("keys") {
      try run(.install(file: copy(file, for: arguments.text("--agent"), $0)), arguments)
    }
  }

  /// Checks the caller's file of keys, and returns a copy that an agent can read.
  private static func copy(_ file: String, for agent: String, _ files: TemporaryFiles) throws -> String {
    let agent = try AgentFolders(of: agent)
    let source = OpenFile(descriptor: SecretPlace.open(file), name: file)
    // Its errors have the remedies.
    if source.descriptor < 0 { _ = try KeyFile.read(file) }
    defer { close(source.descriptor) }
    if let fault = SecretPlace.fault(of: source.descriptor, at: file, for: agent.owner) {
      throw ControlFailure(fault)
    }
    let path: String = files.name(in: agent.beside, isInput: true)
    try files.create(path, for: agent.owner) { copy in
      // Chosen here: more than any file of keys has.
      guard Standard.write(try readAll(source.descriptor, limit: 1 << 20), to: copy.descriptor) else {
        throw ControlFailure("\(path) cannot be written", error: errno)
      }
      do { _ = try KeyFile.read(path) } catch {
        throw ControlFailure("\(error)".replacing(path, with: file))
      }
    }
    return path
  }

  private static func run(_ change: KeysChange, _ arguments: Arguments) throws(UsageError) -> Int32 {
    if arguments.has("--all") { return try changeAll(change, arguments) }
    do {
      let state =
        arguments.has("--file")
        ? try change.apply(toFile: arguments.text("--file"))
        : try ask(arguments.text("--agent"), change)
      return Standard.output(arguments.has("--json") ? state.json : state.text)
    } catch {
      Standard.error("grapevine keys: \(error)\n")
      return ExitCode.failure
    }
  }

  /// The timeout for an agent to write its file, in milliseconds. Chosen here: a slow disk needs far less.
  private static let patience: Int32 = 30_000

  private static func ask(_ agent: String, _ change: KeysChange) throws(ControlFailure) -> KeysState {
    let path = try AgentSearch().path(of: agent)
    let words = ["keys"] + change.words { SharedFiles.absolute($0) }
    let connection = try ControlConnection(path: path, request: ControlLine.line(words))
    guard let line = try connection.next(within: patience) else {
      throw ControlFailure("the agent at \(path) has disconnected")
    }
    let value: JSONValue = try JSONValue(response: line).unlessError()
    guard let state = KeysState(value) else {
      throw ControlFailure("the agent's response is invalid")
    }
    if let warning = value["warning"]?.text {
      Standard.error("grapevine keys: \(Terminal.printable(warning))\n")
    }
    return state
  }

  /// Changes the keys of all members through an agent.
  private static func changeAll(_ change: KeysChange, _ arguments: Arguments) throws(UsageError) -> Int32 {
    guard !arguments.has("--file") else { throw table.failure("--all and --file cannot be combined") }
    if case .policy = change {
      throw table.failure("the policy must be set on each agent separately: remove --all")
    }
    if case .keep = change {
      throw table.failure("keep must be run on each remaining member separately: remove --all")
    }
    let words =
      ["cluster-keys"] + change.words { SharedFiles.absolute($0) }
      + (arguments.has("--force") ? ["force"] : [])
    var members: [JSONValue] = []
    return DirectCall("keys", arguments).run((ControlLine.line(words), []), patience: patience) {
      line, isEnd in
      guard isEnd else {
        members.append(line)
        return (nil, ExitCode.success)
      }
      return MemberKeysText.result(line, members, of: change)
    }
  }
}

extension KeysChange {
  /// Reads a verb and its argument from a command line.
  init(_ words: [String]) throws(UsageError) {
    do throws(ControlFailure) {
      try self.init(request: words)
    } catch {
      throw KeysCommand.table.failure(error.description)
    }
  }
}
