// `grapevine top` in a terminal, with agents that run.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("top: in a terminal", .timeLimit(.minutes(5)))
struct TopTerminalTests {
  @Test func `people see trouble first in straight columns, and reach everything with keys`() throws {
    let directory = try TemporaryDirectory()
    let control = directory.file("a.sock")
    let first = try WatchedAgent(["--name", "node-1"], control: control)
    let address = try first.address()
    let names = ["node-10", "node-2", "数据库服务器一", "👩‍💻 ❤️"]
    let others = try names.map { try WatchedAgent(["--name", $0, "--tag", "role=test"], join: address) }
    #expect(
      first.wait { events in events.count { $0["change"]?.text == "joined" } == names.count })
    let terminal = try TestTerminal(["top", "--agent", control, "--interval", "0.2"])
    terminal.screen(with: "5 alive")
    others[0].signal(SIGKILL)

    // The failed member goes to the top, in bold and red, and stays in its column beside wide names.
    // The counts and the list come from two requests, so either may show the failure first.
    terminal.screen(with: "4 alive, 1 failed")
    let screen = terminal.screen { !$0.places(of: "failed  ").isEmpty }
    let failed = try #require(screen.places(of: "failed  ").first)
    #expect(failed.line == 5 && failed.style == [1, 31] && screen.lines[5].hasPrefix("  node-10 "))
    let columns = Set((screen.places(of: "alive  ") + [failed]).map(\.column))
    let addresses = screen.places(of: "127.0.0.1:").filter { (5...9).contains($0.line) }
    #expect(columns.count == 1 && addresses.count == 5, "\(screen.lines)")
    #expect(Set(addresses.map(\.column)).count == 1, "\(screen.lines)")

    terminal.type("\r")
    terminal.screen(with: "grapevine forget node-10 --agent ")
    terminal.screen(with: "got no response from it at ")
    terminal.type("\u{1b}")
    terminal.screen(with: "Enter details")
    terminal.type("s")
    let named = terminal.screen(with: "by name")
    #expect(named.lines[5...7].map { $0.dropFirst(2).prefix(7) } == ["node-1 ", "node-2 ", "node-10"])
    terminal.type("/role=test 数\r")
    let filtered = terminal.screen(with: "1 of 5  Esc shows all")
    #expect(filtered.lines[5].contains("数据库服务器一") && !filtered.lines[6].contains("alive"))
    terminal.type("?")
    terminal.screen(with: "KEYS")
    terminal.type("q")
    #expect(terminal.process.terminationStatus == 0)
    #expect(!terminal.screen { !$0.isOther }.isOther)
  }

  @Test func `it goes on when its agent starts again, and keys work meanwhile`() throws {
    let directory = try TemporaryDirectory()
    let control = directory.file("a.sock")
    let first = try WatchedAgent(["--name", "before"], control: control)
    _ = try first.address()
    let terminal = try TestTerminal(["top", "--agent", control, "--interval", "0.2"], columns: 60, rows: 12)
    terminal.screen(with: "before at 127.0.0.1:")
    first.signal(SIGKILL)
    terminal.screen(with: "Waiting for it to restart")
    terminal.type("?")
    terminal.screen(with: "KEYS")
    terminal.type("?")
    let second = try WatchedAgent(["--name", "after"], control: control)
    _ = try second.address()
    terminal.screen(with: "after at 127.0.0.1:")
    terminal.process.interrupt()
    #expect(terminal.process.terminationStatus == 0)
  }

  @Test func `a dumb terminal gets plain lines`() throws {
    let directory = try TemporaryDirectory()
    let agent = try WatchedAgent(["--name", "数据"], control: directory.file("a.sock"))
    try #require(agent.connects())
    let terminal = try TestTerminal(["top", "--agent", directory.file("a.sock")], term: "dumb")
    #expect(terminal.process.terminationStatus == 0)
    terminal.screen(with: "* 数据")
    #expect(!terminal.written.contains(0x1b))
  }
}
