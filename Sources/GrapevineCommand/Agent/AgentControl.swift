// Where an agent can be asked while it runs.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

extension Agent {
  /// Answers at the control socket from now on.
  ///
  /// - Throws: When the socket that the user asked for cannot be made. For the default one there is only a warning.
  func startControl(_ node: GossipNode, _ listeners: Listeners, _ tags: AgentTags) async throws {
    do {
      guard let socket = try openControl(node) else { return }
      control.withLock { $0 = socket }
      let requests = ControlRequest.all(
        of: node, options.node, tuples: options.node.core.tuples, keys: keys, tags: tags,
        listeners: listeners,
        // As if a signal had come from outside: one way to end is enough.
        part: { await self.part(node).value }, end: { kill(getpid(), SIGTERM) })
      try await ControlServer(socket, requests: requests) { [weak self] in self?.renewControl(node) }.start()
    } catch {
      removeControl()
      guard options.control == .standard else { throw error }
      log.complain("nobody can ask this agent for its members and tuples: \(error)")
    }
  }

  /// Listens where the agent can be asked; nil when it shall not be.
  private nonisolated func openControl(_ node: GossipNode) throws(ControlFailure) -> ControlSocket? {
    switch options.control {
    case .none: return nil
    case .path(let path): return try ControlSocket.create(at: path)
    case .standard:
      if let place = ControlPlace.among(options.node.bind) {
        return try ControlSocket.create(at: place.path(number: node.localEndpoint.port))
      }
      let place = ControlPlace.standard
      try place.prepare()
      return try ControlSocket.create(at: place.path(port: node.localEndpoint.port))
    }
  }

  /// Makes the control socket anew after it was removed; nil while that fails, or when the agent ends.
  private nonisolated func renewControl(_ node: GossipNode) -> ControlSocket? {
    control.withLock { socket in
      guard socket != nil, let made = try? openControl(node) else { return nil }
      socket = made
      log.write(.info, "the control socket was removed, and is there again")
      return made
    }
  }

  /// Shows the cluster on a web page from now on, if the user wants one.
  ///
  /// - Throws: `ControlFailure` when there can be none.
  func startPage() async throws {
    guard let address = options.webAddress else { return }
    guard let path = control.withLock({ $0?.path }) else {
      throw ControlFailure("--http needs the control socket, which this agent could not make")
    }
    let page = WebPage(address: address.text, tokenFile: options.webTokenFile, control: path, log: log)
    let (url, process) = try await page.start()
    guard options.isJSON else {
      return log.write(.info, PageAddress.words(url, hasToken: options.webTokenFile != nil))
    }
    write { output in
      output.object { object in
        object.field("event", "page")
        object.field("url", url)
        object.field("process", process)
        object.moment()
      }
    }
  }

  /// Removes the control socket.
  nonisolated func removeControl() {
    control.withLock { socket in
      socket?.remove()
      socket = nil
    }
  }
}
