// The process that serves the web page of an agent or a playground.

import GrapevineControl
import GrapevineConsole
import GrapevinePlatform

/// A running `grapevine-web`.
package struct ServedPage {
  package let process: ChildProcess
  /// Where the page is.
  package let link: PageLink
  let port: UInt64

  /// Milliseconds for it to begin. Chosen here: far beyond what it needs, also where a name server is slow.
  private static let patience: Int32 = 20_000

  /// Starts it with these arguments, among them `--json`, and waits until it listens.
  package static func start(_ arguments: [String]) throws(ControlFailure) -> ServedPage {
    let path = try WebCommand.program.path()
    let process: ChildProcess
    do {
      // In a group of its own, so that a Ctrl-C reaches it no earlier than the agent has left.
      process = try .start(path: path, arguments: arguments, leadsGroup: true)
    } catch {
      throw ControlFailure(error.description)
    }
    var first: JSONValue?
    while first == nil, process.output >= 0 {
      var wait = pollfd(fd: process.output, events: Int16(POLLIN), revents: 0)
      guard poll(&wait, 1, Self.patience) != 0 else { break }
      _ = process.readLines { line in first = first ?? (try? JSONReader.read(line)) }
    }
    guard let link = first.flatMap(PageLink.init) else {
      process.signal(SIGKILL)
      process.reap(waiting: true)
      throw ControlFailure(
        first?["error"]?.text ?? "\(path) does not start: \(process.statusText)",
        reason: first?["reason"]?.text)
    }
    return ServedPage(process: process, link: link, port: first?["port"]?.count ?? 0)
  }

  /// Waits until it ends; returns how.
  package func waitForEnd() -> String {
    while process.output >= 0 {
      var wait = pollfd(fd: process.output, events: Int16(POLLIN), revents: 0)
      _ = poll(&wait, 1, -1)
      _ = process.readBytes()
    }
    process.reap(waiting: true)
    return process.statusText
  }
}
