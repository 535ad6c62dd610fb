// The tables of the commands that there are.

import GrapevineConsole
import Testing

@testable import GrapevineCommand
@testable import GrapevineSimulatorCommand

@Suite("Command line: the commands' own tables")
struct CommandTableTests {
  @Test(
    "the real tables have no option twice and accept their own defaults",
    arguments: Command.all.flatMap(\.tables) + [
      GrapevineSimulatorCommand.SimulateCommand.table, PapersCommand.table, RegionsCommand.table,
    ])
  func tables(table: CommandLineTable) {
    #expect(Set(table.options.map(\.name)).count == table.options.count)
    for option in table.options where option.defaultText == nil {
      guard let value = option.shownDefault else { continue }
      #expect(option.accepts(value), "\(option.name) \(value)")
    }
  }

  @Test("a misspelt command brings the one that was meant, another one all that there are")
  func misspelt() throws {
    func message(_ name: String) -> String? {
      do throws(UsageError) {
        _ = try Command.named(name)
        return nil
      } catch {
        return error.message
      }
    }
    #expect(message("members") == nil)
    #expect(message("member") == "unknown command \"member\"; did you mean members?")
    #expect(message("tupels") == "unknown command \"tupels\"; did you mean tuples?")
    #expect(message("frobnicate")?.contains("the commands are agent, members") == true)
  }

  @Test(
    "codes that commands end with are those of the general help", arguments: Command.all.flatMap(\.tables))
  func exitCodes(table: CommandLineTable) {
    let known = Set(HelpCommand.exitCodes.map(\.code))
    #expect(Set(table.exitCodes.map(\.code)).isSubset(of: known), "\(table.name)")
  }
}
