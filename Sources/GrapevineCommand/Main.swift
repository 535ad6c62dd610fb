// The command `grapevine`: which of its commands is meant.

import GrapevineConsole
import GrapevinePlatform

/// Where the program starts.
///
/// `main` is synchronous: the main thread waits for signals or reads pipes, and an idle agent starts no pool
/// of threads.
@main
enum Main {
  static func main() {
    Standard.takeClosedPlaces()
    exit(Standard.exitCode(run(RawText.arguments)))
  }

  /// Runs the command that `arguments` name and returns its exit code.
  private static func run(_ arguments: [String]) -> Int32 {
    // `hold` passes the signals on to its command as it has found them.
    if !arguments.starts(with: ["tuples", "hold"]) { Signals.ignoreThoseOfWriting() }
    guard let name = arguments.first else {
      #if os(Linux)
        // Swift's CommandLine reads the arguments there.
        guard access("/proc/self/cmdline", R_OK) == 0 else {
          Standard.error(
            "grapevine: cannot read the command line because /proc is not mounted: mount it, as containers do\n"
          )
          return ExitCode.failure
        }
      #endif
      Standard.error(HelpCommand.overview(width: Terminal.width))
      return ExitCode.usage
    }
    let rest = Array(arguments.dropFirst())
    do throws(UsageError) {
      switch name {
      case "--help", "-h": return Standard.output(HelpCommand.overview(width: Terminal.width))
      case "--version": return Standard.output("grapevine \(Release.version)\n")
      default: return try Command.named(name).run(rest)
      }
    } catch {
      Standard.fault(error.text)
      return ExitCode.usage
    }
  }
}
