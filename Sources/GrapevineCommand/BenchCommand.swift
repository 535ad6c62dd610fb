// `grapevine bench`: the benchmarks are a program of their own, beside this one.

import GrapevineConsole

/// Executes `grapevine-bench`, which was built into the same directory.
enum BenchCommand {
  /// Returns only when the benchmarks cannot be started.
  static func main(_ arguments: [String]) -> Int32 {
    SiblingProgram(
      command: "bench", name: "grapevine-bench",
      remedy: "on Linux, run 'make bench' or 'make install PARTS=grapevine-bench'; other systems have none"
    ).run(arguments)
  }
}
