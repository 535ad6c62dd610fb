// `grapevine simulate --regions`: what crosses between the regions of a cluster.

import GrapevineConsole
import GrapevinePlatform
import GrapevineSimulator

/// Runs clusters that span the world and prints a table of them.
enum RegionsCommand {
  /// The option that chooses this command among the simulations.
  static let flag = "--regions"

  static let table = CommandLineTable(
    name: "simulate --regions",
    summary: """
      Runs clusters with members in six regions of the world, without trouble, with one region isolated for a minute, and
      with half of all members killed. Prints the copies of a message that cross between regions, and its latency to all members.
      """,
    options: [
      Option(
        name: "--members", placeholder: "N", value: .integer(2...10_000, default: 100),
        help: "Members in each region"),
      Option(
        name: "--bytes", placeholder: "N", value: .integer(8...1 << 20, default: 0),
        help: "Only messages of this size", defaultText: "64 and 1200"),
      Option(name: "--seed", placeholder: "N", value: .integer(0...Int.max, default: 1), help: "The seed"),
      Option(
        name: "--jobs", placeholder: "N", value: .integer(1...256, default: SeedRange.cores),
        help: "The number of parallel runs", defaultText: "the number of cores, \(SeedRange.cores) here"),
      Option(name: flag, value: .flag, help: "Selects this simulation"),
    ],
    notes: """
      One member sends a message a second, 80 in all, from the 40th second on; where members measure who is near, from
      the 310th. The first ten shape the tree and are not counted. The bytes are those of all datagrams that cross,
      upkeep among them. Half of the round trips that members estimate are wrong by the RTT error at most.
      Scenarios/regions.csv has the delays.
      """,
    exitCodes: [
      (ExitCode.success, "every message arrived once everywhere"),
      (ExitCode.failure, "the simulation could not be set up"),
      (ExitCode.broken, "a message was lost, damaged or delivered twice"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: "grapevine simulate --regions --members 20")

  static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let jobs = arguments.integer("--jobs")
    let bytes = arguments.integer("--bytes")
    let labs = Self.labs(
      members: arguments.integer("--members"), sizes: bytes == 0 ? [64, 1_200] : [bytes],
      seed: UInt64(arguments.integer("--seed")))
    Task { exit(Standard.exitCode(await run(labs, jobs: jobs))) }
    while true { pause() }
  }

  /// Every row of the table.
  static func labs(members: Int, sizes: [Int], seed: UInt64) -> [RegionLab] {
    sizes.flatMap { bytes in
      RegionLab.Trouble.allCases.flatMap { trouble in
        RegionLab.Nearness.allCases.map { nearness in
          var lab = RegionLab(seed: seed)
          (lab.members, lab.bytes, lab.trouble, lab.nearness) = (members, bytes, trouble, nearness)
          return lab
        }
      }
    }
  }

  /// Runs some at a time, and prints each row once those above it are there.
  private static func run(_ labs: [RegionLab], jobs: Int) async -> Int32 {
    Standard.output(RegionRow.header)
    var rows = [RegionRow?](repeating: nil, count: labs.count)
    var (begun, printed) = (0, 0)
    do {
      try await withThrowingTaskGroup(of: (Int, RegionRow).self) { group in
        while printed < labs.count, !Standard.isOutputLost {
          while begun < min(labs.count, printed + jobs) {
            group.addTask { [index = begun] in (index, RegionRow(labs[index], try labs[index].run())) }
            begun += 1
          }
          guard let (index, row) = try await group.next() else { return }
          rows[index] = row
          while printed < labs.count, let next = rows[printed] {
            Standard.output(next.text)
            printed += 1
          }
        }
      }
    } catch {
      Standard.error("grapevine simulate: \(error)\n")
      return ExitCode.failure
    }
    return rows.allSatisfy { $0?.outcome.holds ?? false } ? ExitCode.success : ExitCode.broken
  }
}

/// A row of the table.
struct RegionRow: Sendable {
  let lab: RegionLab
  let outcome: RegionLab.Outcome

  init(_ lab: RegionLab, _ outcome: RegionLab.Outcome) { (self.lab, self.outcome) = (lab, outcome) }

  private static let widths = [7, 33, 13, 10, 11, 10, 10, 11]

  static var header: String {
    line([
      "bytes", "trouble", "who is near", "copies", "kB across", "median", "99 %", "RTT error", "delivered",
    ])
  }

  var text: String {
    func seconds(_ time: Double) -> String { "\(Fixed.text(time, decimals: 2)) s" }
    return Self.line([
      "\(lab.bytes)", lab.trouble.rawValue, lab.nearness.rawValue,
      Fixed.text(outcome.copies, decimals: 1),
      Fixed.text(outcome.bytes / 1_000, decimals: 1), seconds(outcome.median), seconds(outcome.p99),
      "\(Fixed.text(outcome.estimateError * 100, decimals: 1)) %",
      outcome.holds ? "all, once" : "\(outcome.delivered) of \(outcome.expected), \(outcome.wrong) wrong",
    ])
  }

  private static func line(_ cells: [String]) -> String {
    zip(cells, widths + [0]).map { padded($0, $1) }.joined() + "\n"
  }
}
