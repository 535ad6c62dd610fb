// The control socket and the web page of a running agent.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

extension Agent {
  /// Starts handling requests on the control socket.
  ///
  /// - Throws: When the socket that the user specified cannot be created. The default socket only causes a
  ///   warning.
  func startControl(_ node: GossipNode, _ listeners: Listeners, _ tags: AgentTags) async throws {
    do {
      guard let socket = try openControl(node) else { return }
      control.withLock { $0 = socket }
      let held: HeldTuples = HeldTuples()
      let loop: EventLoop = try EventLoop(name: "control")
      let roles: RoleRequests = RoleRequests(of: node, on: loop, standingOffers: options.roles)
      roleRequests.withLock { $0 = roles }
      let requests = ControlRequest.all(
        of: node, options.node, tuples: options.node.core.tuples, keys: keys, policy: options.keptPolicy,
        tags: tags,
        listeners: listeners, redis: redis.withLock { $0 }, held: held, reloads: reloads,
        status: AgentStatus(isStopping: { self.isStopping }, pageURL: { self.pageURL.withLock { $0 } }),
        roles: roles, standingOffers: options.roles,
        // Sends a signal, so that the agent has a single shutdown path.
        part: {
          self.partNow()
          return await self.part(node).value
        }, end: { kill(getpid(), SIGTERM) })
      let admitsGroup: Bool = options.admittedGroup != nil
      try await ControlServer(
        socket, requests: requests, restricts: { admitsGroup && !AdmittedGroup.isPrivileged($0) },
        didClose: { await held.release($0, at: node) }, loop: loop,
        renew: { [weak self] in self?.renewControl(node) }
      ).start()
    } catch {
      removeControl()
      guard options.control == .standard, options.admittedGroup == nil else { throw error }
      log.complain("running without a control socket, so commands cannot reach this agent: \(error)")
    }
  }

  /// Opens the control socket; returns nil when it is disabled.
  private nonisolated func openControl(_ node: GossipNode) throws(ControlFailure) -> ControlSocket? {
    let group: gid_t? = options.admittedGroup?.id
    switch options.control {
    case .none: return nil
    case .path(let path): return try ControlSocket.create(at: path, admitting: group)
    case .standard:
      if let place = ControlPlace.among(options.node.bind) {
        return try ControlSocket.create(at: place.path(number: node.localEndpoint.port), admitting: group)
      }
      let place = ControlPlace.standard
      try place.prepare()
      return try ControlSocket.create(at: place.path(port: node.localEndpoint.port), admitting: group)
    }
  }

  /// Recreates the control socket after it was removed. Returns nil if that fails, or if the agent is
  /// exiting.
  private nonisolated func renewControl(_ node: GossipNode) -> ControlSocket? {
    control.withLock { socket in
      guard socket != nil, let made = try? openControl(node) else { return nil }
      socket = made
      log.write(.info, "the control socket was removed, and has been recreated")
      return made
    }
  }

  /// Starts the web page, if the user asked for one.
  ///
  /// - Throws: `ControlFailure` when the page cannot be served.
  func startPage() async throws {
    guard let address = options.webAddress else { return }
    guard let path = control.withLock({ $0?.path }) else {
      throw ControlFailure("--http needs the control socket, which this agent could not create")
    }
    let page = WebPage(
      address: address.text, tokenFile: options.webTokenFile, isMetricsOnly: options.isMetricsOnly,
      control: path, log: log, didStart: { url in self.pageURL.withLock { $0 = url } })
    let (link, process) = try await page.start()
    // Other users can often read a log, so the token is only shown on a terminal.
    guard options.isJSON else { return log.write(.info, link.sentence(showsToken: isatty(2) == 1)) }
    write(event: "page") { object in
      object.field("url", link.url)
      object.field("process", process)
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
