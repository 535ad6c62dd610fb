// `grapevine simulate`: a cluster in virtual time, seed after seed.

import GrapevineConsole
import GrapevineSimulator

/// Runs the reliability scenario for a range of seeds.
enum SimulateCommand {
  static let table = CommandLineTable(
    name: "simulate",
    summary: """
      Runs a cluster in virtual time on a network that loses, duplicates, corrupts and reorders datagrams,
      partitions and heals, while nodes crash and restart; then checks that everything arrived exactly once.
      A scenario file describes other networks, faults and expectations.
      """,
    options: clusterOptions + SeedRange.options(runs: 1, most: 1_000_000) + otherOptions,
    operands: [
      Operand(name: "SCENARIO", help: "A file that describes the events and the expected results; see below")
    ],
    notes: """
      The same seed gives the same run on every machine, to the byte: its trace, a hash over everything that
      happened, is printed for a single run. A seed that fails is printed with the command that repeats it.

      Without a number, --messages puts messages of every length and rate to the test instead;
      'grapevine simulate --messages --help' explains it.

      With a scenario, only \(scenarioOptions.joined(separator: ", ")) are allowed besides. A scenario is text in
      UTF-8 or UTF-16 with one of these on each line, and # before comments; Docs/simulator.md explains them:

      """ + Scenario.grammar.map { "  \($0.usage)" }.joined(separator: "\n"),
    exitCodes: [
      (ExitCode.success, "every run kept every promise, or was as expected"),
      (ExitCode.failure, "the scenario cannot be read or understood, or the simulation not be set up"),
      (ExitCode.broken, "at least one run broke a promise, or was not as expected"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine simulate --nodes 200 --loss 0.3 --runs 100
      grapevine simulate Scenarios/wan.txt --seed 7
      """)

  private static let clusterOptions: [Option] = [
    Option(
      name: "--nodes", placeholder: "N", value: .integer(2...100_000, default: 200),
      help: "Nodes in the cluster"),
    Option(
      name: "--messages", placeholder: "N", value: .integer(1...100_000, default: 100),
      help:
        "The number of reliable messages to broadcast during the faults, plus a tenth as many "
        + "best-effort messages"),
    Option(
      name: "--senders", placeholder: "N", value: .integer(1...100_000, default: 5),
      help: "Nodes that broadcast, in bursts"),
    Option(
      name: "--fanout", placeholder: "N", value: .integer(1...56, default: 8),
      help:
        "Push to this many neighbours by rumour mongering. With few, repair must reach the remaining nodes",
      defaultText: "along Plumtree's tree"),
    Option(
      name: "--loss", placeholder: "P", value: .real(0...0.95, default: 0.3),
      help: "The probability that a datagram is lost, 0 to 0.95"),
    Option(
      name: "--crashes", placeholder: "SHARE", value: .real(0...0.9, default: 0.05),
      help: "Crashes as a share of the nodes, 0 to 0.9; half of them restart"),
    Option(
      name: "--partitions", placeholder: "N", value: .integer(0...10, default: 2),
      help: "The number of network partitions, each of which heals, 0 to 10"),
  ]

  private static let otherOptions: [Option] = [
    Option(name: "--json", value: .flag, help: "Print one JSON object for each run and one as a summary"),
    Option(
      name: PapersCommand.flag, value: .flag,
      help: "Reproduce the papers' tables instead; 'grapevine simulate --papers --help' explains it"),
    Option(
      name: TupleCampaign.flag, value: .flag,
      help: "Test the key-value map instead; 'grapevine simulate --tuples --help' explains it"),
    Option(
      name: OrderCampaign.flag, value: .flag,
      help: "Test topics and ordering instead; 'grapevine simulate --order --help' explains it"),
    Option(
      name: LifeCampaign.flag, value: .flag,
      help: "Simulate days or months of operation instead; 'grapevine simulate --life --help' explains it"),
    Option(
      name: RegionsCommand.flag, value: .flag,
      help: "Measure cross-region traffic instead; 'grapevine simulate --regions --help' explains it"),
  ]

  /// The options that a scenario leaves to the command line.
  static let scenarioOptions = ["--seed", "--runs", "--jobs", "--json"]

  static func main(_ list: [String]) throws(UsageError) -> Int32 {
    if list.contains(PapersCommand.flag) { return try PapersCommand.main(list) }
    if list.contains(TupleCampaign.flag) { return try TupleCommand.main(list) }
    if list.contains(OrderCampaign.flag) { return try OrderCommand.main(list) }
    if list.contains(LifeCampaign.flag) { return try LifeCommand.main(list) }
    if MessageCommand.isChosen(by: list) { return try MessageCommand.main(list) }
    if list.contains(RegionsCommand.flag) { return try RegionsCommand.main(list) }
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let seeds = try SeedRange(arguments, table)
    let isJSON = arguments.has("--json")
    if let file = arguments.operand {
      if let option = table.options.first(where: {
        arguments.has($0.name) && !scenarioOptions.contains($0.name)
      }) {
        throw table.failure(
          "\(option.name) cannot be used with a scenario; only \(scenarioOptions.joined(separator: ", ")) can"
        )
      }
      guard let scenario = read(file) else { return ExitCode.failure }
      Batch.run(ScenarioWork(scenario, isJSON: isJSON), seeds)
    }
    Batch.run(ReliabilityWork(reliabilityScenario(arguments), isJSON: isJSON), seeds)
  }

  private static func reliabilityScenario(_ arguments: Arguments) -> ReliabilityScenario {
    var scenario = ReliabilityScenario()
    scenario.nodes = arguments.integer("--nodes")
    scenario.messages = arguments.integer("--messages")
    scenario.senders = arguments.integer("--senders")
    if arguments.has("--fanout") { scenario.fanout = arguments.integer("--fanout") }
    scenario.loss = arguments.real("--loss")
    scenario.crashes = arguments.real("--crashes")
    scenario.partitions = arguments.integer("--partitions")
    return scenario
  }

  /// Reads a scenario and the files beside it that it names; after an error, prints it and returns nil.
  private static func read(_ file: String) -> Scenario? {
    do throws(FileFailure) {
      let bytes = try readText(file, limit: Scenario.bytesLimit)
      do throws(ScenarioError) {
        return try Scenario(parsing: bytes, file: file) { name in
          Result { () throws(FileFailure) in
            try readText(path(of: name, besides: file), limit: Scenario.bytesLimit)
          }.mapError { FileProblem(reason: $0.reason) }
        }
      } catch {
        Standard.error("\(error)\n")
      }
    } catch {
      Standard.error(
        "grapevine simulate: found \(quoted(file)), \(error.reason); allowed is a file that can be read\n")
    }
    return nil
  }
}
