// The control socket's request `serve`: clients that reply to the requests of a role.
//
// A request waits in its role's queue until a client has room for it. Up to then it cannot have run, and its caller may
// try another host. Once it is passed to a client, it is never passed to another one.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevineTransport

/// Offers each role while a local client serves it, and divides its requests among those clients.
actor RoleServers {
  /// A request whose handler waits for a client's reply.
  private struct Job {
    let request: GossipRole.Request
    let waiter: CheckedContinuation<[UInt8], any Error>
  }

  /// One connection.
  private final class Worker {
    let answer: ControlAnswer
    /// How many requests it handles at once.
    let limit: Int
    /// The requests that it has received. They count towards its limit even if their callers have stopped waiting.
    var running: Set<UInt64> = []
    /// The id of the last request that it has received.
    var lastID: UInt64 = 0
    var isStopping: Bool = false

    init(_ answer: ControlAnswer, limit: Int) { (self.answer, self.limit) = (answer, limit) }
  }

  /// A role that has workers, or whose offer is about to end.
  private final class Service {
    /// The workers that accept new requests.
    var workers: [Worker] = []
    /// The requests that no worker has received, oldest first. Those that are missing from `jobs` were cancelled.
    var queue: ArraySlice<UInt64> = []
    /// The role, while this agent serves it.
    var served: GossipRole?
    /// The latest change of the offer. Each change waits for the one before.
    var change: Task<Void, any Error>?
    /// The number of changes that are not complete.
    var changeCount: Int = 0
  }

  /// The most bytes of a client's error that the caller receives.
  private static let errorLimit: Int = 4_096

  private let node: GossipNode
  private let loop: EventLoop
  /// The roles of `--offer`, whose offers do not depend on clients.
  private let standingOffers: [String]
  private var services: [String: Service] = [:]
  private var jobs: [UInt64: Job] = [:]
  private var lastID: UInt64 = 0
  private var isStopping: Bool = false

  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  /// Creates the servers of a node. `loop` must be the control socket's.
  init(of node: GossipNode, on loop: EventLoop, standingOffers: [String]) {
    (self.node, self.loop, self.standingOffers) = (node, loop, standingOffers)
  }

  /// Whether no caller waits for a client's reply.
  var isIdle: Bool { jobs.isEmpty }

  /// Passes no further request to clients. Each connection ends after its running requests.
  func stop() {
    isStopping = true
    for (name, service) in services { for worker in service.workers { retire(worker, from: name) } }
  }

  /// Serves a role through a connection until it ends.
  func run(_ words: ServeWords, _ answer: ControlAnswer) async throws {
    guard await node.isReady, !isStopping else { throw ControlFailure.notReadyForRoles }
    let worker: Worker = Worker(answer, limit: words.limit)
    let service: Service = services[words.role] ?? Service()
    services[words.role] = service
    service.workers.append(worker)
    defer {
      retire(worker, from: words.role)
      for id in worker.running { finish(id, .failure(CallFailure.serverExited)) }
    }
    do { try await updateOffer(of: words.role, service).value } catch {
      throw isStopping
        ? ControlFailure.notReadyForRoles
        : ControlFailure("the role \(quoted(words.role)) is not offered: \(error)")
    }
    answer.queue { $0.field("end", true) }
    dispatch(service)
    var channel: RequestChannel = RequestChannel(answer, of: node)
    while try await channel.receive() {
      while let frame = try channel.nextFrame() { try handle(frame, of: worker, serving: words.role) }
      dispatch(service)
      if worker.isStopping, worker.running.isEmpty { break }
    }
    answer.queue { $0.field("event", "closed") }
  }

  private func handle(_ frame: ChannelFrame, of worker: Worker, serving role: String) throws(ControlFailure) {
    if frame.verb == "stop" { return retire(worker, from: role) }
    guard frame.verb == "reply" || frame.verb == "fail" else {
      throw ControlFailure("expected reply ID LENGTH, fail ID LENGTH or stop, but got \(quoted(frame.verb))")
    }
    guard worker.running.remove(frame.id) != nil else {
      throw ControlFailure("this connection has no running request with the id \(frame.id)")
    }
    switch frame.payload {
    case .success(let bytes) where frame.verb == "reply": finish(frame.id, .success(bytes))
    case .success(let bytes):
      let reason: String = String(decoding: bytes.prefix(Self.errorLimit), as: UTF8.self)
      finish(frame.id, .failure(CallFailure(.thrown, reason)))
    case .failure(let error):
      finish(frame.id, .failure(CallFailure(.thrown, "its agent refused the reply: \(error)")))
    }
  }

  /// Passes no further request to a worker. After the last worker, waiting requests return to their callers.
  private func retire(_ worker: Worker, from role: String) {
    guard !exchange(&worker.isStopping, with: true), let service = services[role] else { return }
    if worker.running.isEmpty { worker.answer.endInput() }
    service.workers.removeAll { $0 === worker }
    guard service.workers.isEmpty else { return }
    for id in exchange(&service.queue, with: []) { finish(id, .failure(CallFailure.notServing)) }
    updateOffer(of: role, service)
  }
}

// Requests.
extension RoleServers {
  /// The handler of all served roles.
  private func reply(to request: GossipRole.Request, for role: String) async throws -> [UInt8] {
    guard let service = services[role], !service.workers.isEmpty else { throw CallFailure.notServing }
    guard !request.isTagged else {
      throw CallFailure(.badArguments, "the handler expects text or bytes, not a typed value")
    }
    try Task.checkCancellation()
    lastID += 1
    let id: UInt64 = lastID
    return try await withTaskCancellationHandler {
      try await withCheckedThrowingContinuation { waiter in
        jobs[id] = Job(request: request, waiter: waiter)
        service.queue.append(id)
        dispatch(service)
      }
    } onCancel: {
      Task(executorPreference: loop) { await self.cancel(id, for: role) }
    }
  }

  /// Passes waiting requests to the least busy workers, which take turns.
  private func dispatch(_ service: Service) {
    while let id = service.queue.first {
      let free = service.workers.lazy.filter { $0.running.count < $0.limit }
      guard let worker = free.min(by: { ($0.running.count, $0.lastID) < ($1.running.count, $1.lastID) })
      else { return }
      service.queue.removeFirst()
      guard let request = jobs[id]?.request else { continue }
      worker.running.insert(id)
      worker.lastID = id
      worker.answer.queue(payload: request.payload) { object in
        object.field("id", id)
        if let key = request.key { object.field("key", key) }
        object.field("sender", request.sender.description)
      }
    }
  }

  private func cancel(_ id: UInt64, for role: String) {
    finish(id, .failure(CancellationError()))
    // While all workers hang, nothing else shortens the queue.
    guard let service = services[role], service.queue.count > 2 * jobs.count else { return }
    service.queue.removeAll { jobs[$0] == nil }
  }

  private func finish(_ id: UInt64, _ result: Result<[UInt8], any Error>) {
    jobs.removeValue(forKey: id)?.waiter.resume(with: result)
  }
}

// Offers.
extension RoleServers {
  /// Begins or ends the offer of a role, depending on whether it has workers once earlier changes are complete.
  @discardableResult
  private func updateOffer(of name: String, _ service: Service) -> Task<Void, any Error> {
    let earlier: Task<Void, any Error>? = service.change
    service.changeCount += 1
    let change: Task<Void, any Error> = Task(executorPreference: loop) {
      _ = await earlier?.result
      try await self.applyOffer(of: name)
    }
    service.change = change
    return change
  }

  private func applyOffer(of name: String) async throws {
    guard let service = services[name] else { return }
    defer {
      service.changeCount -= 1
      if service.changeCount == 0, service.workers.isEmpty { services[name] = nil }
    }
    if service.workers.isEmpty, let role = service.served.take() {
      if standingOffers.contains(name) { role.stopServing() } else { await role.withdraw() }
    } else if !service.workers.isEmpty, service.served == nil {
      service.served = try await offer(name)
    }
  }

  private func offer(_ name: String) async throws -> GossipRole {
    // Handlers on this thread save two thread switches for each request.
    try await node.callRouter().runCalls(on: loop)
    let role: GossipRole = try await node.role(name)
    // The first offer decides the rules, and the agent may not have made its own yet.
    if standingOffers.contains(name) { try await role.offerOrDefer(.ofAgent, store: nil) }
    try await role.serve { try await self.reply(to: $0, for: name) }
    return role
  }
}

extension RoleRules {
  /// The rules of `--offer`.
  static var ofAgent: RoleRules {
    var rules: RoleRules = RoleRules()
    rules.isAdvisory = true
    return rules
  }
}
