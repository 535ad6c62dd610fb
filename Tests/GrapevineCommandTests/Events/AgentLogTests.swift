// The form of a line in an agent's log.

import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("The log of an agent")
struct AgentLogTests {
  @Test("files get the date and the level, the journal the level, and terminals the time of day")
  func forms() {
    let time: UInt64 = 1_797_823_335_909
    let dated = AgentLog(.info, hasTerminal: false, hasJournal: false)
    #expect(dated.line(.info, "connected", at: time) == "2026-12-21T03:22:15.909Z info connected\n")
    #expect(dated.line(.warning, "a\nb", at: time - 902) == "2026-12-21T03:22:15.007Z warning a\\x0ab\n")
    let journal = AgentLog(.info, hasTerminal: false, hasJournal: true)
    #expect(journal.line(.warning, "full", at: time) == "<4>full\n")
    let terminal = AgentLog(.debug, hasTerminal: true)
    #expect(terminal.line(.error, "full", at: time).hasSuffix("  error: full\n"))
  }
}
