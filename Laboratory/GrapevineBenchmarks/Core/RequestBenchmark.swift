// Requests to a role between two processes, beside a queue group of two clients at one NATS server.

import Grapevine
import GrapevinePlatform

enum RequestBenchmark {
  private typealias Place = ActorRoles.Place

  private static let payload: [UInt8] = [UInt8](repeating: UInt8(ascii: "x"), count: 64)
  private static let loads: [(name: String, inFlight: Int, count: Int)] = [
    ("single", 1, 5_000), ("inFlight64", 64, 64_000),
  ]

  static func report(into report: inout Report) throws {
    report.title(
      "Requests to a role with 64 bytes each way, two processes; a NATS queue group runs in between")
    for (name, inFlight, count) in loads {
      var (own, nats): ([[Double]], [Double]) = (Place.allCases.map { _ in [] }, [])
      for _ in 0..<5 {
        for (index, place) in Place.allCases.enumerated() {
          let (server, address): (Child, String) = try Child.listening(["role-requests-server"])
          defer { server.end(SIGKILL) }
          own[index].append(
            try measure(["role-requests-caller", place.rawValue, address, "\(inFlight)", "\(count)"]))
        }
        nats.append(try measureNATS(inFlight: inFlight, count: count))
      }
      report.add(Row("core.requests.\(name).nats", nats, "ns", note: "a request; bare sockets, one server"))
      for (place, times) in zip(Place.allCases, own) {
        let (id, note): (String, String) = (
          "core.requests.\(name).\(place)", "callers: " + ActorBenchmark.note(place)
        )
        report.add(Row(id, times, "ns", note: note))
        report.add(.ratio(id + "OfNATS", times, nats, note: note))
      }
    }
  }

  private static func measure(_ arguments: [String]) throws -> Double {
    try Fields.needed("mean", in: Child.lastLine(System.executable, arguments))
  }

  private static func measureNATS(inFlight: Int, count: Int) throws -> Double {
    let port: String = "\(try RedisBenchmark.freePort())"
    let broker: Child = try Child(
      System.path(of: ".build/brokers/usr/sbin/nats-server"),
      ["-a", "127.0.0.1", "-p", port, "-l", "/dev/null"])
    defer { broker.end(SIGKILL) }
    let server: Child = try Child.listening(["role-requests-nats-server", port]).child
    defer { server.end(SIGKILL) }
    return try measure(["role-requests-nats-caller", port, "\(inFlight)", "\(count)"])
  }

  /// Plays a role; returns false when the words name none.
  static func play(_ role: String, _ words: [String]) async throws -> Bool {
    let numbers: [Int] = words.compactMap { Int($0) }
    switch (role, words.count, numbers.count) {
    case ("role-requests-server", 0, 0): try await serve()
    case ("role-requests-caller", 4, 2):
      try await call(Place(rawValue: words[0]), joining: words[1], inFlight: numbers[0], count: numbers[1])
    case ("role-requests-nats-server", 1, 1): try serveNATS(port: numbers[0])
    case ("role-requests-nats-caller", 3, 3):
      try callNATS(port: numbers[0], inFlight: numbers[1], count: numbers[2])
    default: return false
    }
    return true
  }

  private static func serve() async throws {
    let node: GossipNode = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await node.join()
    try await node.role("echo").serve { $0.payload }
    System.print("listening \(node.localEndpoint.text)")
    try await Task.sleep(for: .seconds(3_600))
    await node.leave()
  }

  /// Prints the mean time of a request in nanoseconds, after a fifth as many requests to warm up.
  private static func call(_ place: Place?, joining address: String, inFlight: Int, count: Int) async throws {
    let node: GossipNode = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await node.join([address])
    let role: GossipRole = try await node.role("echo")
    for count in [count / 5, count] {
      let start: Instant = MonotonicClock.now()
      try await withThrowingDiscardingTaskGroup { group in
        for _ in 0..<inFlight {
          group.addTask(executorPreference: place == .node ? node.executor : nil) {
            for _ in 0..<count / inFlight where try await role.request(payload).payload != payload {
              throw BenchmarkError("a reply is wrong")
            }
          }
        }
      }
      System.print("mean \(MonotonicClock.now().since(start) / UInt64(count))")
    }
    await node.leave()
  }
}

// Clients of NATS. All messages have one length, so they only count bytes, which no library could beat.
extension RequestBenchmark {
  private static func message(_ head: String) -> [UInt8] {
    Array("\(head) \(payload.count)\r\n".utf8) + payload + Array("\r\n".utf8)
  }

  private static func subscribe(port: Int, to subject: String) throws -> RedisConnection {
    let connection: RedisConnection = try RedisConnection(port: UInt16(port))
    // The server's greeting.
    _ = try connection.receive()
    try connection.send(Array("CONNECT {\"verbose\":false}\r\nSUB \(subject) 1\r\nPING\r\n".utf8))
    try connection.skip("PONG\r\n".utf8.count)
    return connection
  }

  /// Sends `message` for each of the next messages of a length. The server's rare PING is too short to matter.
  private static func answer(
    _ count: Int, ofLength length: Int, with message: [UInt8], on connection: RedisConnection
  )
    throws
  {
    var (answered, bytes): (Int, Int) = (0, 0)
    while answered < count {
      bytes += try connection.receive()
      let new: Int = bytes / length - answered
      try connection.send(Array(repeatElement(message, count: new).joined()))
      answered += new
    }
  }

  private static func serveNATS(port: Int) throws {
    let connection: RedisConnection = try subscribe(port: port, to: "echo workers")
    System.print("listening \(port)")
    try answer(.max, ofLength: message("MSG echo 1 inbox").count, with: message("PUB inbox"), on: connection)
  }

  private static func callNATS(port: Int, inFlight: Int, count: Int) throws {
    let connection: RedisConnection = try subscribe(port: port, to: "inbox")
    let request: [UInt8] = message("PUB echo inbox")
    try connection.send(Array(repeatElement(request, count: inFlight).joined()))
    for count in [count / 5, count] {
      let start: Instant = MonotonicClock.now()
      try answer(count, ofLength: message("MSG inbox 1").count, with: request, on: connection)
      System.print("mean \(MonotonicClock.now().since(start) / UInt64(count))")
    }
  }
}
