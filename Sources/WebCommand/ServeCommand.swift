// `grapevine web`: its options, and how it begins.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Serves the page and the metrics of a running agent.
enum ServeCommand {
  static let table = CommandLineTable.web

  static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let (isJSON, isDemo) = (arguments.has("--json"), arguments.has("--playground"))
    let file = arguments.has("--http-token") ? arguments.text("--http-token") : nil
    let isMetricsOnly: Bool = arguments.has("--metrics-only")
    guard !isDemo || !isMetricsOnly else {
      throw table.failure("--playground needs the web page: remove --metrics-only")
    }
    let address: PageAddress = try table.pageAddress(in: arguments, isDemo: isDemo)
    do throws(ControlFailure) {
      let given: String? = if let file { try PageToken.read(file) } else { nil }
      // Every user of this machine can connect to a loopback port, so the page always needs a token.
      let generated: String? = given == nil && !isMetricsOnly ? PageToken.generate() : nil
      let place = try listen(at: address, isOfAgent: arguments.has("--exit-at-end"))
      let program = try WebProgram(
        agent: try AgentSearch().path(of: arguments.text("--agent")), place,
        AccessRules(
          token: given ?? generated, names: place.names, port: place.port, isMetricsOnly: isMetricsOnly,
          isTokenGenerated: generated != nil),
        isPlayground: isDemo, readsInput: arguments.has("--exit-at-end"))
      let access: PageLink.Access =
        generated.map { .generated($0) } ?? (isMetricsOnly ? .metricsOnly : .tokenFile)
      tell(place, PageLink(url: place.url, access: access), isJSON)
      return program.run()
    } catch {
      complain(error, isJSON)
      return ExitCode.failure
    }
  }

  /// Timeout for the server of an agent's previous run to release the port. Chosen here: ten times what a
  /// busy machine needed.
  private static let portTimeout: Nanoseconds = 3_000_000_000

  /// Opens the port. An agent's server waits for it: the server of the previous run exits only after its agent.
  private static func listen(at address: PageAddress, isOfAgent: Bool) throws(ControlFailure)
    -> ListeningPlace
  {
    let deadline = MonotonicClock.now() + portTimeout
    return try ListeningPlace.open(address) {
      guard isOfAgent, MonotonicClock.now() < deadline else { return false }
      _ = poll(nil, 0, 20)
      return true
    }
  }

  private static func tell(_ place: ListeningPlace, _ link: PageLink, _ isJSON: Bool) {
    guard isJSON else {
      _ = Standard.output(link.sentence(showsToken: true) + "\n")
      return
    }
    line {
      $0.field("event", "page")
      link.write(to: &$0)
      $0.field("port", place.port)
    }
  }

  private static func complain(_ error: ControlFailure, _ isJSON: Bool) {
    guard isJSON else { return Standard.error("grapevine web: \(error)\n") }
    line {
      $0.field("error", error.description)
      if let reason = error.reason { $0.field("reason", reason) }
    }
  }

  private static func line(_ fields: (inout JSONWriter) -> Void) {
    var writer = JSONWriter()
    writer.object(fields)
    _ = Standard.write(writer.bytes, to: 1)
  }
}
