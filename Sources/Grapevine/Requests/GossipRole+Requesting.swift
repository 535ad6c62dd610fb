// Sending a request to one of the hosts that serve a role.

import GrapevineCore
import GrapevineTransport
import Synchronization

extension GossipRole {
  /// How long a request waits for a replacement after the last server has stopped. The news of a deploy's new
  /// server may arrive just after the news of the old one.
  private static var replacementTime: Nanoseconds { 1_000_000_000 }

  /// Sends a request to one host that serves the role, which may be this node, and returns its reply.
  ///
  /// ```swift
  /// print(try await node.role("greeter").request("Ann").text)
  /// ```
  ///
  /// The request runs at most once. It is sent to another host only if it cannot have run, for example because
  /// the first host was leaving.
  ///
  /// - Parameters:
  ///   - content: The request: bytes, text or a typed value, up to `largeLimit` bytes.
  ///   - key: Sends the request to the key's owner among the serving hosts. Without a key, the hosts take turns,
  ///     and a slow host receives fewer requests.
  ///   - time: How long to wait for the reply.
  /// - Throws: ``RequestError``, `CodingFailure` if the request cannot be encoded, or `CancellationError`.
  public nonisolated(nonsending) func request(
    _ content: some MessageContent, key: String? = nil, within time: Duration = .seconds(30)
  ) async throws -> MemberAnswer {
    let deadline: Instant = MonotonicClock.now() + time.asNanoseconds
    guard let router = try? await connectRouter() else {
      throw RequestError.refused(reason: notConnectedText)
    }
    var message: MessageWriter = MessageWriter(.request)
    message.write(name)
    message.write(UInt8(key == nil ? 0 : 1))
    if let key { message.write(key) }
    message.write(try content.encodedMessage(), router.limits)
    var (refusers, refusedAt): (Set<MemberID>, Instant?) = ([], nil)
    while true {
      guard let host = chooseHost(for: key, except: refusers) else {
        try await waitForServer(refusedAt: refusedAt, until: deadline)
        refusers = []
        continue
      }
      if let reply = try await send(message, to: host, by: router, until: deadline) { return reply }
      refusers.insert(host.run)
      refusedAt = refusedAt ?? MonotonicClock.now()
    }
  }

  /// Sends a request like ``request(_:key:within:)``, and decodes the reply as a type.
  ///
  /// - Throws: The same errors, and `RequestError.handlerFailed` if the reply has another type.
  public nonisolated(nonsending) func request<Reply: GossipMessage>(
    _ content: some MessageContent, key: String? = nil, within time: Duration = .seconds(30),
    as type: Reply.Type
  ) async throws -> Reply {
    let answer: MemberAnswer = try await request(content, key: key, within: time)
    let reply: Reply?
    do { reply = try answer.decode(type) } catch { throw RequestError.handlerFailed(reason: "\(error)") }
    guard let reply else { throw RequestError.handlerFailed(reason: "its reply is not a \(type)") }
    return reply
  }

  private func chooseHost(for key: String?, except refusers: Set<MemberID>) -> KeyOwner? {
    var servers: KeyPlacement = ownership.withLock { $0.servers }
    if !refusers.isEmpty { servers = KeyPlacement(servers.members.filter { !refusers.contains($0.run) }) }
    guard let key else { return requests.withLock { $0.next(of: servers.members) } }
    return servers.owner(of: key)
  }

  /// Pauses briefly if a server may be about to appear, and throws otherwise.
  private nonisolated(nonsending) func waitForServer(refusedAt: Instant?, until deadline: Instant)
    async throws
  {
    let (lifecycle, isReady): (Lifecycle?, Bool?) = (await owningNode?.lifecycle, await owningNode?.isReady)
    let now: Instant = MonotonicClock.now()
    let (isServed, servedUntil): (Bool, Instant?) = ownership.withLock {
      (!$0.servers.members.isEmpty, $0.servedUntil)
    }
    guard !hasEnded, lifecycle != nil, lifecycle != .initialized, isReady == true || now < deadline else {
      throw RequestError.refused(reason: notConnectedText)
    }
    let end: Instant = min(deadline, (refusedAt ?? servedUntil).map { $0 + Self.replacementTime } ?? now)
    guard isReady == false || now < end || isServed && refusedAt == nil else {
      throw RequestError.nobodyServes(role: name)
    }
    try await Task.sleep(for: .milliseconds(10))
  }

  /// Returns the reply of one host; nil if the host has stopped serving and the request has not run.
  private nonisolated(nonsending) func send(
    _ message: MessageWriter, to host: KeyOwner, by router: CallRouter, until deadline: Instant
  ) async throws -> MemberAnswer? {
    guard case let left = deadline.since(MonotonicClock.now()), left > 0 else { throw RequestError.timedOut }
    requests.withLock { $0.count(1, for: host.run) }
    defer { requests.withLock { $0.count(-1, for: host.run) } }
    do {
      var reply: MessageReader = try await router.call(
        message, to: host.run, timeout: .nanoseconds(Int64(clamping: left)))
      if let reason = reply.failure {
        _ = try reply.read(UInt8.self)
        throw CallFailure(reason, try reply.readText())
      }
      let content: EncodedMessage = try reply.readContent()
      return MemberAnswer(sender: host.id, run: host.run, payload: content.bytes, isTagged: content.isTagged)
    } catch let failure as CallFailure {
      if !failure.wasSent, failure.reason == .memberGone || failure.reason == .unknownActor { return nil }
      throw RequestError(failure)
    } catch let error as MalformedMessage {
      throw RequestError.handlerFailed(reason: error.description)
    }
  }

  /// Returns the node's router, which the role keeps after the first call.
  nonisolated(nonsending) func connectRouter() async throws(DirectError) -> CallRouter {
    if let router = requests.withLock({ $0.router }) { return router }
    guard let router = try await owningNode?.callRouter() else { throw .notConnected }
    requests.withLock { $0.router = router }
    return router
  }
}

/// Spreads the requests of one caller over the hosts of a role.
struct RequestBalancer {
  /// Weak, because the router retains handlers, and these may retain the role.
  weak var router: CallRouter?
  /// It starts at random, so that short-lived callers do not all choose the first host.
  private var turn: Int = Int.random(in: 0..<1 << 30)
  private var inFlight: [MemberID: Int] = [:]

  /// Returns the host whose turn it is, or the next host if that has fewer requests of this caller in progress.
  fileprivate mutating func next(of hosts: [KeyOwner]) -> KeyOwner? {
    guard hosts.count > 1 else { return hosts.first }
    turn += 1
    let (first, second): (KeyOwner, KeyOwner) = (hosts[turn % hosts.count], hosts[(turn + 1) % hosts.count])
    return inFlight[second.run] ?? 0 < inFlight[first.run] ?? 0 ? second : first
  }

  fileprivate mutating func count(_ change: Int, for host: MemberID) {
    let count: Int = (inFlight[host] ?? 0) + change
    inFlight[host] = count == 0 ? nil : count
  }
}
