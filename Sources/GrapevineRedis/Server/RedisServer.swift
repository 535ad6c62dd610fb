// Redis' publish and subscribe, as a state machine: connections, their bytes, messages and the time are its input.

import Grapevine
import GrapevineCore
import GrapevineTransport

/// Runs the requests of clients in turns. It opens no socket and reads no clock.
///
/// A driver sets `now`, passes on what has happened, and calls `advance`. Here and in its parts, the fields that each message uses have no
/// runtime exclusivity checks, which took a sixth of the time.
final class RedisServer {
  let rules: RedisRules
  unowned(unsafe) let host: any RedisHost
  let clients: RedisClients
  @exclusivity(unchecked) var table: SubscriptionTable
  @exclusivity(unchecked) var publishing: Publishing = Publishing()
  @exclusivity(unchecked) var reply: ReplyWriter = ReplyWriter()
  @exclusivity(unchecked) var counted: RedisCounters = RedisCounters()
  @exclusivity(unchecked) var reach: ClusterReach = ClusterReach()
  /// The client of each count that other agents have not answered, and the ticket of the last count.
  var counting: (clients: [Int: Int], last: Int) = ([:], 0)
  @exclusivity(unchecked) var commandCount: Int = 0
  let startedAt: Instant
  var now: Instant
  /// The commands and deliveries so far, and other work in the same unit.
  @exclusivity(unchecked) var work: Int = 0
  private var yielded: FrontQueue<RedisClient> = FrontQueue()
  private var awaitingRoom: [RedisClient] = []
  /// The memory of all requests at which the first of those has room.
  private var roomAt: Int = 0
  private var fills = FillWatch()

  /// The work after which others have their turn. Chosen here: a few milliseconds.
  static let turn: Int = 8_192
  /// The work that the node's thread does at most for one batch of messages. Chosen here: so many writes take about as long as a wake-up.
  static let briefTurn: Int = 16
  /// The most bytes that are read at once. Chosen here: as much as a socket usually has.
  static let readLimit: Int = 64 << 10

  /// - Parameter filter: Gets the topics that have a subscriber.
  init(
    _ rules: RedisRules, host: any RedisHost, filter: TopicFilter = TopicFilter(), now: Instant = Instant()
  ) {
    (table, startedAt, self.now) = (SubscriptionTable(filter), now, now)
    (self.rules, self.host, clients) = (rules, host, RedisClients(rules, host: host))
  }

  deinit { for client in clients.values { table.removeAll(of: client) } }

  var counters: RedisCounters {
    clients.measureSockets()
    var counters: RedisCounters = counted
    (counters.connections, counters.subscriptions) = (clients.count, table.count)
    (counters.memoryBytes, counters.closedSlow) = (clients.memory, clients.closedSlow)
    counters.fillPercent = fill.percent
    return counters
  }

  /// The number of clients, or their memory with that of the subscriptions, whichever is nearer to its limit.
  private var fill: TableFill {
    let (name, remedy): (String, String) = (
      "redisClients", "spread the clients over more agents, or raise --memory"
    )
    let number = TableFill(name, used: clients.count, of: RedisRules.clients, remedy: remedy)
    let memory = TableFill(name, used: clients.tableBytes, of: rules.tables, remedy: remedy)
    return number.percent > memory.percent ? number : memory
  }

  /// Warns when clients and subscriptions approach their limits.
  func checkFill() { if let notice = fills.check(fill) { host.report(notice.description) } }

  /// When `advance` is due at the latest.
  var nextDeadline: Instant {
    yielded.count > 0 || hasNewRoom ? Instant() : min(clients.nextDeadline, reach.deadline)
  }

  /// Adds a client, and returns its number; nil when there is no room.
  ///
  /// Clients without the password displace each other, so they keep nobody out.
  func connect(peer: String) -> Int? {
    func isFull() -> Bool {
      clients.count >= RedisRules.clients || clients.tableBytes + RedisRules.clientBytes > rules.tables
    }
    if isFull() || clients.strangers.count >= rules.strangers,
      let oldest = clients.strangers.min().flatMap({ clients[$0] })
    {
      drop(oldest, "it had not sent the password when others connected")
    }
    guard !isFull() else {
      counted.connectionsRefused += 1
      host.report(
        "a Redis client (\(peer)) was refused: there are \(clients.count). The limit is \(RedisRules.clients), or fewer "
          + "when they and their subscriptions need more than \(rules.tables) bytes (--memory)")
      return nil
    }
    let client: RedisClient = clients.add(peer: peer)
    clients.setStranger(rules.password != nil, client, now: now)
    checkFill()
    return client.id
  }

  /// Returns how many bytes of a client may be read now.
  func readSize(of id: Int) -> Int {
    guard let client = clients[id], client.phase == .ready else { return 0 }
    let isScarce: Bool = client.loginCommands != nil || clients.inputBytes > rules.input / 2
    let missing: Int = client.input.missingBytes
    // The memory of a long word is reserved, with the allowance behind it.
    let isReserved: Bool = isScarce || missing > 0 && client.input.count > Self.readLimit
    return isReserved ? min(Self.readLimit, max(missing, RequestParser.allowance)) : Self.readLimit
  }

  /// Handles bytes of a client.
  func receive(_ bytes: UnsafeRawBufferPointer, from id: Int) {
    guard let client = clients[id], client.isOpen else { return }
    client.input.append(bytes)
    client.heardAt = now
    run(client)
  }

  /// Handles the end of a client's bytes. It may still read its replies.
  func didEnd(_ id: Int) {
    if let client = clients[id] { finish(client) }
  }

  /// Handles room in a client's connection.
  func didDrain(_ id: Int) {
    if let client = clients[id] { clients.send(client) }
  }

  /// Does the work that is due, and sends all output.
  func advance() {
    for _ in 0..<min(yielded.count, 16) { yielded.popFirst().map { resume($0, from: .yielded) } }
    if hasNewRoom { exchange(&awaitingRoom, with: []).forEach(retry) }
    clients.takeOverdue(now: now).forEach(expire)
    checkReach()
    clients.flush()
    while let client = clients.takeClosed() { table.removeAll(of: client) }
    clients.subscriptionBytes = table.bytes
  }

  /// Sends what connections accept at once, and closes them.
  func closeAll() {
    for client in clients.values {
      clients.send(client)
      clients.close(client)
    }
    advance()
  }

  /// Closes a client after its last reply.
  func finish(_ client: RedisClient) {
    guard client.isOpen else { return }
    table.removeAll(of: client)
    (client.phase, client.transaction) = (.closing, nil)
    if client.loginCommands == nil { clients.setDeadline(now + RedisRules.loginTime, of: client) }
    clients.touch(client)
  }

  /// Closes a client that breaks the rules.
  func drop(_ client: RedisClient, _ reason: String) {
    counted.closedInvalid += 1
    host.report("\(client.label) was closed: \(reason)")
    guard client.counts.isEmpty else { return finish(client) }
    clients.send(client)
    clients.close(client)
  }

  /// Sends the reply that `body` writes.
  func answer(_ client: RedisClient, _ body: (inout ReplyWriter) -> Void) {
    guard clients.admitsOutput(client, now: now) else { return }
    reply.begin(isVersion3: client.isVersion3)
    body(&reply)
    work += 1 + reply.bytes.count / 256
    (client.counts.following ?? client.output).append(reply.bytes)
    reply.release()
    clients.didAppend(to: client)
  }

  static func tooLong(limit: Int) -> String {
    "ERR a message or command has at most \(limit) bytes here (--message-limit, --memory)"
  }

  /// Answers with an error. A transaction with a refused command does not run.
  func refuse(_ client: RedisClient, _ error: String) {
    counted.commandsRefused += 1
    client.transaction?.hasFailed = true
    answer(client) { $0.error(error) }
  }
}

// Turns.
extension RedisServer {
  /// Runs the requests of a client whose wait has ended.
  func resume(_ client: RedisClient, from phase: RedisClient.Phase) {
    guard client.phase == phase else { return }
    (client.phase, client.heardAt) = (.ready, now)
    run(client)
  }

  private func run(_ client: RedisClient) {
    let end: Int = work + Self.turn
    clients.charge(client)
    while client.phase == .ready, client.isExecuting ? stepTransaction(client) : step(client) {
      guard work >= end, client.phase == .ready else { continue }
      client.phase = .yielded
      yielded.append(client)
    }
    clients.charge(client)
    clients.touch(client)
  }

  private func limits(of client: RedisClient) -> RequestParser.Limits {
    guard client.loginCommands == nil else {
      return RequestParser.Limits(
        words: 10, word: RedisRules.passwordLimit, request: RequestParser.allowance, room: 0)
    }
    return RequestParser.Limits(
      words: RedisRules.words, word: rules.message, request: rules.request,
      room: room(for: client))
  }

  /// Handles a client's first request, and returns whether another may follow.
  private func step(_ client: RedisClient) -> Bool {
    switch client.input.next(within: limits(of: client)) {
    case .incomplete: return false
    case .request:
      if execute(client.input, of: client), client.phase != .closed { client.input.consume() }
    case .lacksRoom:
      clients.setDeadline(now + RedisRules.roomTime, of: client)
      awaitRoom(client)
    case .tooLong(let limit):
      refuse(client, Self.tooLong(limit: limit))
      if client.loginCommands != nil { drop(client, "it sent a long command without the password") }
    case .invalid(let reason):
      refuse(client, "ERR Protocol error: \(reason)")
      drop(client, "it does not speak Redis' protocol: \(reason)")
    }
    return true
  }

  private var hasNewRoom: Bool { !awaitingRoom.isEmpty && clients.inputBytes <= roomAt }

  /// Returns the bytes by which a client's request may grow. One that is nearly alone may have any length within the limits.
  private func room(for client: RedisClient) -> Int {
    clients.inputBytes - client.inputCharge <= rules.input / 8 ? .max : rules.input - clients.inputBytes
  }

  private func awaitRoom(_ client: RedisClient) {
    let level: Int = max(rules.input - client.input.wantedRoom, client.inputCharge + rules.input / 8)
    (roomAt, client.phase) = (awaitingRoom.isEmpty ? level : max(roomAt, level), .awaitingRoom)
    awaitingRoom.append(client)
  }

  private func retry(_ client: RedisClient) {
    guard client.phase == .awaitingRoom else { return }
    guard client.input.wantedRoom <= room(for: client) else { return awaitRoom(client) }
    clients.setDeadline(nil, of: client)
    resume(client, from: .awaitingRoom)
  }

  private func expire(_ client: RedisClient) {
    if client.phase == .closing { return clients.close(client) }
    if client.loginCommands != nil { return drop(client, "it has not sent the password in time") }
    guard client.phase == .awaitingRoom else { return }
    dropStalled(for: client)
    // Publishers that wait for the node release their memory later.
    guard !publishing.isWaiting, client.input.wantedRoom > room(for: client) else {
      return clients.setDeadline(now + RedisRules.roomTime, of: client)
    }
    awaitingRoom.removeAll { $0 === client }
    host.report(
      "\(client.label) has a command refused: others use the \(rules.input) bytes for commands (--memory)")
    refuse(client, "OOM other clients use all memory for commands: try again, or raise --memory")
    guard client.input.skip() else { return finish(client) }
    resume(client, from: .awaitingRoom)
  }

  /// Closes clients that hold memory for a command and have long sent nothing, until another client has room.
  private func dropStalled(for waiting: RedisClient) {
    let stalled: [RedisClient] = clients.values.filter {
      $0.phase == .ready && $0.inputCharge > 0 && now >= $0.heardAt + RedisRules.roomTime
    }
    for client in stalled.sorted(by: { $0.inputCharge > $1.inputCharge }) {
      guard waiting.input.wantedRoom > room(for: waiting) else { return }
      drop(
        client, "it has stopped within a command, whose \(client.inputCharge) bytes others need (--memory)")
    }
  }
}
