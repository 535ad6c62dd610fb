// The server of the control socket. No client can harm the agent or hold it up.
//
// It has an event loop of its own, apart from the node's, which reads, writes and runs the answers. A client that is
// slow, silent or malicious costs a slot, some bytes and some seconds, all of them bounded.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Serves the clients of one control socket.
actor ControlServer {
  /// Clients that write at once, and as many that read; those with long answers count separately. Chosen here.
  static let clientLimit = 16
  /// Clients at once that have not sent a whole line. Chosen here: more than start together.
  static let newcomerLimit = 256
  /// Bytes that wait for a client at most; beyond, it is dropped. Chosen here: a few thousand events.
  static let outputLimit = 256 << 10
  /// Bytes of a list that are made ahead. Chosen here: as many as a socket accepts at once.
  static let outputMark = 64 << 10
  /// Bytes of further requests that are read while one is answered. Chosen here: one read.
  static let readAhead: Int = 64 << 10

  /// Files of the process that clients leave to others. Chosen here.
  private static let filesLeft = 2
  /// The time between two checks of the socket's file. Chosen here.
  private static let socketCheckInterval: Nanoseconds = 2_000_000_000
  /// The tag of the listening socket; ids of clients begin at 1.
  private static let socketTag: UInt64 = 0

  private var socket: ControlSocket
  /// Makes the socket anew after it was removed; nil when that is not possible now.
  private let renew: @Sendable () -> ControlSocket?
  private let requests: [ControlRequest]
  private let requestsByName: [[UInt8]: ControlRequest]
  /// Returns whether the client at a connection may send only the requests of `AdmittedGroup`.
  private let restricts: @Sendable (Int32) -> Bool
  /// Releases what a connection that was kept open has held.
  private let didClose: @Sendable (_ client: Int) async -> Void
  /// Clients with long answers at once.
  private let longLimit: Int
  /// Time to send a request with its value, and to read some of the waiting bytes.
  private let patience: Nanoseconds
  private let loop: EventLoop
  private var clients: [Int: ControlClient] = [:]
  private var nextClient = 0
  /// The numbers of clients that count against each limit.
  private var loads: [ControlClient.Load: Int] = [:]
  private var longCount: Int = 0
  /// The clients whose lines wait for room, in order.
  private var held: [ControlClient.Load: [Int]] = [:]
  /// The clients whose output, deadline or interest may have changed. No step visits the others.
  private var changed: Set<Int> = []
  /// Watches the socket and the clients, with their ids as tags.
  private let ready: ReadyQueue
  /// This server from `start` to `stop`: the loop does not keep its client alive.
  private var running: ControlServer?
  /// No client times out before this time.
  private var timeoutsAt: Instant = .never
  /// When to check whether the socket's file exists.
  private var socketCheckAt = Instant()
  /// Until when no client is accepted, because the process has no descriptors left; nil while clients are accepted.
  private var acceptsFrom: Instant?
  private var scratch = [UInt8](repeating: 0, count: 64 << 10)
  /// The calls of `interject` that the loop has not seen, by client.
  private let interjections = Mutex<[Int: @Sendable () -> [UInt8]]>([:])

  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  /// Creates a server, which begins with `start`.
  ///
  /// - Parameters:
  ///   - patience: The timeout of a client that makes no progress. Chosen here: 10 s; a program that pauses for a moment needs far less.
  ///   - longLimit: Clients with long answers at once. Chosen here: half of the files that the process may open.
  ///   - restricts: Returns whether the client at a connection may send only the requests of `AdmittedGroup`.
  ///   - didClose: Releases what a connection that was kept open has held, once its last request has ended.
  ///   - loop: The thread that the server shares with the actors behind its requests; nil for a new one.
  ///   - renew: Creates the socket again after it was removed; returns nil when that is not possible now.
  init(
    _ socket: ControlSocket, requests: [ControlRequest], patience: Nanoseconds = 10_000_000_000,
    longLimit: Int = OpenFiles.limit / 2, restricts: @escaping @Sendable (Int32) -> Bool = { _ in false },
    didClose: @escaping @Sendable (_ client: Int) async -> Void = { _ in }, loop: EventLoop? = nil,
    renew: @escaping @Sendable () -> ControlSocket? = { nil }
  ) throws(TransportError) {
    self.socket = socket
    self.requests = requests
    requestsByName = Dictionary(requests.map { (Array($0.name.utf8), $0) }) { first, _ in first }
    (self.restricts, self.didClose) = (restricts, didClose)
    self.patience = patience
    self.longLimit = longLimit
    self.renew = renew
    ready = try ReadyQueue()
    if let loop { self.loop = loop } else { self.loop = try EventLoop(name: "control") }
  }

  /// Serves until `stop`.
  ///
  /// - Throws: `TransportError` when the socket cannot be watched.
  func start() throws(TransportError) {
    guard watch(socket) else { throw .system(call: "watching the control socket", error: errno) }
    try loop.watch(ready.descriptor)
    running = self
    loop.attach(self)
  }

  /// Closes all connections and the socket.
  func stop() {
    guard running.take() != nil else { return }
    for id in clients.keys { drop(id) }
    closeWatched(socket.descriptor)
  }

  private var now: Instant { MonotonicClock.now() }

  private func watch(_ socket: ControlSocket) -> Bool {
    ready.add(socket.descriptor, tag: Self.socketTag, readable: true, writable: false)
  }

  private func closeWatched(_ descriptor: Int32) {
    ready.remove(descriptor)
    close(descriptor)
  }
}

extension ControlServer: EventLoopClient {
  nonisolated func step(readable: Bool, writable: Bool) -> EventLoopWait {
    assumeIsolated { server in
      guard server.running != nil else { return EventLoopWait() }
      server.takeInterjections()
      if readable { server.serveReady() }
      if server.socketCheckAt <= server.now { server.checkSocket() }
      if server.timeoutsAt <= server.now { server.handleTimeouts() }
      if let time = server.acceptsFrom, time <= server.now { server.setAccepting(true) }
      server.reviewChanged()
      let next: Instant = min(server.timeoutsAt, server.socketCheckAt, server.acceptsFrom ?? .never)
      return EventLoopWait(deadline: server.changed.isEmpty ? next : Instant())
    }
  }

  /// Accepts, reads and writes where the descriptors allow it.
  private func serveReady() {
    for index in 0..<ready.look() {
      let event = ready.event(index)
      if event.tag == Self.socketTag { acceptAll() } else { serve(Int(event.tag), event) }
    }
  }

  /// Listens at the same path again after the socket was removed, for example by a cleaner of old files.
  private func checkSocket() {
    socketCheckAt = now + Self.socketCheckInterval
    guard !socket.isThere, let made = renew() else { return }
    guard watch(made) else {
      made.remove()
      close(made.descriptor)
      return
    }
    acceptAll()
    closeWatched(socket.descriptor)
    (socket, acceptsFrom) = (made, nil)
  }

  /// Refuses the requests that timed out, and drops the clients that have stopped reading.
  private func handleTimeouts() {
    let time: Instant = now
    for id in clients.filter({ $0.value.deadline <= time }).keys {
      guard let client = clients[id] else { continue }
      switch client.stage {
      case .line: refuse(id, "no request was received", skipping: nil)
      case .held:
        release(id)
        let line: Line = Line(client.input.line ?? [], requestsByName)
        refuse(id, "the agent is busy with \(Self.clientLimit) other requests", skipping: line.wholeLength)
      case .value(_, _, let length): refuse(id, client.missing ?? "", skipping: length)
      case .answering, .answered: drop(id)
      }
    }
    timeoutsAt = clients.values.lazy.map(\.deadline).min() ?? .never
  }

  /// Continues held and pipelined requests, writes collected answers, and updates what the loop waits for.
  private func reviewChanged() {
    for load in [ControlClient.Load.read, .write] {
      while hasRoom(load), let id = held[load]?.first {
        release(id)
        if UnixSocket.hasHungUp(clients[id]?.descriptor ?? -1) {
          drop(id)
        } else {
          takeLine(id, wasHeld: true)
        }
      }
    }
    for id in exchange(&changed, with: []) {
      proceed(id)
      guard let client = clients[id] else { continue }
      if client.isCorked {
        // Its answers are written in the first step that finds no new one.
        client.isCorked = false
        changed.insert(id)
      } else if !client.isBlocked {
        writeOutgoing(id)
      }
      timeoutsAt = min(timeoutsAt, client.deadline)
      guard client.watched != client.interest, clients[id] != nil else { continue }
      client.watched = client.interest
      ready.change(
        client.descriptor, tag: UInt64(id), readable: client.interest.reads, writable: client.interest.writes)
    }
  }

  /// Changes a client's stage, and with it the limits against which the client counts.
  private func change(_ id: Int, _ body: (ControlClient) -> Void) {
    guard let client = clients[id] else { return }
    tally(client, -1)
    body(client)
    tally(client, 1)
    changed.insert(id)
  }

  private func tally(_ client: ControlClient, _ step: Int) {
    if let load = client.load { loads[load, default: 0] += step }
    if client.isLong { longCount += step }
  }

  private func hasRoom(_ load: ControlClient.Load) -> Bool { loads[load, default: 0] < Self.clientLimit }
}

// Connections.
extension ControlServer {
  private func acceptAll() {
    // A limited number at once, so that connected clients get their answers.
    for _ in 0..<Self.newcomerLimit {
      guard OpenFiles.hasRoom(copying: socket.descriptor, leaving: Self.filesLeft) else {
        return setAccepting(false)
      }
      let descriptor = UnixSocket.accept(socket.descriptor)
      if descriptor == -EINTR || descriptor == -ECONNABORTED { continue }
      guard descriptor >= 0 else {
        if descriptor != -EAGAIN { setAccepting(false) }
        return
      }
      nextClient += 1
      clients[nextClient] = ControlClient(
        descriptor: descriptor, isRestricted: restricts(descriptor), deadline: now + patience)
      loads[.newcomer, default: 0] += 1
      changed.insert(nextClient)
      guard ready.add(descriptor, tag: UInt64(nextClient), readable: true, writable: false) else {
        return refuse(nextClient, "the agent cannot watch another connection: try again later", skipping: nil)
      }
      guard loads[.newcomer, default: 0] > Self.newcomerLimit else { continue }
      refuse(
        nextClient, "\(Self.newcomerLimit) other clients have sent no request yet: try again later",
        skipping: nil)
    }
  }

  private func setAccepting(_ accepts: Bool) {
    acceptsFrom = accepts ? nil : now + 1_000_000_000
    ready.change(socket.descriptor, tag: Self.socketTag, readable: accepts, writable: false)
  }

  private func serve(_ id: Int, _ event: ReadyQueue.Event) {
    changed.insert(id)
    if event.writable { writeOutgoing(id) }
    guard event.readable, let client = clients[id] else { return }
    // A descriptor that is not watched for reading is readable when the client has disconnected.
    guard client.watched.reads else { return drop(id) }
    if client.interest.reads { readRequest(id) }
  }

  /// Ends a connection and the task that writes to it.
  private func drop(_ id: Int) {
    release(id)
    guard let client = clients.removeValue(forKey: id) else { return }
    tally(client, -1)
    client.answer?.cancel()
    client.waiter?.resume(returning: false)
    client.reader.take()?.resume()
    // A connection that ends with bytes unread looks broken at the other end, which should read its answer.
    _ = scratch.withUnsafeMutableBytes { read(client.descriptor, $0.baseAddress, $0.count) }
    closeWatched(client.descriptor)
    if acceptsFrom != nil { setAccepting(true) }
    // Held requests get their turn in the next step.
    changed.insert(id)
    guard client.isKeptOpen else { return }
    Task(executorPreference: loop) { [answer = client.answer, didClose] in
      await answer?.value
      await didClose(id)
    }
  }

  /// Sends an error instead of an answer.
  ///
  /// - Parameter length: The bytes of the input that belong to the refused request. Without it, the start of the next request is
  ///   unknown, and even a connection that is kept open ends.
  private func refuse(_ id: Int, _ error: String, reason: String? = nil, skipping length: Int?) {
    clients[id]?.append(Self.line(error, reason: reason))
    guard let length, clients[id]?.isKeptOpen == true else {
      writeOutgoing(id)
      return drop(id)
    }
    change(id) { client in
      client.input.skip(length)
      (client.stage, client.deadline) = (.line, .never)
    }
  }

  private func readRequest(_ id: Int) {
    guard let client = clients[id] else { return }
    let count = scratch.withUnsafeMutableBytes { read(client.descriptor, $0.baseAddress, $0.count) }
    guard count >= 0 || (errno != EAGAIN && errno != EINTR) else { return }
    // A client that has disconnected has reported to its user that the agent does not answer. Its request is not carried out later.
    guard count >= 0, !UnixSocket.hasHungUp(client.descriptor) else { return drop(id) }
    let before: Int = client.input.count
    client.input.append(scratch[..<count])
    client.hasEnded = count == 0
    // Programs on this machine send at once, but a large message may need longer on a busy one.
    if case .value = client.stage, before / Self.renewal != (before + count) / Self.renewal {
      client.deadline = now + patience
    }
    proceed(id)
  }

  /// Bytes of a value after which there is time for more. Chosen here: the most that a value of a tuple has by default.
  private static let renewal = 64 << 10
}

// Requests.
extension ControlServer {
  private typealias Line = ControlRequestLine

  /// Handles a client's input, until an answer has begun or more bytes are needed.
  private func proceed(_ id: Int) {
    if let client = clients[id], client.isDuplex {
      if client.input.count > 0 || client.hasEnded { client.reader.take()?.resume() }
      return
    }
    takeValue(id)
    takeReports(id)
    while clients[id]?.takesLine == true, takeLine(id) {}
  }

  /// Handles the next line, and the value after it. Returns false when the line is incomplete.
  @discardableResult
  private func takeLine(_ id: Int, wasHeld: Bool = false) -> Bool {
    guard let client = clients[id] else { return false }
    guard let line = client.input.line.map({ Line($0, requestsByName) }) else { return awaitLine(id, client) }
    let (isKeptOpen, words): (Bool, [[UInt8]]) = (client.isKeptOpen, line.arguments)
    do {
      let request: ControlRequest = try line.request(
        among: requests, isRestricted: client.isRestricted, isKeptOpen: isKeptOpen)
      // Writes that wait for the node keep no read out, and long answers have a limit of their own.
      let load: ControlClient.Load = request.isWrite ? .write : .read
      let isNext: Bool = wasHeld || hasRoom(load) && held[load]?.first == nil
      guard isNext || request.isLong && request.valueLength == nil else {
        hold(id, load)
        return true
      }
      let length: Int = try request.valueLength?(words) ?? 0
      change(id) { client in
        client.input.skip(line.length)
        (client.stage, client.isWrite) = (.value(request, words: words, length: length), request.isWrite)
        if isKeptOpen { client.deadline = now + patience }
      }
      takeValue(id)
    } catch {
      refuse(id, "\(error)", reason: (error as? ControlFailure)?.reason, skipping: line.wholeLength)
    }
    return true
  }

  /// Handles input that has no complete line. Returns whether it has one now.
  private func awaitLine(_ id: Int, _ client: ControlClient) -> Bool {
    let (count, isKeptOpen, hasEnded): (Int, Bool, Bool) = (
      client.input.count, client.isKeptOpen, client.hasEnded
    )
    if count > (isKeptOpen ? Self.readAhead : ControlLine.lineLimit) {
      refuse(id, Line.tooLong, skipping: nil)
    } else if hasEnded, count > 0, !isKeptOpen {
      // A last line needs no end.
      client.input.append([UInt8(ascii: "\n")])
      return true
    } else if hasEnded, count > 0 {
      refuse(id, "the last request has no end of line: nothing was done", skipping: count)
    } else if hasEnded {
      endAfterOutput(id)
    }
    return false
  }

  /// Removes a client from the queues of held requests.
  private func release(_ id: Int) {
    guard case .held? = clients[id]?.stage else { return }
    held = held.mapValues { $0.filter { $0 != id } }
  }

  private func hold(_ id: Int, _ load: ControlClient.Load) {
    held[load, default: []].append(id)
    change(id) { client in
      client.stage = .held
      if client.isKeptOpen { client.deadline = now + patience }
    }
  }

  /// Starts the answer once the request's value is complete.
  private func takeValue(_ id: Int) {
    guard let client = clients[id], case .value(let request, let words, let length) = client.stage
    else { return }
    let (count, isKeptOpen): (Int, Bool) = (client.input.count, client.isKeptOpen)
    if count < length {
      if client.hasEnded { refuse(id, client.missing ?? "", skipping: length) }
    } else if count > length, request.valueLength != nil, !isKeptOpen {
      let error: String =
        "the value was announced with \(length) bytes, and more were received: nothing was done"
      refuse(id, error, skipping: nil)
    } else if request.isLong, !isKeptOpen, longCount >= longLimit {
      let error: String =
        "\(longLimit) other clients are watching or waiting, which is the limit (half of the agent's open-file limit)"
      refuse(id, error, skipping: nil)
    } else {
      begin(id, request, ControlCall(words: words, value: client.input.take(length)))
    }
  }

  /// Takes the complete requests that directly follow the present one and have its name. Its answer must answer them too.
  ///
  /// - Parameter read: Returns a request and the length of its value; nil leaves the request to its own turn.
  func takeFollowing<Request: Sendable>(
    _ name: String, of id: Int, limit: Int, read: @Sendable ([[UInt8]]) -> (Request, length: Int)?
  ) -> [(Request, [UInt8])] {
    guard let client = clients[id], client.isKeptOpen else { return [] }
    // The client may send requests of this name, since the present one was accepted.
    let nameBytes: [UInt8] = Array(name.utf8)
    var (input, taken): (ControlInput, [(Request, [UInt8])]) = (client.input, [])
    while taken.count < limit, let line = input.line,
      let (request, length) = Line.arguments(of: line, named: nameBytes).flatMap(read),
      input.count >= line.count + length
    {
      input.skip(line.count)
      taken.append((request, input.take(length)))
    }
    client.input = input
    client.isBatch = !taken.isEmpty
    return taken
  }

  /// Passes a request to the client's task.
  private func begin(_ id: Int, _ request: ControlRequest, _ given: ControlCall) {
    var call: ControlCall = given
    change(id) { client in
      (client.stage, client.deadline) = (.answering(isLong: request.isLong), .never)
      client.isKeptOpen = client.isKeptOpen || request.keepsOpen?(call.words) == true
      // A pause must not end the connection's tuples. It keeps one answer in memory.
      client.mayPause = request.mayPause || client.isKeptOpen
      call.holder = client.isKeptOpen ? id : nil
      client.next = (request, call)
      if client.answer == nil { client.answer = Task(executorPreference: loop) { await self.answerAll(id) } }
    }
  }

  /// Answers a client's requests for as long as complete ones follow. A task for each would cost more than a broadcast.
  private func answerAll(_ id: Int) async {
    let answer = ControlAnswer(server: self, client: id)
    while let (request, call) = clients[id]?.next.take() {
      do {
        try await request.answer(call, answer)
      } catch is CancellationError {
        return drop(id)
      } catch {
        try? post(Self.line("\(error)", reason: (error as? ControlFailure)?.reason), to: id)
      }
      finish(id)
    }
    clients[id]?.answer = nil
  }

  static func line(_ error: String, reason: String?) -> [UInt8] {
    var writer = JSONWriter()
    writer.object { object in
      object.field("error", error)
      if let reason { object.field("reason", reason) }
    }
    return writer.bytes
  }
}

// Answers.
extension ControlServer {
  /// Sends a list, page by page as the client reads it; later posts follow it.
  func list(for id: Int, pages: @escaping @Sendable (Int) -> [UInt8]?) throws {
    clients[id]?.pages = pages
    clients[id]?.nextPage = 0
    try kick(id)
  }

  /// Queues bytes for a client, or drops it when more than the limit would wait then.
  func post(_ bytes: [UInt8], to id: Int, limit: Int? = outputLimit) throws {
    takeInterjections()
    guard let client = clients[id] else { throw CancellationError() }
    let waiting = client.pages == nil ? client.backlog : client.later.count
    if let limit, waiting + bytes.count > limit {
      drop(id)
      throw CancellationError()
    }
    client.append(bytes)
    try kick(id)
  }

  /// Sends the results of `next` until it returns nil, at the client's pace.
  ///
  /// All of it runs on this actor: for short messages, changes between executors would cost more than the rest.
  func follow(_ next: nonisolated(nonsending) @Sendable () async -> [UInt8]?, for id: Int) async throws {
    while try await next().map({ try post($0, to: id, limit: nil) }) != nil {
      // Further messages wait in the backlog, where they are shared and counted.
      while clients[id]?.isIdle == false { _ = await withUnsafeContinuation { clients[id]?.waiter = $0 } }
    }
  }

  /// Sends the result of `take` between two answers, when the client has room. It replaces an earlier call that still waits.
  ///
  /// The result precedes later answers to all clients, so it has left when the request that caused it is confirmed.
  nonisolated func interject(_ take: @escaping @Sendable () -> [UInt8], to id: Int) {
    interjections.withLock { $0[id] = take }
    loop.wake()
  }

  private func takeInterjections() {
    for (id, take) in interjections.withLock({ exchange(&$0, with: [:]) }) {
      clients[id]?.reports = take
      takeReports(id)
    }
  }

  private func takeReports(_ id: Int) {
    guard let client = clients[id], client.takesLine, let take = client.reports.take() else { return }
    client.append(take())
    try? kick(id)
  }

  /// Waits until little is left for the client to read. Only its answer may wait, so at most one does.
  func room(for id: Int) async throws {
    guard let client = clients[id] else { throw CancellationError() }
    guard client.pages != nil || client.backlog >= Self.outputMark else { return }
    let isThere = await withUnsafeContinuation { clients[id]?.waiter = $0 }
    guard isThere else { throw CancellationError() }
  }

  /// Writes unless the socket is known to be full, or further answers can join this one.
  private func kick(_ id: Int) throws {
    guard let client = clients[id] else { throw CancellationError() }
    if client.isKeptOpen, client.input.count > 0 || client.isBatch, client.backlog < Self.outputMark {
      client.fill(upTo: Self.outputMark)
      client.isCorked = true
      changed.insert(id)
    } else if !client.isBlocked {
      writeOutgoing(id)
    }
    guard clients[id] != nil else { throw CancellationError() }
  }

  /// Continues with the next request, or ends the connection.
  private func finish(_ id: Int) {
    guard clients[id]?.isKeptOpen == true else { return endAfterOutput(id) }
    change(id) { ($0.stage, $0.isBatch) = (.line, false) }
    proceed(id)
  }

  /// Ends a connection when all is sent.
  private func endAfterOutput(_ id: Int) {
    change(id) { $0.stage = .answered }
    if clients[id]?.isIdle == true { drop(id) }
  }

  /// Writes as much as the socket accepts now.
  private func writeOutgoing(_ id: Int) {
    guard let client = clients[id] else { return }
    client.fill(upTo: Self.outputMark)
    guard client.backlog > 0 else { return }
    let count = client.outgoing.withUnsafeBytes { bytes in
      write(client.descriptor, bytes.baseAddress?.advanced(by: client.taken), client.backlog)
    }
    guard count > 0 || errno == EAGAIN || errno == EINTR else { return drop(id) }
    if count > 0 { client.take(count) }
    client.fill(upTo: Self.outputMark)
    if client.pages == nil, client.backlog < Self.outputMark {
      client.waiter.take()?.resume(returning: true)
    }
    if client.isIdle {
      client.isBlocked = false
      if !client.isAsking { client.deadline = .never }
      if case .answered = client.stage { drop(id) }
    } else {
      client.isBlocked = true
      if !client.mayPause, count > 0 || client.deadline == .never { client.deadline = now + patience }
    }
    if client.isKeptOpen || !client.isIdle { changed.insert(id) }
  }
}

// Answers that keep reading from their clients.
extension ControlServer {
  /// Returns the next bytes that a client has sent after its request; nil at the end of its input.
  func receive(from id: Int) async throws -> [UInt8]? {
    while let client = clients[id] {
      client.isDuplex = true
      changed.insert(id)
      if client.input.count > 0 { return client.input.take(client.input.count) }
      if client.hasEnded { return nil }
      await withUnsafeContinuation { client.reader = $0 }
    }
    throw CancellationError()
  }

  /// Queues a line and its payload for the loop's next step, which writes all that is queued at once.
  func queue(_ line: [UInt8], _ payload: [UInt8], to id: Int) {
    guard let client = clients[id] else { return }
    client.append(line)
    client.append(payload)
    changed.insert(id)
  }

  /// Reads nothing more from a client.
  func endInput(of id: Int) {
    guard let client = clients[id] else { return }
    (client.input, client.hasEnded) = (ControlInput(), true)
    changed.insert(id)
  }
}
