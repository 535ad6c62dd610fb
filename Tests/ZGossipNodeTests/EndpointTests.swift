import DialectTestSupport
import GrapevineCore
import GrapevinePlatform
import TestSupport
import Testing
import ZeroMQ
import ZGossip

@testable import ZGossipNode

@Suite("zgossip: endpoints, keys and settings", .timeLimit(.minutes(5)))
struct EndpointTests {
  @Test("a node tells its port, and errors name the endpoint that cannot be used")
  func ports() async throws {
    let node = try makeNode()
    #expect(await node.port == 0)
    let place = try await node.bind("tcp://127.0.0.1:*")
    #expect(await node.port >= 49_152)
    let port = await node.port
    #expect(place == "tcp://127.0.0.1:\(port)")
    try await node.bind(endpoint("inproc"))
    #expect(await node.port == 0)
    let other = try makeNode()
    await #expect(throws: ZeroMQError.addressInUse(place)) { try await other.bind(place) }
    #expect(await other.port == -1)
    await #expect(throws: ZeroMQError.badEndpoint("nonsense")) { try await other.bind("nonsense") }
    await #expect(throws: ZeroMQError.badEndpoint("nonsense")) { try await other.connect("nonsense") }
    try await node.unbind(place)
    await #expect(throws: ZeroMQError.noSuchEndpoint(place)) { try await node.unbind(place) }
    #expect(await eventually { (try? await other.bind(place)) != nil })
  }

  @Test("a client that knows the server's key gets in")
  func rightKey() async throws {
    let keys = try CurveKeys.generate()
    let (server, client) = (try makeNode(), try makeNode())
    let place = try await server.bind(endpoint("tcp"), security: .curveServer(keys))
    try await server.publish("a", "1")
    try await client.connect(place, serverKey: keys.publicKey)
    #expect(await has(client, "a", "1"))
    // They knew each other for ours.
    #expect(await client.counters.engine.tuplesReceived == 0)
  }

  @Test("clients with a wrong key or none do not get in")
  func wrongKey() async throws {
    let keys = try CurveKeys.generate()
    let server = try makeNode()
    let place = try await server.bind(endpoint("tcp"), security: .curveServer(keys))
    let (wrong, missing) = (try makeNode(), try makeNode())
    try await wrong.connect(place, serverKey: try CurveKeys.generate().publicKey)
    try await missing.connect(place)
    try await wrong.publish("a", "1")
    try await missing.publish("a", "1")
    #expect(await eventually { await missing.counters.handshakesFailed > 0 })
    #expect(await eventually { await server.counters.handshakesFailed > 1 })
    #expect(await server.status == 0)
    #expect(await server.counters.received == 0)
    let plain = try await server.bind(endpoint("tcp"))
    try await missing.connect(plain)
    #expect(await has(server, "a", "1"))
    for node in [server, wrong, missing] { await node.close(within: .zero) }
  }

  @Test("only clients on the server's list get in")
  func allowed() async throws {
    let (keys, friend, stranger) = (
      try CurveKeys.generate(), try CurveKeys.generate(), try CurveKeys.generate()
    )
    let server = try makeNode()
    let place = try await server.bind(
      endpoint("tcp"), security: .curveServer(keys, allowed: [friend.publicKey]))
    let (first, second) = (try makeNode(), try makeNode())
    try await first.connect(place, security: .curveClient(friend, server: keys.publicKey))
    try await second.connect(place, security: .curveClient(stranger, server: keys.publicKey))
    try await first.publish("friend", "1")
    try await second.publish("stranger", "1")
    #expect(await has(server, "friend", "1"))
    #expect(await eventually { await second.counters.handshakesFailed > 0 })
    #expect(await server.status == 1)
    for node in [server, first, second] { await node.close(within: .zero) }
  }

  @Test("keys are refused for endpoints within the process")
  func inproc() async throws {
    let keys = try CurveKeys.generate()
    let node = try makeNode()
    await #expect(throws: ZGossipNodeError.curveOverInproc) {
      try await node.bind("inproc://x", security: .curveServer(keys))
    }
    await #expect(throws: ZGossipNodeError.curveOverInproc) {
      try await node.connect("inproc://x", serverKey: keys.publicKey)
    }
  }

  @Test("settings are carried out, changed and saved, and only to plain files")
  func settings() async throws {
    let base = "/tmp/grapevine-\(UInt64.random(in: 0 ... .max))"
    defer { for name in [".zpl", ".cert", ".saved"] { forget("ipc://" + base + name) } }
    let keys = try CurveKeys.generate()
    var certificate = ZPLDocument()
    try certificate.set("metadata/name", to: "test")
    try certificate.set("curve/public-key", to: keys.publicKey.text)
    try certificate.set("curve/secret-key", to: keys.secret.text)
    try TextFile(name: base + ".cert").write(Array(certificate.text.utf8))
    #expect(try CurveCertificate(file: base + ".cert").keys == keys)

    let (server, client) = (try makeNode(), try makeNode())
    let text = """
      zgossip
          security
              mechanism = curve
              secret-key = \(base).cert
          bind
              endpoint = tcp://127.0.0.1:!
      """
    try TextFile(name: base + ".zpl").write(Array(text.utf8))
    try await server.configure(file: base + ".zpl")
    let port = await server.port
    #expect(port >= 49_152)
    try await server.publish("a", "1")
    try await client.load(
      """
      zgossip
          connect
              endpoint = tcp://127.0.0.1:\(port)
              public-key = "\(keys.publicKey)"
      """)
    #expect(await has(client, "a", "1"))

    try await client.set("server/timeout", "500")
    try await client.save(to: base + ".saved")
    // A link stays a link, and anything that is no file is left alone.
    symlink(base + ".saved", base + ".link")
    try await client.save(to: base + ".link")
    var status = stat()
    #expect(lstat(base + ".link", &status) == 0 && status.st_mode & S_IFMT == S_IFLNK)
    mkfifo(base + ".pipe", 0o600)
    for name in [base + ".pipe", "/dev/null", "/tmp"] {
      await #expect(throws: ZGossipNodeError.fileIrregular(name)) { try await client.save(to: name) }
      await #expect(throws: ZGossipNodeError.fileIrregular(name)) { try await client.configure(file: name) }
    }
    unlink(base + ".link")
    unlink(base + ".pipe")
    let saved = try ZPLDocument(parsing: TextFile(name: base + ".saved").read())
    #expect(saved["server/timeout"] == "500")
    #expect(saved["zgossip/connect/endpoint"] == "tcp://127.0.0.1:\(port)")
  }

  @Test("a certificate's secret is found beside it")
  func secrets() throws {
    let base = "/tmp/grapevine-\(UInt64.random(in: 0 ... .max))"
    defer { for name in [".cert", ".cert_secret"] { forget("ipc://" + base + name) } }
    let keys = try CurveKeys.generate()
    var certificate = ZPLDocument()
    try certificate.set("curve/public-key", to: keys.publicKey.text)
    try TextFile(name: base + ".cert").write(Array(certificate.text.utf8))
    #expect(throws: ZGossipNodeError.self) { try CurveCertificate(file: base + ".cert").keys }
    try certificate.set("curve/secret-key", to: keys.secret.text)
    try TextFile(name: base + ".cert_secret").write(Array(certificate.text.utf8))
    #expect(try CurveCertificate(file: base + ".cert").keys == keys)
  }

  @Test("a file of settings that changes is read again, and one with errors changes nothing")
  func changes() async throws {
    let file = "/tmp/grapevine-\(UInt64.random(in: 0 ... .max)).zpl"
    defer { forget("ipc://" + file) }
    let node = try makeNode()
    try TextFile(name: file).write(Array("server\n    timeout = 700\n".utf8))
    try await node.configure(file: file)
    #expect(await node.settings["server/timeout"] == "700")
    // The second is refused a second later, and the third taken.
    for text in ["900", "many", "1000"] {
      try TextFile(name: file).write(Array("server\n    timeout = \(text)\n".utf8))
      for _ in 0..<12_000 where text != "many" {
        guard await node.settings["server/timeout"] != text else { break }
        try await Task.sleep(for: .milliseconds(10))
      }
      if text == "many" { try await Task.sleep(for: .milliseconds(1_500)) }
      #expect(await node.settings["server/timeout"] == (text == "many" ? "900" : text))
    }
    await #expect(throws: ConfigurationError.self) { try await node.set("server/timeout", "1") }
    #expect(await node.settings["server/timeout"] == "1000")
    await node.close()
  }

  @Test("errors in settings name their line, errors of files their name")
  func badSettings() async throws {
    let node = try makeNode()
    try await node.set("a", "b")
    await #expect(throws: ZPLError.self) { try await node.load("  crooked\n") }
    #expect(await node.settings["a"] == "b")
    await #expect(throws: ZGossipNodeError.setting(line: 3, "\(ZeroMQError.badEndpoint("nowhere"))")) {
      try await node.load("zgossip\n    bind\n        endpoint = nowhere\n")
    }
    await #expect(throws: ZGossipNodeError.file("/nowhere/at/all", error: 2)) {
      try await node.configure(file: "/nowhere/at/all")
    }
    await #expect(throws: ZGossipNodeError.file("/nowhere/at/all", error: 2)) {
      try await node.save(to: "/nowhere/at/all")
    }
    #expect(throws: ZGossipNodeError.self) { try CurveCertificate(ZPLDocument()) }
  }
}
