// The form of a line in an agent's log.

import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("The log of an agent")
struct AgentLogTests {
  @Test(
    "scripts get the text alone, files the date and the level, the journal the level, and terminals the time of day"
  )
  func forms() {
    let time: UInt64 = 1_797_823_335_909
    let bare = AgentLog(nil, hasTerminal: false)
    #expect(bare.line(.info, "connected", at: time) == "connected\n")
    #expect(bare.line(.warning, "grapevine agent: full", at: time) == "grapevine agent: full\n")
    let dated = AgentLog(.info, hasTerminal: false)
    #expect(dated.line(.info, "connected", at: time) == "2026-12-21T03:22:15.909Z info connected\n")
    #expect(
      dated.line(.warning, "grapevine agent: a\nb", at: time) == "2026-12-21T03:22:15.909Z warning a\\x0ab\n")
    let journal = AgentLog(.info, hasTerminal: false, hasJournal: true)
    #expect(journal.line(.warning, "grapevine agent: full", at: time) == "<4>full\n")
    #expect(
      AgentLog(nil, hasTerminal: false, hasJournal: true).line(.info, "connected", at: time)
        == "<6>connected\n")
    let terminal = AgentLog(.debug, hasTerminal: true)
    #expect(terminal.line(.error, "grapevine agent: full", at: time).hasSuffix("  error: full\n"))
  }
}
