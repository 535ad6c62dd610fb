// Presence beside the usual recipe for Redis: a hash for each room, and a message for each join and leave.
//
// Each system has one caller that waits for every call. The recipe omits the heartbeats that it would need to
// remove the users of a crashed server.

import Grapevine
import GrapevineCore
import GrapevineTransport

enum PresenceBenchmark {
  private static let (rooms, connections): (Int, Int) = (10_000, 100_000)
  private static let steps: [String] = ["track", "list", "untrack"]

  static func report(into report: inout Report) throws {
    report.title("Presence: 100,000 connections in 10,000 rooms, at two members beside one Redis")
    var (own, other): ([[Double]], [[Double]]) = ([], [])
    for _ in 0..<3 {
      let line = try Child.lastLine(System.executable, ["role-presence"])
      own.append(try steps.map { try Fields.needed($0, in: line) })
      other.append(try measureRedis())
    }
    for (index, step) in steps.enumerated() {
      let times: [Double] = own.map { $0[index] }
      report.add(
        Row(
          "core.presence.\(step)", times, "µs",
          note: step == "list" ? "for a room" : "until both members agree"))
      report.add(
        .ratio("core.presence.\(step).redis", times, other.map { $0[index] }, note: "of Redis' time"))
    }
  }

  /// Tracks at one member, lists at another that follows every room, and prints the microseconds of each step.
  static func play() async throws {
    let writer: GossipNode = try await GossipNode(.init(bind: "127.0.0.1:0"))
    let reader: GossipNode = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await writer.join()
    try await reader.join(["\(writer.localEndpoint)"])
    for number in 0..<rooms {
      let changes: AsyncStream<GossipNode.Presence.Change> = await reader.presence(room(number)).changes()
      Task { for await _ in changes {} }
    }
    var tracked: [GossipNode.Presence.Connection] = []
    var start: Instant = MonotonicClock.now()
    for number in 0..<connections {
      tracked.append(
        try await writer.presence(room(number)).track(user(number), metadata: ["status": "here"]))
    }
    try await wait(until: reader, has: connections)
    let track: Double = lap(&start, count: connections)
    for number in 0..<rooms where await reader.presence(room(number)).list().count != connections / rooms {
      throw BenchmarkError("a room lacks users")
    }
    let list: Double = lap(&start, count: rooms)
    for connection in tracked { await connection.untrack() }
    try await wait(until: reader, has: 0)
    System.print("track \(track) list \(list) untrack \(lap(&start, count: connections))")
    await reader.leave()
    await writer.leave()
  }

  private static func measureRedis() throws -> [Double] {
    let port: UInt16 = try RedisBenchmark.freePort()
    let server: Child = try FanOutSystem.startRedis(port: port)
    defer { withExtendedLifetime(server) {} }
    let client: RedisConnection = try RedisConnection(port: port)
    func change(_ number: Int, _ command: String, _ value: [String]) throws {
      try client.send(
        RedisConnection.encode([command, room(number), user(number)] + value)
          + RedisConnection.encode(["PUBLISH", room(number), user(number)]))
      try client.skip(":1\r\n:0\r\n".utf8.count)
    }
    var start: Instant = MonotonicClock.now()
    for number in 0..<connections { try change(number, "HSET", [#"{"status":"here"}"#]) }
    let track: Double = lap(&start, count: connections)
    for number in 0..<rooms { try client.call("HGETALL", room(number)) }
    let list: Double = lap(&start, count: rooms)
    for number in 0..<connections { try change(number, "HDEL", []) }
    return [track, list, lap(&start, count: connections)]
  }

  private static func room(_ number: Int) -> String { "room \(number % rooms)" }
  private static func user(_ number: Int) -> String { "user \(number)" }

  /// Returns the microseconds for each of `count` calls since `start`, and restarts the time.
  private static func lap(_ start: inout Instant, count: Int) -> Double {
    defer { start = MonotonicClock.now() }
    return Double(MonotonicClock.now().since(start)) / 1e3 / Double(count)
  }

  private static func wait(until node: GossipNode, has count: Int) async throws {
    for _ in 0..<60_000 {
      if await node.tuples.count == count { return }
      try await Task.sleep(for: .milliseconds(1))
    }
    throw BenchmarkError("the second member did not arrive at \(count) connections")
  }
}
