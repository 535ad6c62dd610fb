import GrapevineBacklog
import GrapevineCore
import Testing

@testable import GrapevineRedis

/// A server whose connections and node the test controls.
private final class Bench: RedisHost {
  private let rules: RedisRules
  private(set) lazy var server = RedisServer(rules, host: self)
  /// The clients that read nothing, and whether the node accepts messages at once.
  var stuck: Set<Int> = []
  var hasRoom = true
  /// The clients that read nothing, and whose sockets accept everything.
  var buffering: Set<Int> = []
  private(set) var closed: [Int] = []
  private(set) var tickets: [Int] = []
  private(set) var published: [String] = []
  private(set) var reports: [String] = []
  private var outputs: [Int: [UInt8]] = [:]

  init(memory: Int? = nil, password: String? = nil, leastMembers: Int? = nil) {
    var rules = RedisRules(memory: memory, message: 1 << 20, password: password)
    rules.leastMembers = leastMembers.map { ($0, 10_000_000_000) }
    self.rules = rules
  }

  func write(_ bytes: UnsafeRawBufferPointer, to client: Int) -> Int? {
    guard !stuck.contains(client) else { return 0 }
    outputs[client, default: []] += bytes
    return bytes.count
  }

  func watch(_ client: Int, reading: Bool, writing: Bool) {}
  func bufferedBytes(of client: Int) -> Int { buffering.contains(client) ? outputs[client]?.count ?? 0 : 0 }
  func close(_ client: Int, discards: Bool) { closed.append(client) }
  func countSubscribers(of topics: [[UInt8]], ticket: Int) { tickets.append(ticket) }
  func report(_ text: String) { reports.append(text) }
  func publish(_ payload: [UInt8], topic: [UInt8]) {
    published.append(String(decoding: payload, as: UTF8.self))
  }

  func tryPublishing(_ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer) -> Bool {
    if hasRoom { publish(Array(payload), topic: []) }
    return hasRoom
  }

  /// Connects a client that sends some lines, and drops their replies.
  func connect(_ lines: String = "") throws -> Int {
    let client = try #require(server.connect(peer: "here"))
    _ = send(lines + "\n", from: client)
    return client
  }

  func send(_ text: String, from client: Int) -> String {
    Array(text.utf8).withUnsafeBytes { server.receive($0, from: client) }
    return read(client)
  }

  /// Returns what a client has got since the last call, with spaces for line ends.
  func read(_ client: Int) -> String {
    repeat {
      server.advance()
      server.didDrain(client)
    } while server.nextDeadline == Instant()
      || !stuck.contains(client) && server.clients[client]?.output.count ?? 0 > 0
    let bytes = outputs.removeValue(forKey: client) ?? []
    return String(decoding: bytes.filter { $0 != 13 }.map { $0 == 10 ? 32 : $0 }, as: UTF8.self)
  }

  /// Delivers as the node's thread does. Returns whether the server needs no turn, and the number of clients with unread bytes.
  func deliverBriefly(_ payload: String, in topic: String) -> (isDone: Bool, written: Int) {
    let isDone = Array(payload.utf8).withUnsafeBytes { payload in
      Array(topic.utf8).withUnsafeBytes { topic in
        server.clients.writeBriefly {
          server.deliver(payload, topic: topic, sentBy: at(100), within: RedisServer.briefTurn)
        }
      }
    }
    return (isDone, outputs.count)
  }

  func deliver(_ payload: String, in topic: String, sentAt second: UInt64 = 100) {
    Array(payload.utf8).withUnsafeBytes { payload in
      Array(topic.utf8).withUnsafeBytes {
        server.deliver(payload, topic: $0, sentBy: at(second))
      }
    }
  }
}

private func at(_ second: UInt64) -> Instant { Instant(nanoseconds: second * 1_000_000_000) }

struct BriefTurnTests {
  @Test func `a short message for few subscribers is written at once`() throws {
    let bench = Bench()
    let (exact, pattern) = (try bench.connect("subscribe c"), try bench.connect("psubscribe c*"))
    #expect(bench.deliverBriefly("m", in: "c") == (true, 2))
    #expect(
      bench.read(exact) == "*3 $7 message $1 c $1 m "
        && bench.read(pattern) == "*4 $8 pmessage $2 c* $1 c $1 m ")
  }

  @Test(arguments: ["crowd", "length", "patterns", "behind"])
  func `a dear message is left whole to the server's own thread`(cause: String) throws {
    let bench = Bench()
    let clients = try (0..<(cause == "crowd" ? 16 : 2)).map { _ in try bench.connect("subscribe c") }
    if cause == "patterns" {
      _ = try bench.connect("psubscribe " + (0..<20).map { "[\($0)]" }.joined(separator: " "))
    }
    if cause == "behind" {
      bench.stuck = [clients[1]]
      bench.deliver("m", in: "c")
      _ = bench.read(clients[0])
    }
    #expect(
      bench.deliverBriefly(String(repeating: "m", count: cause == "length" ? 9_000 : 1), in: "c") == (
        false, 0
      ))
    #expect(bench.read(clients[0]) == "")
  }

  @Test func `full memory asks for a turn, which closes the slow subscriber`() throws {
    let bench = Bench(memory: 1 << 20)
    let client = try bench.connect("subscribe c")
    bench.buffering = [client]
    let count = (0..<1_000).prefix { _ in
      bench.deliverBriefly(String(repeating: "m", count: 10_000), in: "c").isDone
    }.count
    #expect(50..<100 ~= count && bench.closed == [])
    bench.server.advance()
    #expect(bench.closed == [client])
  }
}

struct RedisServerTests {
  @Test(arguments: [1, 2, 7, 1_000])
  func `requests are found however their bytes are cut`(size: Int) throws {
    let bench = Bench()
    let (client, long) = (try bench.connect(), String(repeating: "x", count: 3_000))
    let bytes = Array(
      "*2\r\n$4\r\nECHO\r\n$3000\r\n\(long)\r\n*0\r\n\r\necho \"a\\x41\\tb\"\nECHO 'c d'\r\n".utf8)
    for start in stride(from: 0, to: bytes.count, by: size) {
      bytes[start...].prefix(size).withUnsafeBytes { bench.server.receive($0, from: client) }
    }
    #expect(bench.read(client) == "$3000 \(long) $4 aA\tb $3 c d " && bench.server.clients.inputBytes == 0)
  }

  @Test(arguments: [1, 40])
  func `subscribers that are behind share one copy, and each reads its own messages in order`(channels: Int)
    throws
  {
    let bench = Bench(memory: 4 << 20)
    let subscribe = "subscribe " + (0..<channels).map { "c\($0)" }.joined(separator: " ")
    let kinds = [
      subscribe, "hello 3\n" + subscribe, "psubscribe c*", "psubscribe *", "psubscribe ?*",
      "subscribe c0\npsubscribe *0",
    ]
    let clients = try (kinds + kinds + kinds).map(bench.connect)
    bench.stuck = Set(clients[kinds.count...])
    let idle = bench.server.clients.memory
    for number in 0..<600 {
      let text =
        "\(number)"
        + String(repeating: "x", count: number % 100 == 99 ? 40_000 : [10, 500, 3_000][number % 3])
      bench.deliver(text, in: "c\(number % channels)")
      bench.server.advance()
    }
    #expect(bench.closed == [])
    bench.stuck = []
    let texts = clients.map(bench.read)
    #expect(
      texts[0].utf8.count > 900_000 && texts.indices.allSatisfy { texts[$0] == texts[$0 % kinds.count] })
    bench.server.clients.measureSockets()
    #expect(bench.server.clients.memory <= idle)
  }

  @Test func `late messages beyond the limit close a subscriber that stands still, and none that reads`()
    throws
  {
    let bench = Bench(memory: 64 << 20)
    let (reader, still) = (try bench.connect("subscribe c"), try bench.connect("subscribe c"))
    let text = String(repeating: "x", count: 30_000)
    (bench.server.now, bench.stuck) = (at(60), [reader, still])
    for _ in 0..<1_500 { bench.deliver(text, in: "c", sentAt: 10) }
    #expect(bench.closed == [])
    (bench.server.now, bench.stuck) = (at(65), [still])
    bench.deliver(text, in: "c", sentAt: 65)
    #expect(bench.closed == [still] && bench.server.clients[reader]?.unread ?? 0 > CatchUp.limit)
  }

  @Test func `publishers wait for the node in turn, and others are served`() throws {
    let bench = Bench()
    let (first, second, reader) = (try bench.connect(), try bench.connect(), try bench.connect("subscribe c"))
    bench.hasRoom = false
    #expect(
      bench.send("publish c 1\npublish c 3\n", from: first) + bench.send("publish c 2\n", from: second) == "")
    #expect(bench.send("ping\n", from: reader) == "*2 $4 pong $0  ")
    bench.server.didPublish(fault: nil)
    #expect(bench.read(first) == ":1 " && bench.read(reader) == "*3 $7 message $1 c $1 1 ")
    bench.server.didPublish(fault: "it has left")
    #expect(bench.read(second) == "-ERR the message was not sent: it has left " && bench.read(reader) == "")
    #expect(bench.published == ["1", "2", "3"])
  }

  @Test func `messages follow the reply of a transaction that has to wait`() throws {
    let bench = Bench()
    let client = try bench.connect("hello 3\nsubscribe c\nmulti\npublish other 1\nping")
    bench.hasRoom = false
    #expect(bench.send("exec\n", from: client) == "*2 ")
    bench.deliver("news", in: "c")
    bench.server.didPublish(fault: nil)
    #expect(bench.read(client) == ":0 +PONG >3 $7 message $1 c $4 news ")
  }

  @Test(arguments: ["incr n", "publish c", "subscribe c"])
  func `a transaction with a refused command publishes nothing`(command: String) throws {
    let bench = Bench()
    let client = try bench.connect("multi\npublish c 1\n\(command)\npublish c 2")
    #expect(bench.send("exec\n", from: client).hasPrefix("-EXECABORT") && bench.published.isEmpty)
  }

  @Test func `a subscriber gets no message, and no gap, from before its subscription`() throws {
    let bench = Bench()
    let (early, idle) = (try bench.connect("subscribe c"), try bench.connect())
    bench.server.now = at(10)
    let late = try bench.connect("psubscribe *")
    bench.deliver("old", in: "c", sentAt: 9)
    #expect(bench.read(early) == "*3 $7 message $1 c $3 old " && bench.read(late) == "")
    bench.server.didLose(sentBy: at(9))
    #expect(bench.closed == [early] && bench.server.counters.closedForLoss == 1 && bench.reports.count == 1)
    #expect(bench.send("ping\n", from: idle) == "+PONG ")
  }

  @Test func `a loss in a topic closes only the subscribers of that topic`() throws {
    let bench = Bench()
    let (exact, pattern) = (try bench.connect("subscribe c"), try bench.connect("psubscribe c*"))
    _ = try bench.connect("subscribe other")
    Array("c".utf8).withUnsafeBytes { bench.server.didLose(topic: $0, sentBy: at(100)) }
    #expect(
      bench.closed == [exact, pattern] && bench.read(exact) == "" && bench.server.counters.subscriptions == 1)
  }

  @Test(arguments: [1_000, 100_000])
  func `a subscriber that reads nothing is closed within the memory, and the others stay`(length: Int) throws
  {
    let bench = Bench(memory: 2 << 20)
    let (stuck, reader) = (try bench.connect("subscribe c"), try bench.connect("subscribe c"))
    bench.stuck = [stuck]
    for _ in 0..<(3 << 20) / length {
      bench.deliver(String(repeating: "x", count: length), in: "c")
      #expect(bench.server.counters.memoryBytes <= 2 << 20)
    }
    #expect(bench.closed == [stuck] && bench.read(reader).utf8.count > 3 << 20 - length)
  }

  @Test func `a long command waits for the memory of another, and is refused while that goes on`() throws {
    let bench = Bench(memory: 1 << 20)
    let (clients, head) = (try (0..<4).map { _ in try bench.connect() }, "*2\r\n$4\r\nPING\r\n$100000\r\n")
    let rest = String(repeating: "x", count: 100_000) + "\r\n"
    for client in clients { _ = bench.send(head, from: client) }
    #expect(clients.map { bench.server.readSize(of: $0) > 0 } == [true, true, false, false])
    _ = bench.send(rest, from: clients[0])
    #expect(clients.map { bench.server.readSize(of: $0) > 0 } == [true, true, true, false])
    bench.server.now = at(5)
    for client in clients[1...2] {
      Array("x".utf8).withUnsafeBytes { bench.server.receive($0, from: client) }
    }
    #expect(
      bench.read(clients[3]).hasPrefix("-OOM") && bench.send(rest + "ping\n", from: clients[3]) == "+PONG ")
  }

  @Test func `a client that stops within a command loses its memory to one that waits`() throws {
    let bench = Bench(memory: 1 << 20)
    let clients = try (0..<3).map { _ in try bench.connect() }
    for client in clients { _ = bench.send("*2\r\n$4\r\nPING\r\n$100000\r\n", from: client) }
    bench.server.now = at(5)
    #expect(
      bench.read(clients[2]) == "" && bench.closed.count == 1 && bench.server.readSize(of: clients[2]) > 0)
  }

  @Test func `a command of many words within the limits runs in an empty agent`() throws {
    let bench = Bench(memory: 1 << 20)
    let (client, count) = (try bench.connect(), 14_000)
    var rest = Array(
      ("*\(count + 1)\r\n$4\r\nINFO\r\n" + String(repeating: "$1\r\nx\r\n", count: count)).utf8)[...]
    while case let size = bench.server.readSize(of: client), size > 0, !rest.isEmpty {
      rest.prefix(size).withUnsafeBytes { bench.server.receive($0, from: client) }
      rest = rest.dropFirst(size)
    }
    #expect(bench.read(client) == "$0  ")
  }

  @Test func `a key that looks like HTTP is refused as any other`() throws {
    let bench = Bench()
    let reply = bench.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$8\r\nHTTP/1.1\r\n", from: try bench.connect())
    #expect(reply.hasPrefix("-NOPERM") && bench.closed.isEmpty)
  }

  @Test func `clients without the password displace each other, and no other`() throws {
    let bench = Bench(memory: 1 << 20, password: "secret")
    let known = try bench.connect("auth secret")
    let strangers = try (0..<100).map { _ in try bench.connect() }
    #expect(bench.closed == Array(strangers.dropLast(bench.server.rules.strangers)))
    bench.server.now = at(11)
    #expect(bench.send("ping\n", from: known) == "+PONG " && bench.closed == strangers)
  }

  @Test func `a publish costs what its matches cost`() throws {
    let bench = Bench()
    let client = try bench.connect()
    for number in 0..<5_000 {
      _ = bench.send(
        "subscribe room/\(number)\npsubscribe room/\(number)/* room/*/\(number) *.\(number) *m/\(number)/*\n",
        from: client)
    }
    let before = bench.server.work
    bench.deliver("x", in: "room/7/8")
    #expect(bench.server.work - before < 40 && bench.server.counters.delivered == 3)
    bench.server.closeAll()
    #expect(bench.server.counters.memoryBytes == 0)
  }

  @Test func `a long pipeline leaves turns to others`() throws {
    let bench = Bench()
    let client = try bench.connect()
    Array(String(repeating: "publish c x\n", count: 10_000).utf8).withUnsafeBytes {
      bench.server.receive($0, from: client)
    }
    #expect(bench.published.count < 5_000 && bench.server.readSize(of: client) == 0)
    #expect(bench.read(client).utf8.count == 30_000)
  }

  @Test func `a pattern with many stars takes no exponential time`() throws {
    let bench = Bench()
    let client = try bench.connect("psubscribe " + String(repeating: "*a", count: 100) + "*b*")
    bench.deliver("x", in: String(repeating: "a", count: 255))
    #expect(bench.read(client) == "")
  }

  @Test func `the name of an unknown command cannot forge a reply`() throws {
    let bench = Bench()
    let reply = bench.send("*1\r\n$7\r\nx\r\n+OK\u{1b}\r\n", from: try bench.connect())
    #expect(reply == "-ERR unknown command 'x??+ok?' ")
  }
}

// Channels, counts, sockets and the cluster.
extension RedisServerTests {
  @Test(arguments: [
    ("", ""), ("", String(repeating: "c", count: 256)), ("", "grapevine.shard.c"), ("s", ""),
    ("s", String(repeating: "c", count: 240)), ("s", "grapevine.hash.1"),
  ])
  func `a name that is no topic is delivered, counted and lost by itself`(letter: String, name: String) throws
  {
    let (bench, kind): (Bench, SubscriptionKind) = (Bench(), letter.isEmpty ? .channel : .shard)
    let reader = try bench.connect("\(letter)subscribe '\(name)'")
    let other = try bench.connect("\(letter)subscribe " + String(repeating: "d", count: 300))
    Array(name.utf8).withUnsafeBytes { bytes in
      Array("x".utf8).withUnsafeBytes { message in
        ChannelTopics.withBroadcast(of: message, in: bytes, kind) { payload, topic in
          bench.server.deliver(payload, topic: topic, sentBy: at(1))
          #expect(
            bench.read(reader).hasSuffix("message $\(name.count) \(name) $1 x ") && bench.read(other) == "")
          #expect(bench.server.subscriberCount(of: topic) == 1 && (1...255).contains(topic.count))
          bench.server.deliver(UnsafeRawBufferPointer(rebasing: payload[..<4]), topic: topic, sentBy: at(1))
          bench.server.didLose(topic: topic, sentBy: at(1))
        }
      }
    }
    #expect(bench.closed == [reader] && bench.server.counters.messagesInvalid == 1)
  }

  @Test func `publishing goes on during counts, and replies keep their order`() throws {
    let bench = Bench()
    let client = try bench.connect()
    #expect(
      bench.send("pubsub numsub a\npublish c 1\npubsub numsub b\npublish c 2\necho e\n", from: client) == "")
    #expect(bench.published == ["1", "2"])
    bench.server.didCount(CountRounds.Result(ticket: bench.tickets[1], subscribers: [4]))
    #expect(bench.read(client) == "")
    bench.server.didCount(CountRounds.Result(ticket: bench.tickets[0], subscribers: [3]))
    #expect(bench.read(client) == "*2 $1 a :3 :0 *2 $1 b :4 :0 $1 e " && bench.server.clients.inputBytes == 0)
  }

  @Test func `a client that has ended its input still gets its count`() throws {
    let bench = Bench()
    let client = try bench.connect("pubsub numsub a")
    bench.server.didEnd(client)
    #expect(bench.read(client) == "" && bench.closed.isEmpty)
    bench.server.didCount(CountRounds.Result(ticket: bench.tickets[0], subscribers: [3]))
    #expect(bench.read(client) == "*2 $1 a :3 " && bench.closed == [client])
  }

  @Test func `bytes in a socket count, and close the client that holds them`() throws {
    let bench = Bench(memory: 1 << 20)
    let (stuck, reader) = (try bench.connect("subscribe c"), try bench.connect("subscribe c"))
    bench.buffering = [stuck]
    for _ in 0..<1_100 {
      bench.deliver(String(repeating: "x", count: 1_000), in: "c")
      #expect(bench.read(reader).utf8.count > 1_000)
    }
    #expect(bench.closed == [stuck] && bench.server.counters.closedSlow == 1)
  }

  @Test func `an agent with too few members stops serving after its time, until it sees enough`() throws {
    let bench = Bench(leastMembers: 2)
    let (reader, writer) = (try bench.connect("subscribe c"), try bench.connect())
    bench.server.didReach(members: 1, isCutOff: true)
    bench.server.now = at(9)
    #expect(
      bench.send("ping\ninfo grapevine\n", from: writer).contains("grapevine_cut_off:1 grapevine_serving:1"))
    bench.server.now = at(10)
    #expect(bench.read(reader) == "" && bench.closed == [reader])
    #expect(bench.send("ping\npublish c 1\n", from: writer).ranges(of: "-CLUSTERDOWN").count == 2)
    let late = try bench.connect("subscribe c")
    bench.server.didReach(members: 2, isCutOff: false)
    #expect(bench.closed == [reader, late] && bench.send("ping\npublish c 2\n", from: writer) == "+PONG :0 ")
  }

  @Test(arguments: [
    ("role", "*3 $6 master :0 *0 "), ("get k", "-NOPERM "), ("client list", "-NOPERM "),
    ("client capa redirect", "-ERR unknown subcommand 'capa'"), ("info stats", "total_commands_processed:1 "),
    ("auth old", "without any password configured for the default user"),
  ])
  func `replies have the words that clients look for`(command: String, words: String) throws {
    let bench = Bench()
    #expect(bench.send(command + "\n", from: try bench.connect()).contains(words))
  }
}
