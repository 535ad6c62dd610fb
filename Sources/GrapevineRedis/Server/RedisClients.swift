// The connections of a server: their output, their deadlines and their memory.

import GrapevineBacklog
import GrapevineCore

/// All clients. It closes those that leave too much unread.
final class RedisClients {
  private let rules: RedisRules
  private unowned(unsafe) let host: any RedisHost
  private let meter: OutputMeter = OutputMeter()
  private let pages = BacklogMeter()
  /// A record has the channel and the payload, which are the same for every pattern and both versions of RESP.
  private var backlog = SharedBacklog(sizes: SharedBacklog.pageBytes...SharedBacklog.pageBytes)
  @exclusivity(unchecked) private var all: [Int: RedisClient] = [:]
  private var lastID: Int = 0
  /// Clients with new output or a new phase, and closed ones that still have their subscriptions.
  @exclusivity(unchecked) private var touched: [RedisClient] = []
  @exclusivity(unchecked) private var closed: [RedisClient] = []
  private var deadlines: [Int: Instant] = [:]
  /// No deadline is earlier.
  private(set) var nextDeadline: Instant = .never
  /// The clients that have not sent the password.
  private(set) var strangers: Set<Int> = []
  /// The memory of requests, and of subscriptions.
  @exclusivity(unchecked) private(set) var inputBytes: Int = 0
  @exclusivity(unchecked) var subscriptionBytes: Int = 0
  /// The most that the system's buffers of all connections can hold; `measureSockets` finds what they do hold.
  @exclusivity(unchecked) private var socketBytes: Int = 0
  private(set) var closedSlow: Int = 0
  /// Whether `writeBriefly` runs.
  @exclusivity(unchecked) private var isBrief: Bool = false

  /// The least time between two scans of the deadlines. Chosen here.
  private static let tick: Nanoseconds = 100_000_000

  init(_ rules: RedisRules, host: any RedisHost) { (self.rules, self.host) = (rules, host) }

  var count: Int { all.count }
  var values: [RedisClient] { Array(all.values) }
  var tableBytes: Int { subscriptionBytes + all.count * RedisRules.clientBytes }
  var memory: Int { tableBytes + inputBytes + outputBytes + socketBytes }
  var outputBytes: Int { meter.bytes + pages.bytes }
  /// The connections so far.
  var total: Int { lastID }

  subscript(id: Int) -> RedisClient? { all[id] }

  func add(peer: String) -> RedisClient {
    lastID += 1
    let client: RedisClient = RedisClient(id: lastID, peer: peer, meter)
    all[lastID] = client
    return client
  }

  /// Sets whether a client must send the password.
  func setStranger(_ isStranger: Bool, _ client: RedisClient, now: Instant) {
    guard isStranger != (client.loginCommands != nil) else { return }
    client.loginCommands = isStranger ? RedisRules.loginCommands : nil
    if isStranger { strangers.insert(client.id) } else { strangers.remove(client.id) }
    setDeadline(isStranger ? now + RedisRules.loginTime : nil, of: client)
  }

  func setDeadline(_ deadline: Instant?, of client: RedisClient) {
    deadlines[client.id] = deadline
    nextDeadline = min(nextDeadline, deadline ?? .never)
  }

  /// Removes the deadlines that have passed, and returns their clients.
  func takeOverdue(now: Instant) -> [RedisClient] {
    guard now >= nextDeadline else { return [] }
    let overdue: [Int] = deadlines.filter { $0.value <= now }.keys.sorted()
    for id in overdue { deadlines[id] = nil }
    nextDeadline = max(deadlines.values.min() ?? .never, now + Self.tick)
    return overdue.compactMap { all[$0] }
  }

  /// Counts the memory of a client's requests anew.
  func charge(_ client: RedisClient) {
    let footprint: Int = client.footprint
    (inputBytes, client.inputCharge) = (inputBytes + footprint - client.inputCharge, footprint)
  }

  /// Counts memory of a request that no client holds any more.
  func charge(bytes: Int) { inputBytes += bytes }

  /// Schedules a client for `flush`.
  func touch(_ client: RedisClient) {
    guard !client.isTouched else { return }
    client.isTouched = true
    touched.append(client)
  }

  /// Closes a connection at once. `takeClosed` returns the client, so a loop over subscribers may call this.
  ///
  /// - Parameter discards: Whether the system drops the bytes that it has accepted. It always does when output is cut short.
  func close(_ client: RedisClient, discards: Bool = false) {
    guard all.removeValue(forKey: client.id) != nil else { return }
    (client.phase, client.input, client.transaction, client.counts) = (
      .closed, RequestParser(), nil, PendingCounts()
    )
    let discards: Bool = discards || client.output.count > 0
    client.output.removeAll()
    setSocketCharge(0, of: client)
    charge(client)
    deadlines[client.id] = nil
    strangers.remove(client.id)
    closed.append(client)
    host.close(client.id, discards: discards)
  }

  func takeClosed() -> RedisClient? { closed.popLast() }
}

// Output.
extension RedisClients {
  func makeOutput() -> ClientOutput { ClientOutput(meter) }

  /// Copies a long message for all its subscribers; returns nil when it cannot fit.
  func makeBlock(_ bytes: UnsafeRawBufferPointer) -> OutputBlock? {
    guard tableBytes + inputBytes + bytes.count <= rules.memory else { return nil }
    makeRoom(for: bytes.count)
    return OutputBlock(Array(bytes), meter)
  }

  /// Copies the body of a short message for all subscribers that are behind; returns nil when a long name of a channel makes it too long.
  func share(_ body: UnsafeRawBufferPointer) -> SharedRecords? {
    guard body.count <= SharedBacklog.pageBytes / 4 else { return nil }
    return backlog.append(length: body.count, pages) { $0.copyMemory(from: body) }
  }

  /// Returns whether a client may get more output. One that has left too much unread is closed.
  func admitsOutput(_ client: RedisClient, now: Instant) -> Bool {
    guard client.unread > CatchUp.limit else { return client.isOpen }
    send(client)
    if client.catchUp.isTooSlow(unread: client.unread, now: now) {
      closeSlow(client, "the limit is \(CatchUp.limit)")
    }
    return client.isOpen
  }

  /// Handles new output of a client.
  func didAppend(to client: RedisClient) {
    touch(client)
    if client.output.count >= ClientOutput.blockBytes, !client.watched.writing { send(client) }
    if memory > rules.memory { makeRoom(for: 0) }
  }

  /// Sends what the clients have been given, and updates what the host watches.
  func flush() {
    if memory > rules.memory { makeRoom(for: 0) }
    var next: Int = 0
    while next < touched.count {
      let client: RedisClient = touched[next]
      (client.isTouched, next) = (false, next + 1)
      if client.watched.writing { watch(client) } else { send(client) }
      if memory > rules.memory { makeRoom(for: 0) }
    }
    touched.removeAll(keepingCapacity: true)
  }

  /// Sends the output of `body`, and leaves the work that grows with all clients or subscriptions to the next turn.
  ///
  /// - Returns: False when `body` does, or when such work is due.
  func writeBriefly(_ body: () -> Bool) -> Bool {
    guard touched.isEmpty else { return false }
    isBrief = true
    defer { isBrief = false }
    let isDone: Bool = body()
    flush()
    return isDone && closed.isEmpty && memory <= rules.memory
  }

  /// Sends as much of a client's output as its connection accepts, up to its share of the memory.
  ///
  /// The rest waits until the connection has room again. A long message for many subscribers thus stays one copy.
  func send(_ client: RedisClient) {
    guard client.phase != .closed else { return }
    let (before, share): (Int, Int) = (
      client.output.count, max(Self.leastWrite, rules.memory / 4 / all.count)
    )
    let isIntact: Bool = client.output.send(atMost: share) { host.write($0, to: client.id) }
    let sent: Int = before - client.output.count
    if sent > 0 {
      setSocketCharge(client.socketCharge + Self.charge(forBuffered: sent), of: client)
      client.catchUp.didRead(leaving: client.output.count)
    }
    if !isIntact || client.phase == .closing && client.output.count == 0 && client.counts.isEmpty {
      close(client)
    }
    watch(client)
  }

  private func watch(_ client: RedisClient) {
    let wanted: (reading: Bool, writing: Bool) = (client.phase == .ready, client.output.count > 0)
    guard client.phase != .closed, wanted != client.watched else { return }
    // Its requests now collect in the system's buffer.
    if !wanted.reading {
      setSocketCharge(max(client.socketCharge, Int(RedisRules.receiveBufferBytes)), of: client)
    }
    client.watched = wanted
    host.watch(client.id, reading: wanted.reading, writing: wanted.writing)
  }

  /// Sends the output that empty connections accept, and then closes the clients that hold the most until some bytes fit.
  private func makeRoom(for bytes: Int) {
    guard memory + bytes > rules.memory, !isBrief else { return }
    measureSockets()
    for client in values where client.unread > 0 && client.socketCharge == 0 {
      send(client)
      measureSocket(of: client)
    }
    let holding: [(client: RedisClient, bytes: Int)] = all.values.map {
      ($0, max($0.unread, $0.output.pageBytes - SharedBacklog.pageBytes) + $0.socketCharge)
    }
    for (client, _) in holding.filter({ $0.bytes > 0 }).sorted(by: { $0.bytes > $1.bytes }) {
      // An eighth more, so that the next message does not scan all clients again.
      guard memory + bytes > rules.memory - rules.memory / 8 else { return }
      closeSlow(client, "further output would exceed the \(rules.memory) bytes of all clients (--memory)")
    }
  }

  private func closeSlow(_ client: RedisClient, _ limit: String) {
    host.report(
      "\(client.label) was closed: it has left \(client.unread + client.socketCharge) bytes unread, and \(limit)"
    )
    closedSlow += 1
    close(client, discards: true)
  }
}

// The system's buffers. Asking for their contents costs a system call, so writes are added up until the memory seems full.
extension RedisClients {
  /// The least share of a client. Chosen here: most messages then need one write.
  private static var leastWrite: Int { 8 << 10 }

  /// Returns the memory of buffered bytes. Chosen here: the system allocates whole pages, and a header for each write.
  private static func charge(forBuffered bytes: Int) -> Int { bytes == 0 ? 0 : bytes + bytes / 4 + 1_024 }

  /// Replaces the sums of writes by what the connections hold.
  func measureSockets() {
    for client in all.values where client.socketCharge > 0 { measureSocket(of: client) }
  }

  private func measureSocket(of client: RedisClient) {
    guard client.phase != .closed else { return }
    setSocketCharge(Self.charge(forBuffered: host.bufferedBytes(of: client.id)), of: client)
  }

  private func setSocketCharge(_ charge: Int, of client: RedisClient) {
    (socketBytes, client.socketCharge) = (socketBytes + charge - client.socketCharge, charge)
  }
}
