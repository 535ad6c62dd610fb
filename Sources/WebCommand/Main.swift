// The program `grapevine-web`.

import GrapevineConsole
import GrapevinePlatform

/// Where the program starts.
@main
enum Main {
  static func main() {
    Standard.takeClosedPlaces()
    // For example when a browser has disconnected.
    Signals.ignoreThoseOfWriting()
    // A program inherits the signals that its starter had blocked (execve(2)).
    var none = Signals.set([])
    pthread_sigmask(SIG_SETMASK, &none, nil)
    do throws(UsageError) {
      exit(Standard.exitCode(try ServeCommand.main(RawText.arguments)))
    } catch {
      Standard.error(error.text)
      exit(ExitCode.usage)
    }
  }
}
