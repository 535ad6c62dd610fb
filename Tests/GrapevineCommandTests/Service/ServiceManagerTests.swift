// An agent as a service of systemd, whose part a socket of the test plays.

import Foundation
import GrapevineConsole
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

/// A socket for datagrams, as NOTIFY_SOCKET names one.
private final class Manager {
  let descriptor: Int32

  /// - Parameter name: A path, or a name without a file behind an @.
  init(_ name: String) throws {
    descriptor = UnixSocket.make(forDatagrams: true)
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    var bytes = Array(name.utf8)
    if bytes[0] == UInt8(ascii: "@") { bytes[0] = 0 }
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
    let length = socklen_t(MemoryLayout<sa_family_t>.size + bytes.count)
    let result = withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(descriptor, $0, length) }
    }
    try #require(result == 0, "no socket \(name): error \(errno)")
    var patience = timeval(tv_sec: 60, tv_usec: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size))
  }

  deinit { close(descriptor) }

  /// The next message, as its lines; none after a minute.
  func next() -> [Substring] {
    var buffer = [UInt8](repeating: 0, count: 4_096)
    let count = recv(descriptor, &buffer, buffer.count, 0)
    return String(decoding: buffer.prefix(max(0, count)), as: UTF8.self).split(separator: "\n")
  }

  /// The next message that has a line which begins so.
  func next(with start: String) -> [Substring] {
    while true {
      let message = next()
      if message.isEmpty || message.contains(where: { $0.hasPrefix(start) }) { return message }
    }
  }
}

@Suite("An agent notifies the service manager of its state", .timeLimit(.minutes(5)))
struct ServiceManagerTests {
  private func agent(_ more: [String], _ environment: [String: String]) throws -> RunningProgram {
    try RunningProgram(
      ["agent", "--bind", "127.0.0.1:0", "--control", "none"] + more, environment: environment)
  }

  @Test(
    "it is ready when it has joined, also after a reload, sends keepalives in between, and reports that it leaves"
  )
  func life() throws {
    let directory = try TemporaryDirectory()
    let manager = try Manager(directory.file("notify"))
    let agent = try agent([], ["NOTIFY_SOCKET": directory.file("notify"), "WATCHDOG_USEC": "200000"])
    #expect(manager.next(with: "STATUS") == ["STATUS=joining"])
    let ready = manager.next(with: "READY")
    #expect(ready.first == "READY=1" && ready.last?.hasPrefix("STATUS=a member at 127.0.0.1:") == true)
    // A keepalive from before it was ready may still be on its way.
    #expect(blockUntil { manager.next() == ["WATCHDOG=1"] })
    for _ in 0..<3 { #expect(manager.next() == ["WATCHDOG=1"]) }
    agent.send(SIGHUP)
    let reloading = manager.next(with: "RELOADING")
    #expect(reloading.count == 2 && reloading[1].hasPrefix("MONOTONIC_USEC="))
    #expect(manager.next(with: "READY") == ["READY=1"])
    agent.send(SIGTERM)
    #expect(manager.next(with: "STOPPING") == ["STOPPING=1"])
    #expect(agent.finish().code == 0)
  }

  @Test("a slow start is extended for as long as the agent is alive")
  func start() throws {
    let directory = try TemporaryDirectory()
    let manager = try Manager(directory.file("notify"))
    let agent = try agent(
      ["--join", "127.0.0.1:9", "--join-timeout", "forever"],
      ["NOTIFY_SOCKET": directory.file("notify"), "WATCHDOG_USEC": "200000"])
    #expect(manager.next(with: "STATUS") == ["STATUS=joining through 127.0.0.1:9"])
    for _ in 0..<3 { #expect(manager.next() == ["WATCHDOG=1", "EXTEND_TIMEOUT_USEC=300000"]) }
    agent.terminate()
  }

  @Test("it is not ready while no contact answers, and its state shows why it ended")
  func lonely() throws {
    let directory = try TemporaryDirectory()
    let manager = try Manager(directory.file("notify"))
    let agent = try agent(
      ["--join", "127.0.0.1:9", "--join-timeout", "300ms"], ["NOTIFY_SOCKET": directory.file("notify")])
    #expect(manager.next() == ["STATUS=joining through 127.0.0.1:9"])
    #expect(manager.next().first?.hasPrefix("STATUS=no seed responded (127.0.0.1:9)") == true)
    #expect(agent.finish().code == 1)
  }

  #if os(Linux)
    @Test(
      "with the variables of the unit, nothing but the agent itself writes to the log",
      .enabled(if: mayUnshare(), "it needs root, and the right to create mount namespaces"))
    func systemLog() throws {
      let unit = try String(
        contentsOf: Repository.root.appending(path: "Debian/grapevine.service"), encoding: .utf8)
      let variables = unit.matches(of: /(?m)^Environment=(.*)$/).map { String($0.1) }
      #expect(!variables.isEmpty)
      for variables in [[], variables] {
        let directory = try TemporaryDirectory(mode: 0o755)
        // The system's log is a socket in /dev (syslog(3)).
        let log = try Manager(directory.file("log"))
        chmod(directory.file("log"), 0o666)
        let script = """
          cd \(directory.path) && cp -a /dev/null /dev/zero /dev/urandom /dev/random . && touch grapevine &&
          mount --bind \(RunningProgram.grapevine.path) grapevine && mount --rbind . /dev && cd / &&
          exec setpriv --reuid 65534 --regid 65534 --clear-groups env \(variables.joined(separator: " ")) \
            /dev/grapevine agent --bind 127.0.0.1:0 --control none
          """
        let agent = try RunningProgram(
          ["-m", "sh", "-c", script], program: URL(filePath: "/usr/bin/unshare"))
        #expect(agent.line(with: "connected", of: agent.error) != nil)
        // Timers and tasks have started their threads by then.
        #expect(agent.terminate().code == 0)
        var buffer = [UInt8](repeating: 0, count: 256)
        #expect((recv(log.descriptor, &buffer, buffer.count, Int32(MSG_DONTWAIT)) > 0) == variables.isEmpty)
      }
    }

    @Test("the manager's socket may have a name without a file, and the agent's commands do not learn it")
    func abstract() throws {
      let name = "@grapevine-test-\(getpid())"
      let manager = try Manager(name)
      let agent = try agent(["--json", "--on", "joined=env"], ["NOTIFY_SOCKET": name])
      #expect(manager.next(with: "READY").first == "READY=1")
      let other = try self.agent(["--join", try agent.address()], [:])
      #expect(agent.line(with: "GRAPEVINE_EVENT") != nil)
      agent.send(SIGTERM)
      #expect(!agent.finish().output.contains("NOTIFY_SOCKET"))
      other.terminate()
    }
  #endif

  @Test("an agent does not join through itself, so that all machines can have the same settings")
  func own() {
    let contacts = ["127.0.0.1:7946", "127.0.0.1:7947", "192.0.2.1:7946", "lan", "no.such.name.invalid:7946"]
    func others(_ own: Endpoint) -> [String] { InterfaceAddress.others(among: contacts, than: own) }
    #expect(others(Endpoint(ipv4: 0, port: 7_946)) == Array(contacts.dropFirst()))
    #expect(others(Endpoint(high: 0, low: 0, port: 7_946)) == Array(contacts.dropFirst()))
    #expect(others(Endpoint(ipv4: 0x7f00_0001, port: 7_946)) == Array(contacts.dropFirst()))
    #expect(others(Endpoint(ipv4: 0xc000_0207, port: 7_946)) == contacts)
  }

  @Test(
    "watchdog keepalives are sent at half of the manager's timeout, and only by the process that it watches")
  func pulse() {
    func pulse(_ variables: [String: String]) -> Duration? { ServiceManager { variables[$0] }.pulse }
    #expect(pulse(["NOTIFY_SOCKET": "/n", "WATCHDOG_USEC": "30000000"]) == .seconds(15))
    #expect(
      pulse(["NOTIFY_SOCKET": "/n", "WATCHDOG_USEC": "2", "WATCHDOG_PID": "\(getpid())"]) == .microseconds(1))
    #expect(pulse(["NOTIFY_SOCKET": "/n", "WATCHDOG_USEC": "2", "WATCHDOG_PID": "1"]) == nil)
    #expect(pulse(["NOTIFY_SOCKET": "/n", "WATCHDOG_USEC": "many"]) == nil)
    #expect(pulse(["WATCHDOG_USEC": "2"]) == nil)
  }
}
