// The server of the control socket. No client can harm the agent or hold it up.
//
// It has an event loop of its own, apart from the node's, which reads, writes and runs the answers. A client that is
// slow, silent or malicious costs a slot, some bytes and some seconds, all of them bounded.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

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
  /// Clients with long answers at once.
  private let longLimit: Int
  /// Time to send a request with its value, and to read some of the waiting bytes.
  private let patience: Nanoseconds
  private let loop: EventLoop
  private var clients: [Int: ControlClient] = [:]
  private var nextClient = 0
  /// Watches the socket and the clients, with their ids as tags.
  private let ready: ReadyQueue
  /// This server from `start` to `stop`: the loop does not keep its client alive.
  private var running: ControlServer?
  /// When the clients must be checked for timeouts, held requests and changed interests.
  private var reviewAt = Instant()
  /// When to check whether the socket's file exists.
  private var socketCheckAt = Instant()
  /// Until when no client is accepted, because the process has no descriptors left.
  private var acceptsFrom = Instant(nanoseconds: 0)
  private var scratch = [UInt8](repeating: 0, count: 64 << 10)

  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  /// Creates a server, which begins with `start`.
  ///
  /// - Parameters:
  ///   - patience: The timeout of a client that makes no progress. Chosen here: 10 s; a program that pauses for a moment needs far less.
  ///   - longLimit: Clients with long answers at once. Chosen here: half of the files that the process may open.
  ///   - renew: Creates the socket again after it was removed; returns nil when that is not possible now.
  init(
    _ socket: ControlSocket, requests: [ControlRequest], patience: Nanoseconds = 10_000_000_000,
    longLimit: Int = OpenFiles.limit / 2, renew: @escaping @Sendable () -> ControlSocket? = { nil }
  ) throws(TransportError) {
    self.socket = socket
    self.requests = requests
    self.patience = patience
    self.longLimit = longLimit
    self.renew = renew
    ready = try ReadyQueue()
    loop = try EventLoop(name: "control")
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
      if readable { server.serveReady() }
      if server.socketCheckAt <= server.now { server.checkSocket() }
      if server.reviewAt <= server.now { server.reviewClients() }
      return EventLoopWait(deadline: min(server.reviewAt, server.socketCheckAt))
    }
  }

  /// Accepts, reads and writes where the descriptors allow it.
  private func serveReady() {
    for index in 0..<ready.look() {
      let event = ready.event(index)
      if event.tag == Self.socketTag { acceptAll() } else { serve(Int(event.tag), event) }
    }
    scheduleReview()
  }

  private func scheduleReview() { reviewAt = Instant() }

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
    socket = made
    scheduleReview()
  }

  /// Drops the clients that timed out, continues held requests, and updates what the loop waits for.
  private func reviewClients() {
    let time = now
    for (id, client) in clients where client.deadline <= time {
      let isHeld = client.held != nil
      if client.isAsking {
        refuse(
          id,
          client.missing
            ?? (isHeld ? "\(Self.clientLimit) others are being answered" : "no request was received")
        )
      }
      drop(id)
    }
    takeHeld()
    let accepts = acceptsFrom <= time
    ready.change(socket.descriptor, tag: Self.socketTag, readable: accepts, writable: false)
    reviewAt = accepts ? .never : acceptsFrom
    for (id, client) in clients {
      reviewAt = min(reviewAt, client.deadline)
      guard client.watched != client.interest else { continue }
      clients[id]?.watched = client.interest
      ready.change(
        client.descriptor, tag: UInt64(id), readable: client.interest.reads, writable: client.interest.writes)
    }
  }
}

// Connections and requests.
extension ControlServer {
  private func acceptAll() {
    // A limited number at once, so that connected clients get their answers.
    for _ in 0..<Self.newcomerLimit {
      guard OpenFiles.hasRoom(copying: socket.descriptor, leaving: Self.filesLeft) else {
        acceptsFrom = now + 1_000_000_000
        return
      }
      let descriptor = UnixSocket.accept(socket.descriptor)
      if descriptor == -EINTR || descriptor == -ECONNABORTED { continue }
      guard descriptor >= 0 else {
        if descriptor != -EAGAIN { acceptsFrom = now + 1_000_000_000 }
        return
      }
      nextClient += 1
      clients[nextClient] = ControlClient(descriptor: descriptor, deadline: now + patience)
      guard ready.add(descriptor, tag: UInt64(nextClient), readable: true, writable: false) else {
        refuse(nextClient, "the agent cannot watch another connection: try again later")
        return drop(nextClient)
      }
      guard clients.values.count(where: { $0.isNewcomer }) > Self.newcomerLimit else { continue }
      refuse(nextClient, "\(Self.newcomerLimit) other clients have sent no request yet: try again later")
      drop(nextClient)
    }
  }

  private func serve(_ id: Int, _ event: ReadyQueue.Event) {
    if event.writable { writeOutgoing(id) }
    // Only a field is read: a copy of the client would make every later change copy its bytes.
    guard event.readable, let reads = clients[id]?.interest.reads else { return }
    // A descriptor that is not watched for reading is readable when the client has disconnected.
    if reads { readRequest(id) } else { drop(id) }
  }

  /// Ends a connection and the task that writes to it.
  private func drop(_ id: Int) {
    guard let client = clients.removeValue(forKey: id) else { return }
    client.answer?.cancel()
    client.waiter?.resume(returning: false)
    // A connection that ends with bytes unread looks broken at the other end, which should read its answer.
    _ = scratch.withUnsafeMutableBytes { read(client.descriptor, $0.baseAddress, $0.count) }
    closeWatched(client.descriptor)
    acceptsFrom = Instant()
    scheduleReview()
  }

  /// Sends an error instead of an answer, as far as the socket accepts it now.
  private func refuse(_ id: Int, _ error: String, reason: String? = nil) {
    var writer = JSONWriter()
    writer.object { object in
      object.field("error", error)
      if let reason { object.field("reason", reason) }
    }
    clients[id]?.outgoing += writer.bytes
    writeOutgoing(id)
  }

  private func readRequest(_ id: Int) {
    guard let descriptor = clients[id]?.descriptor else { return }
    let count = scratch.withUnsafeMutableBytes { read(descriptor, $0.baseAddress, $0.count) }
    guard count > 0 else {
      guard count == 0 || (errno != EAGAIN && errno != EINTR) else { return }
      // A last line needs no end.
      if let line = clients[id]?.incoming, !line.isEmpty, clients[id]?.announced == nil {
        takeBytes(id, [UInt8(ascii: "\n")])
        guard clients[id]?.isAsking == true, clients[id]?.held == nil else { return }
      }
      if let missing = clients[id]?.missing { refuse(id, missing) }
      return drop(id)
    }
    takeBytes(id, scratch[..<count])
  }

  /// Handles bytes that were received from a client.
  private func takeBytes(_ id: Int, _ bytes: ArraySlice<UInt8>) {
    var part = bytes
    if clients[id]?.announced == nil {
      let stop = part.firstIndex(of: UInt8(ascii: "\n"))
      clients[id]?.incoming += part[..<(stop ?? part.endIndex)]
      guard let line = clients[id]?.incoming, line.count <= ControlLine.lineLimit else {
        refuse(id, "a request has at most \(ControlLine.lineLimit) bytes")
        return drop(id)
      }
      guard let stop else { return }
      clients[id]?.incoming = []
      guard hasRoom(for: line) else {
        clients[id]?.held = line + part[stop...]
        return
      }
      take(id, line)
      part = part[(stop + 1)...]
    }
    takeValue(id, part)
  }

  /// Whether the request at the start of some bytes can be answered now. Writes that wait for the node keep no read out, and
  /// long answers have a limit of their own.
  private func hasRoom(for bytes: [UInt8]) -> Bool {
    let name =
      ControlLine.words(of: bytes.prefix { $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\r") })?.first
      ?? []
    let request = requests.first { $0.name.utf8.elementsEqual(name) }
    if let request, request.isLong, request.valueLength == nil { return true }
    let isWrite = request?.isWrite ?? false
    return clients.values.count { $0.isBusy && $0.isWrite == isWrite } < Self.clientLimit
  }

  /// Continues requests that waited for others, in the order in which their clients connected.
  private func takeHeld() {
    for id in clients.filter({ $0.value.held != nil }).keys.sorted() {
      guard let bytes = clients[id]?.held, hasRoom(for: bytes) else { continue }
      clients[id]?.held = nil
      takeBytes(id, bytes[...])
    }
  }

  /// Finds the request, and starts its answer unless a value follows.
  ///
  /// A client that has disconnected has reported to its user that the agent does not answer. Its request is not carried out later.
  private func take(_ id: Int, _ line: [UInt8]) {
    guard let descriptor = clients[id]?.descriptor, !UnixSocket.hasHungUp(descriptor) else { return drop(id) }
    guard var words = ControlLine.words(of: line.last == UInt8(ascii: "\r") ? line.dropLast() : line[...])
    else {
      refuse(id, ControlLine.malformed)
      return drop(id)
    }
    let name = words.isEmpty ? [] : words.removeFirst()
    guard let request = requests.first(where: { $0.name.utf8.elementsEqual(name) }) else {
      let known = requests.map(\.usage).joined(separator: ", ")
      refuse(id, "unknown request \(quoted(String(decoding: name, as: UTF8.self))); allowed are \(known)")
      return drop(id)
    }
    clients[id]?.isWrite = request.isWrite
    guard let valueLength = request.valueLength else { return begin(id, request, ControlCall(words: words)) }
    do {
      clients[id]?.announced = (request, words, try valueLength(words))
    } catch {
      refuse(id, "\(error)", reason: (error as? ControlFailure)?.reason)
      drop(id)
    }
  }

  /// Bytes of a value after which there is time for more. Chosen here: the most that a value of a tuple has by default.
  private static let renewal = 64 << 10

  /// Receives a part of a value, and starts the answer when it is complete.
  ///
  /// The time limit starts with the connection, and again with every so many bytes. Programs on this machine send at
  /// once, but a large message may need longer on a busy one.
  private func takeValue(_ id: Int, _ part: ArraySlice<UInt8>) {
    guard let (request, words, length) = clients[id]?.announced else { return }
    let before = clients[id]?.incoming.count ?? 0
    clients[id]?.incoming += part
    if before / Self.renewal != (before + part.count) / Self.renewal {
      clients[id]?.deadline = now + patience
    }
    guard let client = clients[id], client.incoming.count >= length else { return }
    guard client.incoming.count == length else {
      refuse(id, "the value was announced with \(length) bytes, and more were received: nothing was done")
      return drop(id)
    }
    clients[id]?.announced = nil
    clients[id]?.incoming = []
    begin(id, request, ControlCall(words: words, value: client.incoming))
  }

  /// Starts the task that answers a request.
  private func begin(_ id: Int, _ request: ControlRequest, _ call: ControlCall) {
    guard !request.isLong || clients.values.count(where: { $0.isLong }) < longLimit else {
      refuse(id, "\(longLimit) others are watching or waiting, half as many as the agent may open files")
      return drop(id)
    }
    clients[id]?.isLong = request.isLong
    clients[id]?.mayPause = request.mayPause
    clients[id]?.deadline = .never
    let answer = ControlAnswer(server: self, client: id)
    clients[id]?.answer = Task(executorPreference: loop) {
      do {
        try await request.answer(call, answer)
      } catch is CancellationError {
        return await self.drop(id)
      } catch {
        let reason = (error as? ControlFailure)?.reason
        try? await answer.post { writer in
          writer.object { object in
            object.field("error", "\(error)")
            if let reason { object.field("reason", reason) }
          }
        }
      }
      await self.finish(id)
    }
  }
}

// Answers.
extension ControlServer {
  /// Sends a list, page by page as the client reads it; later posts follow it.
  func list(for id: Int, pages: @escaping @Sendable (Int) -> [UInt8]?) throws {
    clients[id]?.pages = pages
    try kick(id)
  }

  /// Queues bytes for a client, or drops it when more than the limit would wait then.
  func post(_ bytes: [UInt8], to id: Int, limit: Int? = outputLimit) throws {
    guard let client = clients[id] else { throw CancellationError() }
    let waiting = client.pages == nil ? client.backlog : client.later.count
    if let limit, waiting + bytes.count > limit {
      drop(id)
      throw CancellationError()
    }
    clients[id]?.append(bytes)
    try kick(id)
  }

  /// Bytes that may wait for a client that pauses. Chosen here: more than many short messages need together.
  private static let pauseLimit = 1 << 20

  /// Sends the results of `next` until it returns nil, at the client's pace.
  ///
  /// All of it runs on this actor: for short messages, changes between executors would cost more than the rest.
  func follow(_ next: nonisolated(nonsending) @Sendable () async -> [UInt8]?, for id: Int) async throws {
    while let bytes = await next() {
      guard bytes.count > Self.pauseLimit else {
        try await room(for: id)
        try post(bytes, to: id, limit: nil)
        continue
      }
      // A client that stops within a long line keeps that in memory.
      clients[id]?.mayPause = false
      for start in stride(from: 0, to: bytes.count, by: Self.outputMark) {
        try await room(for: id)
        try post(Array(bytes[start..<min(start + Self.outputMark, bytes.count)]), to: id, limit: nil)
      }
      clients[id]?.mayPause = true
      clients[id]?.deadline = .never
    }
  }

  /// Waits until little is left for the client to read. Only its answer may wait, so at most one does.
  func room(for id: Int) async throws {
    guard let client = clients[id] else { throw CancellationError() }
    guard client.pages != nil || client.backlog >= Self.outputMark else { return }
    let isThere = await withUnsafeContinuation { clients[id]?.waiter = $0 }
    guard isThere else { throw CancellationError() }
  }

  /// Writes unless the socket is known to be full.
  private func kick(_ id: Int) throws {
    if clients[id]?.isBlocked == false { writeOutgoing(id) }
    guard clients[id] != nil else { throw CancellationError() }
  }

  /// Ends the connection when all is sent.
  private func finish(_ id: Int) {
    clients[id]?.isAnswered = true
    if clients[id]?.isIdle == true { drop(id) }
  }

  /// Writes as much as the socket accepts now.
  private func writeOutgoing(_ id: Int) {
    clients[id]?.fill(upTo: Self.outputMark)
    guard let client = clients[id], client.backlog > 0 else { return }
    let count = client.outgoing.withUnsafeBytes { bytes in
      write(client.descriptor, bytes.baseAddress?.advanced(by: client.taken), client.backlog)
    }
    guard count > 0 || errno == EAGAIN || errno == EINTR else { return drop(id) }
    if count > 0 { clients[id]?.take(count) }
    clients[id]?.fill(upTo: Self.outputMark)
    guard let rest = clients[id] else { return }
    if rest.pages == nil, rest.backlog < Self.outputMark {
      clients[id]?.waiter?.resume(returning: true)
      clients[id]?.waiter = nil
    }
    if rest.isIdle {
      clients[id]?.isBlocked = false
      clients[id]?.deadline = .never
      if rest.isAnswered { drop(id) }
    } else {
      clients[id]?.isBlocked = true
      if !rest.mayPause, count > 0 || rest.deadline == .never { clients[id]?.deadline = now + patience }
      scheduleReview()
    }
  }
}
