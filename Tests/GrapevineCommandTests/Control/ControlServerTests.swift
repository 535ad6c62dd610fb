// A control socket and its clients, well-behaved and not.

import Foundation
import Grapevine
import GrapevineConsole
import GrapevineCore
import Synchronization
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("Control socket: answers, limits and misbehaving clients", .timeLimit(.minutes(5)))
struct ControlServerTests {
  /// A server in a directory of its own.
  struct Served {
    let directory: TemporaryDirectory
    let path: String
    let server: ControlServer

    init(
      _ requests: [ControlRequest], patience: Nanoseconds = 10_000_000_000, longLimit: Int = 100
    ) async throws {
      signal(SIGPIPE, SIG_IGN)
      directory = try TemporaryDirectory()
      path = directory.file("7946.sock")
      server = try ControlServer(
        try ControlSocket.create(at: path), requests: requests, patience: patience, longLimit: longLimit)
      try await server.start()
    }

    /// Leaves no socket behind, as an agent does.
    func end() async {
      await server.stop()
      try? FileManager.default.removeItem(atPath: path)
    }

    /// Everything that is answered to the bytes, until the server ends the connection.
    func ask(_ text: String) throws -> String {
      let client = try TestClient(path)
      client.write(Array(text.utf8))
      return client.readToEnd()
    }
  }

  /// Repeats the words of a request.
  static let echo = ControlRequest(name: "echo", usage: "echo WORD...") { words, answer in
    try await answer.post { $0.object { $0.field("words", words.joined(separator: "|")) } }
  }
  /// A list that no socket takes at once.
  static let list = ControlRequest(name: "list", usage: "list") { _, answer in
    try await answer.list(Array(0..<20_000)) { number, writer in
      writer.object { $0.field("text", String(repeating: "x", count: 100) + "\(number)") }
    }
    try await answer.post { $0.object { $0.field("end", true) } }
  }
  /// Events without end, until nobody takes them.
  static let flood = ControlRequest(name: "flood", usage: "flood") { _, answer in
    while true {
      try await answer.post { $0.object { $0.field("text", String(repeating: "x", count: 1_000)) } }
    }
  }
  static let failing = ControlRequest(name: "fail", usage: "fail") { _, _ in
    throw ControlFailure("as asked")
  }

  @Test("a request that its client has abandoned is not carried out later")
  func givenUp() async throws {
    signal(SIGPIPE, SIG_IGN)
    let directory = try TemporaryDirectory()
    let path = directory.file("7946.sock")
    let count = Mutex(0)
    let request = ControlRequest(name: "count", usage: "count") { _, answer in
      let now = count.withLock {
        $0 += 1; return $0
      }
      try await answer.post { $0.object { $0.field("count", now) } }
    }
    let server = try ControlServer(try ControlSocket.create(at: path), requests: [request])
    // As with an agent that is stopped for a while.
    do { try TestClient(path).write(Array("count\n".utf8)) }
    let patient = try TestClient(path)
    patient.write(Array("count\n".utf8))
    try await server.start()
    #expect(patient.readToEnd() == "{\"count\":1}\n")
    await server.stop()
  }

  @Test("a request is answered; an argument may hold any byte as %XX, and the line end may be CR LF")
  func words() async throws {
    let served = try await Served([Self.echo])
    #expect(try served.ask("echo a  b%20c %25\n") == "{\"words\":\"a|b c|%\"}\n")
    #expect(try served.ask("echo\r\n") == "{\"words\":\"\"}\n")
    let last = try TestClient(served.path)
    last.write(Array("echo no end".utf8))
    last.endWriting()
    #expect(last.readToEnd() == "{\"words\":\"no|end\"}\n")
    #expect(
      ControlLine.words(of: Array(ControlLine.escaped("a b%\u{7f}\n=ü").utf8)) == [
        Array("a b%\u{7f}\n=ü".utf8)
      ])
    await served.end()
  }

  @Test(
    "an invalid request gets an error and an end",
    arguments: [
      ("\n", "unknown request \"\"; allowed are echo WORD..., fail"),
      ("ech\n", "unknown request \"ech\"; allowed are echo WORD..., fail"),
      ("echo %4\n", "a request is UTF-8 without control characters"),
      ("echo %zz\n", "a request is UTF-8 without control characters"),
      ("echo \u{1b}[2J\n", "a request is UTF-8 without control characters"),
      ("echo %ff\n", "a request is UTF-8 without control characters"),
      ("fail\n", "as asked"),
      (String(repeating: "x", count: 1_025) + "\n", "a request has at most 1024 bytes"),
      (String(repeating: "\t", count: 1_025), "a request has at most 1024 bytes"),
    ])
  func refusals(line: String, error: String) async throws {
    let served = try await Served([Self.echo, Self.failing])
    let answer = try JSONReader.read(Array(try served.ask(line).utf8)[...])
    #expect(answer["error"]?.text?.hasPrefix(error) == true, "\(answer)")
    await served.end()
  }

  @Test("a line that arrives byte by byte, and one of exactly the limit, are requests")
  func pieces() async throws {
    let served = try await Served([Self.echo])
    let client = try TestClient(served.path)
    for byte in "echo slowly\n".utf8 { client.write([byte]) }
    #expect(client.readToEnd() == "{\"words\":\"slowly\"}\n")
    let long = String(repeating: "x", count: 1_024 - 5)
    #expect(try served.ask("echo \(long)\n") == "{\"words\":\"\(long)\"}\n")
    await served.end()
  }

  @Test("a list of megabytes arrives whole and in order, with the output that follows it")
  func longList() async throws {
    let served = try await Served([Self.list])
    let lines = try served.ask("list\n").split(separator: "\n")
    #expect(lines.count == 20_001)
    #expect(lines.last == "{\"end\":true}")
    for number in [0, 63, 64, 19_999] { #expect(lines[number].hasSuffix("xx\(number)\"}")) }
    await served.end()
  }

  @Test("a client that never reads is dropped, and blocks nobody meanwhile")
  func neverReads() async throws {
    let served = try await Served([Self.echo, Self.flood, Self.list], patience: 4_000_000_000)
    let flooded = try TestClient(served.path)
    flooded.write(Array("flood\n".utf8))
    let stuck = try TestClient(served.path)
    stuck.write(Array("list\n".utf8))
    #expect(try served.ask("echo here\n") == "{\"words\":\"here\"}\n")
    // Dropped means that the remaining output ends in the middle.
    #expect(flooded.waitForHangUp())
    #expect(stuck.waitForHangUp())
    #expect(flooded.readToEnd().utf8.count < 2 << 20)
    #expect(!stuck.readToEnd().contains("end"))
    await served.end()
  }

  @Test("a client that sends nothing gets an error and is dropped")
  func saysNothing() async throws {
    let served = try await Served([Self.echo], patience: 50_000_000)
    #expect(try served.ask("") == "{\"error\":\"no request was received\"}\n")
    #expect(try served.ask("ech") == "{\"error\":\"no request was received\"}\n")
    await served.end()
  }

  @Test("a line of a mebibyte and clients that vanish: the next one is served")
  func vanishing() async throws {
    let served = try await Served([Self.echo, Self.list])
    for _ in 0..<12 {
      let gone = try TestClient(served.path)
      gone.write(Array("list\n".utf8))
      gone.close()
    }
    let endless = try TestClient(served.path)
    endless.write([UInt8](repeating: 0x78, count: 1 << 20))
    endless.close()
    #expect(try served.ask("echo here\n") == "{\"words\":\"here\"}\n")
    await served.end()
  }

  @Test("a question for an owner is read at once, however many others are being answered")
  func owner() async throws {
    var busy = Self.quiet
    (busy.name, busy.isLong) = ("busy", false)
    var configuration = GossipNode.Configuration()
    configuration.bind = "127.0.0.1:0"
    let node = try await GossipNode(configuration)
    let served = try await Served([busy, .owner(node)])
    let crowd = try (0..<ControlServer.clientLimit).map { _ in try TestClient(served.path) }
    for client in crowd { client.write(Array("busy\n".utf8)) }
    for client in crowd { #expect(client.nextBytes().contains("end")) }
    #expect(try served.ask("owner backup 1 db 3\n").contains("the agent is not ready"))
    await served.end()
    await node.leave()
  }

  @Test(
    "of a hundred requests sixteen are served and the others wait; a client that times out gets the reason")
  func crowd() async throws {
    var busy = Self.quiet
    (busy.name, busy.isLong) = ("busy", false)
    let served = try await Served([Self.echo, busy], patience: 5_000_000_000)
    let crowd = try (0..<ControlServer.clientLimit).map { _ in try TestClient(served.path) }
    for client in crowd { client.write(Array("busy\n".utf8)) }
    for client in crowd { #expect(client.nextBytes().contains("end")) }
    #expect(try served.ask("echo\n").contains("the agent is busy with 16 other requests"))
    let patient = try (0..<84).map { _ in try TestClient(served.path) }
    for client in patient { client.write(Array("echo here\n".utf8)) }
    for client in crowd { client.close() }
    for client in patient { #expect(client.readToEnd() == "{\"words\":\"here\"}\n") }
    await served.end()
  }

  @Test("writes that wait keep no read out")
  func waitingWrites() async throws {
    var write = Self.quiet
    (write.name, write.isLong) = ("tuple-remove", false)
    let served = try await Served([Self.echo, write])
    let writers = try (0..<ControlServer.clientLimit).map { _ in try TestClient(served.path) }
    for writer in writers { writer.write(Array("tuple-remove\n".utf8)) }
    for writer in writers { #expect(writer.nextBytes().contains("end")) }
    #expect(try served.ask("echo here\n") == "{\"words\":\"here\"}\n")
    for writer in writers { writer.close() }
    await served.end()
  }

  /// A watch that tells nothing.
  static let quiet: ControlRequest = {
    var request = ControlRequest(name: "quiet", usage: "quiet") { _, answer in
      try await answer.post { $0.object { $0.field("end", true) } }
      try await Task.sleep(for: .seconds(600))
    }
    request.isLong = true
    return request
  }()

  @Test("watchers keep no short request out, and have a limit of their own")
  func watchers() async throws {
    let served = try await Served([Self.echo, Self.quiet], longLimit: 40)
    let watchers = try (0..<40).map { _ in try TestClient(served.path) }
    for watcher in watchers { watcher.write(Array("quiet\n".utf8)) }
    for watcher in watchers { #expect(watcher.nextBytes().contains("end")) }
    #expect(try served.ask("echo here\n") == "{\"words\":\"here\"}\n")
    #expect(try served.ask("quiet\n").contains("40 other clients are watching"))
    await served.end()
  }

  @Test("a socket that was removed is made anew, also after its directory was")
  func removed() async throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("place/7946.sock")
    let make: @Sendable () -> ControlSocket? = {
      mkdir((path as NSString).deletingLastPathComponent, 0o700)
      return try? ControlSocket.create(at: path)
    }
    let server = try ControlServer(try #require(make()), requests: [Self.echo], renew: make)
    try await server.start()
    // In one step: the server could make its socket anew while the directory is emptied.
    try #require(rename(directory.file("place"), directory.file("gone")) == 0)
    let isThere = await eventually { (try? TestClient(path)) != nil }
    #expect(isThere)
    let client = try TestClient(path)
    client.write(Array("echo here\n".utf8))
    #expect(client.readToEnd().contains("here"))
    await server.stop()
  }

  @Test("a stopped agent is reported in time, also when its queue is full")
  func stoppedAgent() throws {
    let directory = try TemporaryDirectory()
    let socket = try ControlSocket.create(at: directory.file("7946.sock"))
    defer { close(socket.descriptor) }
    // Nobody accepts: a queue of 128 and one more is full. Those that gave up stay in it.
    var failures: [String] = []
    for _ in 0..<140 {
      do {
        let connection = try ControlConnection(path: socket.path, request: "members", patience: 10)
        _ = try connection.next(within: 1)
      } catch {
        failures.append("\(error)")
      }
    }
    #expect(failures.count == 140 && failures.allSatisfy { $0.contains("does not respond") }, "\(failures)")
  }

  @Test("stopping ends every connection")
  func stopping() async throws {
    let served = try await Served([Self.echo])
    let client = try TestClient(served.path)
    await served.end()
    #expect(client.readToEnd() == "")
    #expect(throws: ControlFailure.self) { try TestClient(served.path) }
  }
}

/// A client of a control socket that does as the test says.
final class TestClient {
  private var descriptor: Int32

  init(_ path: String) throws {
    // As the program does: a server that goes away is an error of `write`.
    signal(SIGPIPE, SIG_IGN)
    descriptor = UnixSocket.make()
    let error = UnixSocket.connect(descriptor, to: path)
    guard error == 0 else {
      Foundation.close(descriptor)
      descriptor = -1
      throw ControlFailure(path, error: -error)
    }
  }

  deinit { close() }

  func close() {
    if descriptor >= 0 { Foundation.close(descriptor) }
    descriptor = -1
  }

  /// Writes all of it, or as much as the server takes before it ends the connection.
  func write(_ bytes: [UInt8]) {
    _ = Standard.write(bytes, to: descriptor)
  }

  /// Says that nothing more will be written, and goes on reading.
  func endWriting() { shutdown(descriptor, Int32(SHUT_WR)) }

  /// The next bytes, as far as they are there at once.
  func nextBytes() -> String {
    var buffer = [UInt8](repeating: 0, count: 64 << 10)
    let count = read(descriptor, &buffer, buffer.count)
    return String(decoding: buffer.prefix(max(0, count)), as: UTF8.self)
  }

  /// Everything until the connection ends.
  func readToEnd() -> String {
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 64 << 10)
    while true {
      let count = read(descriptor, &buffer, buffer.count)
      guard count > 0 else { return String(decoding: bytes, as: UTF8.self) }
      bytes += buffer[..<count]
    }
  }

  /// Waits until the server has ended the connection, without reading.
  func waitForHangUp() -> Bool {
    var wait = pollfd(fd: descriptor, events: 0, revents: 0)
    return poll(&wait, 1, 20_000) > 0 && wait.revents & Int16(POLLHUP) != 0
  }
}
