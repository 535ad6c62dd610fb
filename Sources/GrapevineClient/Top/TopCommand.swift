// `grapevine top`: its options, and the loop that draws.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Shows a cluster in a terminal, as an agent on this machine sees it.
package enum TopCommand {
  package static let table = CommandLineTable(
    name: "top",
    summary: "Shows a live view of the cluster in the terminal: members, traffic, messages and events.",
    options: [
      .agent,
      Option(
        name: "--interval", placeholder: "TIME", value: .time(0.2...3_600, default: 1),
        help: "Refresh interval"),
    ],
    notes: """
      Failed and suspected members are listed first. Select a member with the arrow keys, and press Enter
      for its details. Press ? for the keys that filter and sort, and q or Ctrl-C to quit. If the agent
      exits, top waits for it to restart.

      If standard output is not a terminal, or TERM is dumb, top prints all members once. NO_COLOR
      disables colours.
      """,
    exitCodes: [
      (ExitCode.success, "q or Ctrl-C was pressed, or the list was printed"),
      (ExitCode.failure, "at startup, no agent or several agents are running, or the agent did not respond"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine top
      grapevine top --agent 7946
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let interval = Duration.seconds(arguments.seconds("--interval")).asNanoseconds
    do throws(ControlFailure) {
      let agent = arguments.text("--agent")
      let source = TopSource(path: try AgentSearch().path(of: agent), interval: interval)
      let look = try source.begin()
      guard TopTerminal.isThere else {
        return Standard.output(TopScreen.plain(source.complete() ?? look).joined(separator: "\n") + "\n")
      }
      show(source, agent: agent)
      return ExitCode.success
    } catch {
      Standard.error("grapevine top: \(error)\n")
      return ExitCode.failure
    }
  }

  /// Milliseconds between checks of the window size. Chosen here.
  private static let tick: Int32 = 100

  /// Least time between redraws, unless a key is pressed. Chosen here.
  private static let pause: Nanoseconds = 100_000_000

  /// Redraws the screen until the user quits.
  private static func show(_ source: TopSource, agent: String) {
    // Ctrl-Z would leave the terminal as it is now.
    Signals.block([SIGTSTP])
    let terminal = TopTerminal()
    defer { terminal.restore() }
    var (screen, size, drawn, drawnAt) = (TopScreen(), (columns: 0, rows: 0), -1, Instant())
    screen.agent = agent
    while let look = source.look {
      if size != TopTerminal.size {
        (size, drawn, drawnAt) = (TopTerminal.size, -1, Instant())
        terminal.forget()
      }
      if drawn != source.changes, MonotonicClock.now().since(drawnAt) >= pause {
        let lines = screen.lines(
          look, source.news, silence: source.silence, width: size.columns, height: size.rows)
        terminal.draw(lines, width: size.columns)
        (drawn, drawnAt) = (source.changes, MonotonicClock.now())
      }
      guard let keys = terminal.keys(within: tick, or: source.descriptors) else { return }
      for key in keys where !screen.press(key, source.look?.members ?? []) { return }
      if !keys.isEmpty { (drawn, drawnAt) = (-1, Instant()) }
      if screen.page == .details, keys.contains(.enter) { source.requestFailures() }
      source.turn()
    }
  }
}
