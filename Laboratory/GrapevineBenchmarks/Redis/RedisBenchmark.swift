// `grapevine agent --redis` beside one Redis and a Redis Cluster: one publisher, and a subscriber at each of two other servers.

import GrapevineCore
import GrapevineTransport

enum RedisBenchmark {
  /// Processes, and the three ports at which clients connect.
  private struct Servers {
    let processes: [Child]
    let publisher: RedisConnection
    let subscribers: [RedisConnection]

    init(_ processes: [Child], ports: [UInt16]) throws {
      (self.processes, publisher) = (processes, try RedisConnection(port: ports[0]))
      subscribers = try ports.dropFirst().map(RedisConnection.init)
      for subscriber in subscribers { try subscriber.call("SUBSCRIBE", "speed") }
    }
  }

  /// The messages that are sent at once, and the batches that may be on their way. Chosen here: as a busy server has them.
  private static let (batch, ahead): (Int, Int) = (250, 4)

  static func report(_ report: inout Report) throws {
    report.title("Redis clients: one publisher, and a subscriber at each of two other servers")
    let directory: TemporaryFolder = try TemporaryFolder()
    let (own, one, cluster): (Servers, Servers, Servers) = (
      try agents(), try redis(), try cluster(in: directory)
    )
    for (length, count, reach) in [(64, 400_000, 2.0), (1_024, 100_000, 2.5)] {
      let runs: [[Double]] = try (0..<5).map { _ in
        try [own, one].map { try cost(at: $0, length: length, count: count) }
          + [try cost(at: cluster, length: length, count: count / 10)]
      }
      let (id, costs): (String, [Double]) = ("redis.publish.\(length)", runs.map { $0[0] })
      report.add(Row(id, costs, "µs", note: "processor time of all servers"))
      report.add(.ratio(id + ".one", costs, runs.map { $0[1] }, reach: .atMost(reach), note: "of one Redis'"))
      report.add(
        .ratio(
          id + ".cluster", costs, runs.map { $0[2] }, reach: length == 64 ? .atMost(0.25) : .none,
          note: "of a Redis Cluster of three"))
    }
    let delays: [[Double]] = try (0..<5).map { _ in try [own, one].map(delay) }
    report.add(
      Row("redis.delay", delays.map { $0[0] }, "µs", note: "median at 1,000 a second, until both have it"))
    report.add(
      .ratio(
        "redis.delay.one", delays.map { $0[0] }, delays.map { $0[1] }, reach: .atMost(2),
        note: "of one Redis'"))
    withExtendedLifetime(directory) {}
  }

  /// Returns the microseconds of processor time that the servers need for one message of a flood.
  private static func cost(at servers: Servers, length: Int, count: Int) throws -> Double {
    let (command, size): ([UInt8], Int) = message(length)
    let commands: [UInt8] = Array(repeatElement(command, count: batch).joined())
    let before: Double = FanOutSystem.cpuSeconds(of: servers.processes)
    for number in 0..<count / batch + ahead {
      if number < count / batch { try servers.publisher.send(commands) }
      guard number >= ahead else { continue }
      try servers.publisher.skip(batch * ":0\r\n".utf8.count)
      for subscriber in servers.subscribers { try subscriber.skip(batch * size) }
    }
    return (FanOutSystem.cpuSeconds(of: servers.processes) - before) * 1e6 / Double(count)
  }

  private static func delay(at servers: Servers) throws -> Double {
    let (command, size): ([UInt8], Int) = message(64)
    let delays: [Double] = try (0..<1_000).map { _ in
      let start: Instant = MonotonicClock.now()
      try servers.publisher.send(command)
      for subscriber in servers.subscribers { try subscriber.skip(size) }
      let delay: Nanoseconds = MonotonicClock.now().since(start)
      try servers.publisher.skip(":0\r\n".utf8.count)
      System.sleep(nanoseconds: 1_000_000 - min(delay, 1_000_000))
      return Double(delay) / 1e3
    }
    return Row("", delays, "").value
  }

  /// Returns the command that publishes a message, and the bytes that a subscriber gets for it.
  private static func message(_ length: Int) -> ([UInt8], Int) {
    let payload: String = String(repeating: "x", count: length)
    return (
      RedisConnection.encode(["PUBLISH", "speed", payload]),
      RedisConnection.encode(["message", "speed", payload]).count
    )
  }

  static func freePort() throws -> UInt16 {
    try StreamTransport(bind: "127.0.0.1:0").localEndpoint.port
  }

  private static func agents() throws -> Servers {
    let ports: [UInt16] = try (0..<3).map { _ in try freePort() }
    let agents: [Child] = try ports.map { port in
      let options: [String] = [
        "--bind", "127.0.0.1:\(port)", "--redis", "\(port)", "--join", "127.0.0.1:\(ports[0])",
      ]
      return try Child(
        System.executableFolder + "grapevine",
        ["agent", "--control", "none", "--log-level", "error"] + options)
    }
    let servers: Servers = try Servers(agents, ports: ports)
    try wait { try servers.publisher.call("PUBSUB", "NUMSUB", "speed").hasSuffix(":2\r\n") }
    return servers
  }

  private static func redis() throws -> Servers {
    let port: UInt16 = try freePort()
    return try Servers([try FanOutSystem.startRedis(port: port)], ports: [port, port, port])
  }

  /// Starts a cluster without slots, which PUBLISH does not need.
  private static func cluster(in directory: TemporaryFolder) throws -> Servers {
    let ports: [(client: UInt16, bus: UInt16)] = try (0..<3).map { _ in (try freePort(), try freePort()) }
    let nodes: [Child] = try ports.map { port, bus in
      try FanOutSystem.startRedis(
        port: port,
        [
          "--cluster-enabled", "yes", "--cluster-port", "\(bus)", "--cluster-config-file",
          directory.file("\(port)"),
        ])
    }
    let servers: Servers = try Servers(nodes, ports: ports.map(\.client))
    for (port, bus) in ports.dropFirst() {
      try servers.publisher.call("CLUSTER", "MEET", "127.0.0.1", "\(port)", "\(bus)")
    }
    System.sleep(nanoseconds: 3_000_000_000)
    return servers
  }

  private static func wait(until condition: () throws -> Bool) throws {
    for _ in 0..<300 {
      if try condition() { return }
      System.sleep(nanoseconds: 100_000_000)
    }
    throw BenchmarkError("the agents did not find each other")
  }
}
