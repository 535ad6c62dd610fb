// Limits that the unit of the service sets for an agent and its commands, and how `--check` knows them.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("An agent within the limits of its service", .timeLimit(.minutes(5)))
struct ServiceLimitTests {
  let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  /// Runs `--check` on a machine whose systemd has such a unit.
  private func check(_ settings: String, _ unit: String, as name: String? = nil) throws -> (
    error: String, code: Int32
  ) {
    let path = try directory.write("bind 127.0.0.1:0\n" + settings + "\n", to: "settings")
    let command =
      "{ path=/usr/bin/grapevine ; argv[]=/usr/bin/grapevine agent --config \(path) ; ignore_errors=no }"
    try directory.write(
      "#!/bin/sh\ncat <<'E'\nExecStart=\(command)\n\(unit)\nE\n", to: "systemctl", mode: 0o755)
    let end = try RunningProgram(
      ["-C", directory.path, RunningProgram.grapevine.path, "agent", "--config", name ?? path, "--check"],
      environment: ["PATH": directory.path + ":/usr/bin:/bin"], program: URL(filePath: "/usr/bin/env")
    ).finish()
    return (end.error, end.code)
  }

  @Test("a directory that the service cannot write is a fault, with the line that opens it")
  func data() throws {
    let unit =
      "ProtectSystem=strict\nProtectHome=no\nPrivateTmp=no\nReadWritePaths=-/srv/vine\nStateDirectory=grapevine"
    let closed = try check("data \(directory.path)", unit)
    #expect(
      closed.code == 64 && closed.error.contains("add ReadWritePaths=\(directory.path) below"), "\(closed)")
    #expect(try check("data \(directory.path)", unit + "\nReadWritePaths=ignored").code == 64)
    let open = unit.replacing("/srv/vine", with: directory.path)
    #expect(try check("data \(directory.path)/members", open).code == 0)
    #expect(try check("data \(directory.path)", "ProtectSystem=full").code == 0)
    let hidden = try check("data \(directory.path)", "ProtectSystem=full\nPrivateTmp=yes")
    #expect(hidden.code == 64 && hidden.error.contains("choose another place"), "\(hidden)")
  }

  @Test("the limits apply under any name of the file of settings", arguments: ["settings", "./link"])
  func relative(name: String) throws {
    symlink("settings", directory.file("link"))
    let end = try check("data \(directory.path)", "ProtectSystem=strict", as: name)
    #expect(end.code == 64 && end.error.contains("ReadWritePaths="), "\(end)")
  }

  @Test("a control socket needs a directory that exists and that the service may write")
  func control() throws {
    try directory.write("", to: "file")
    for path in ["missing/a.sock", "file/a.sock", "file"] {
      let end = try check("control \(directory.file(path))", "")
      #expect(end.code == 64 && end.error.contains(directory.file(path)), "\(end)")
    }
    let line = "control \(directory.file("a.sock"))"
    #expect(try check(line, "").code == 0)
    #expect(try check(line, "ProtectSystem=strict").error.contains("ReadWritePaths="))
    // These directories are created at the start.
    #expect(
      try check("control /run/vine-test/a.sock", "ProtectSystem=strict\nRuntimeDirectory=vine-test").code == 0
    )
    #expect(try check("data \(directory.file("new"))\ncontrol \(directory.file("new/a.sock"))", "").code == 0)
  }

  @Test("an agent without its default control socket can start, but not with a web page")
  func defaultControl() throws {
    let (line, variables) = (
      ["agent", "--bind", "127.0.0.1:0", "--check"], ["XDG_RUNTIME_DIR": directory.file("none")]
    )
    let plain = try RunningProgram(line, environment: variables).finish()
    #expect(plain.code == 0 && plain.output.contains("control"), "\(plain)")
    let web = try RunningProgram(line + ["--http", "127.0.0.1:0"], environment: variables).finish()
    #expect(web.code == 64 && web.error.contains("--http needs the control socket"), "\(web)")
  }

  @Test(
    "files of root in the data directory are a fault for the user of the service",
    .enabled(if: geteuid() == 0, "only root can give files away"))
  func foreignFiles() throws {
    try directory.setMode(0o755)
    mkdir(directory.file("data"), 0o700)
    chown(directory.file("data"), 65_534, 65_534)
    // The agent opens no such file.
    try directory.write("", to: "data/backup")
    #expect(try check("data \(directory.file("data"))", "User=nobody").code == 0)
    try directory.write("", to: "data/lock")
    let end = try check("data \(directory.file("data"))", "User=nobody")
    #expect(end.code == 64 && end.error.contains("chown -R nobody"), "\(end)")
  }

  @Test("an address to advertise that nobody can reach is a fault")
  func advertise() throws {
    #expect(try check("insecure\nadvertise 192.0.2.1:0", "").code == 0)
    #expect(try check("advertise 0.0.0.0:7946", "").code == 64)
  }

  @Test("a key that the service cannot read is a fault")
  func keys() throws {
    #expect(try RunningProgram(["keygen", directory.file("keys")]).finish().code == 0)
    #expect(try check("keys \(directory.file("keys"))", "PrivateTmp=no").code == 0)
    #expect(try check("keys \(directory.file("keys"))", "PrivateTmp=yes").code == 64)
    let sandbox = ServiceSandbox("ProtectHome=yes")
    #expect(sandbox.fault(of: "/home/vine/keys", isWritten: false)?.contains("ProtectHome=no") == true)
    #expect(sandbox.fault(of: "/homes/keys", isWritten: false) == nil)
  }

  @Test func `a store that does not fit the memory of the unit is a fault`() throws {
    let (data, socket) = (directory.file("data"), directory.file("agent.sock"))
    let agent = try WatchedAgent(["--data", data, "--value-limit", "1MiB"], control: socket)
    try #require(agent.connects())
    for key in ["a", "b", "c"] {
      try #require(
        RunningProgram.tuples(["put", key, "-"], at: socket, input: Data(count: 1 << 20)).code == 0)
    }
    #expect(try check("data \(data)", "MemoryMax=infinity\nMemoryHigh=infinity").code == 0)
    let small = try check("data \(data)", "MemoryMax=\(20 << 20)\nMemoryHigh=infinity")
    #expect(small.code == 64 && small.error.contains("the agent has 20 MiB"), "\(small)")
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
  }

  @Test("a cipher that OpenSSL does not have is a fault of the settings, before and at the start")
  func cipher() throws {
    #expect(try RunningProgram(["keygen", directory.file("keys")]).finish().code == 0)
    let path = try directory.write("bind 127.0.0.1:0\nkeys \(directory.file("keys"))\n", to: "settings")
    // openssl(5), "Configuring OpenSSL": no algorithm has this property without the module for FIPS.
    let configuration = try directory.write(
      "openssl_conf = all\n[all]\nalg_section = algorithms\n[algorithms]\ndefault_properties = fips=yes\n",
      to: "openssl.cnf")
    for more in [["--check"], ["--control", "none"]] {
      let end = try RunningProgram(
        ["agent", "--config", path] + more, environment: ["OPENSSL_CONF": configuration]
      ).finish()
      #expect(end.code == 64 && end.error.contains("AES-128-OCB"), "\(more): \(end)")
    }
  }

  @Test("commands have the limit of open files that the agent was started with, since they may use select")
  func openFiles() throws {
    let script = "ulimit -S -n 1000; exec \"$0\" agent --json --control none --bind 127.0.0.1:0 \"$@\""
    let agent = try RunningProgram(
      ["-c", script, RunningProgram.grapevine.path, "--on", "joined=ulimit -S -n"],
      program: URL(filePath: "/bin/sh"))
    let address = try #require(
      agent.line(with: "\"listening\"").flatMap { try JSONReader.read(Array($0.utf8)[...]) }?["address"]?.text
    )
    let other = try WatchedAgent(join: address)
    #expect(agent.line(with: "\"handler\"")?.contains("\"output\":\"1000") == true)
    other.signal(SIGTERM)
    _ = other.finish()
    agent.terminate()
  }

  @Test(
    "the mail command of the manual reaches a mail server",
    .enabled(if: PrivateNetwork.obstacle == nil, "\(PrivateNetwork.obstacle ?? "")"),
    .enabled(if: access("/usr/bin/curl", X_OK) == 0, "there is no curl: apt-get install curl"))
  func mail() throws {
    let page = try String(contentsOf: Repository.root.appending(path: "Docs/deploy.md"), encoding: .utf8)
    let line = try #require(page.split(separator: "\n").first { $0.hasPrefix("on failed=") })
    let path = try directory.write(
      "bind 127.0.0.1:7946\n\(line.replacing("on failed", with: "on joined"))\n", to: "settings")
    try PrivateNetwork().inside {
      let server = try MailServer()
      let agent = try RunningProgram(["agent", "--control", "none", "--config", path])
      #expect(agent.line(with: "connected", of: agent.error) != nil)
      let other = try WatchedAgent(["--name", "web-3"], join: "127.0.0.1:7946")
      let mail = server.next()
      #expect(mail.contains("RCPT TO:<ops@example.org>") && mail.contains("Subject: web-3 failed"), "\(mail)")
      other.signal(SIGTERM)
      _ = other.finish()
      agent.terminate()
    }
  }
}

/// A mail server for one mail, at port 25 of 127.0.0.1 (RFC 5321).
private final class MailServer {
  private let listener = socket(AF_INET, streamSocket, 0)

  init() throws {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = UInt16(25).bigEndian
    address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
    let code = withUnsafePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        bind(listener, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
      }
    }
    try #require(code == 0 && listen(listener, 1) == 0)
  }

  deinit { close(listener) }

  /// Waits for a mail; returns the lines of the client.
  func next() -> [String] {
    let client = FileHandle(fileDescriptor: accept(listener, nil, nil), closeOnDealloc: true)
    func say(_ text: String) { client.write(Data((text + "\r\n").utf8)) }
    var (lines, line, isMail): ([String], [UInt8], Bool) = ([], [], false)
    say("220 test")
    while let byte = client.readData(ofLength: 1).first {
      guard byte == 0x0a else {
        line.append(byte)
        continue
      }
      let text = String(decoding: line.dropLast(), as: UTF8.self)
      lines.append(text)
      line = []
      if isMail, text != "." { continue }
      isMail = text == "DATA"
      say(isMail ? "354 go on" : "250 fine")
      if text == "QUIT" { break }
    }
    return lines
  }
}
