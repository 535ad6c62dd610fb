// The program `grapevine-zgossip`, and the thread that waits for signals.

import GrapevineConsole
import GrapevinePlatform
import GrapevineTransport
import ZGossipNode

/// Where the program starts. The main thread waits for signals; everything else has threads of its own.
@main
enum Main {
  static func main() {
    Signals.ignoreThoseOfWriting()
    Standard.takeClosedPlaces()
    do throws(UsageError) {
      exit(Standard.exitCode(try run(RawText.arguments)))
    } catch {
      Standard.error(error.text)
      exit(ExitCode.usage)
    }
  }

  private static func run(_ list: [String]) throws(UsageError) -> Int32 {
    if list.first == "--version" { return Standard.output("grapevine-zgossip \(Release.version)\n") }
    guard let arguments = try ZGossipOptions.table.parse(list) else {
      return Standard.output(ZGossipOptions.table.help)
    }
    let options = try ZGossipOptions(arguments)
    if let file = options.newKeys { return makeKeys(file) }
    Standard.allowClosedOutput()
    OpenFiles.raiseLimit()
    Signals.block()
    let session: Session
    do {
      session = try Session(options)
    } catch {
      Standard.error("grapevine zgossip: \(error)\n")
      return ExitCode.failure
    }
    session.start()
    _ = Signals.wait()
    session.closeNow()
    session.endSoon(ExitCode.success)
    // After the time for others, only an unread output holds it up.
    return Signals.waitForSecond(limit: options.linger + .seconds(2)) == nil
      ? ExitCode.success : ExitCode.interrupted
  }

  private static func makeKeys(_ file: String) -> Int32 {
    do {
      return Standard.output("\(try CurveCertificate.make(file: file))\n")
    } catch {
      Standard.error("grapevine zgossip: --curve-new: \(error)\n")
      return ExitCode.failure
    }
  }
}
