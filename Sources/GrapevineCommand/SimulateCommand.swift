// `grapevine simulate`: the simulator is a program of its own, beside this one, so that agents load none of it.

import GrapevineConsole

/// Executes `grapevine-simulate`, which was built into the same directory.
enum SimulateCommand {
  /// Returns only when the simulator cannot be started.
  static func main(_ arguments: [String]) -> Int32 {
    SiblingProgram(
      command: "simulate", name: "grapevine-simulate",
      remedy:
        "build it with 'swift build -c release --product grapevine-simulate', or install it with 'make install' or as the package grapevine-simulate"
    ).run(arguments)
  }
}
