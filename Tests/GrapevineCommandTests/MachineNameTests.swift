// Agents on machines whose names lead elsewhere than people think: search domains, priorities, and Debian's 127.0.1.1.

import Foundation
import GrapevineTransport
import TestSupport
import Testing

@Suite(
  "Names of machines, end to end", .timeLimit(.minutes(5)),
  .enabled(if: PrivateNetwork.obstacle == nil, "\(PrivateNetwork.obstacle ?? "")"))
struct MachineNameTests {
  private let directory: TemporaryDirectory

  /// Makes the files of a machine called host1, as Debian's installer does, in a domain with a wildcard and with the options
  /// that Kubernetes gives to containers.
  init() throws {
    directory = try TemporaryDirectory()
    try directory.write("127.0.0.1 localhost\n127.0.1.1 host1.example.org host1\n", to: "hosts")
    try directory.write(
      "nameserver 127.0.0.1\nsearch wild.example\noptions ndots:5\n", to: "resolv.conf")
  }

  /// Starts an agent on that machine.
  private func start(_ line: [String], control: String = "none") throws -> RunningProgram {
    let script = """
      hostname host1 && mount --bind \(directory.file("hosts")) /etc/hosts &&
      mount --bind \(directory.file("resolv.conf")) /etc/resolv.conf && exec "$0" agent --insecure "$@"
      """
    return try RunningProgram(
      ["-m", "-u", "sh", "-c", script, RunningProgram.grapevine.path, "--control", control] + line,
      program: URL(filePath: "/usr/bin/unshare"))
  }

  private func connects(_ agent: RunningProgram) -> Bool {
    agent.line(with: "connected", of: agent.error) != nil
  }

  @Test func `an SRV record leads to the host that it names, also where a search domain has a wildcard`()
    throws
  {
    try PrivateNetwork().inside {
      let server = try NameServer(port: 53) { name in
        switch name {
        case "_grapevine._udp.example.org":
          [.service(priority: 0, weight: 0, port: 7_001, host: "vine.example.org")]
        case "vine.example.org": [.address("127.0.0.1")]
        default: name.hasSuffix(".wild.example") ? [.address("127.0.0.9")] : nil
        }
      }
      let founder = try start(["--bind", "127.0.0.1:7001"])
      #expect(connects(founder))
      let other = try start(["--bind", "127.0.0.1:0", "--join", "srv:_grapevine._udp.example.org"])
      #expect(connects(other), "the name server at port \(server.port) was asked")
      for agent in [other, founder] { agent.terminate() }
    }
  }

  @Test func `an agent first asks the host whose SRV record has the lowest priority number`() throws {
    try PrivateNetwork().inside {
      let server = try NameServer(port: 53) { name in
        name != "_grapevine._udp.example.org"
          ? [.address("127.0.0.1")]
          : (1...3).map { .service(priority: $0, weight: 0, port: 7_000 + $0, host: "vine.example.org") }
      }
      for _ in 0..<6 {
        // One raw socket gets all UDP packets in the order in which they arrive, each with its IP header: see raw(7).
        let packets = socket(AF_INET, Int32(SOCK_RAW.rawValue), Int32(IPPROTO_UDP))
        defer { close(packets) }
        let agent = try start(["--bind", "127.0.0.1:0", "--join", "srv:_grapevine._udp.example.org"])
        var (port, packet) = (0, [UInt8](repeating: 0, count: 24))
        var readable = pollfd(fd: packets, events: Int16(POLLIN), revents: 0)
        while !(7_001...7_003).contains(port), poll(&readable, 1, 10_000) > 0,
          recv(packets, &packet, 24, 0) == 24
        {
          port = Int(packet[22]) << 8 | Int(packet[23])
        }
        #expect(port == 7_001, "the name server at port \(server.port) was asked")
        agent.terminate()
      }
    }
  }

  /// A network with an interface eth0 that has the address 10.77.0.1.
  private func network() throws -> PrivateNetwork {
    let network = try PrivateNetwork()
    try network.ip("link", "add", "eth0", "type", "veth", "peer", "name", "far0")
    try network.ip("address", "add", "10.77.0.1/24", "dev", "eth0")
    for end in ["eth0", "far0"] { try network.ip("link", "set", end, "up") }
    return network
  }

  @Test func `an agent that is bound to the name of its machine can be reached by others`() throws {
    try network().inside {
      let founder = try start(["--bind", "host1:7946"])
      #expect(connects(founder))
      let other = try start(["--bind", "10.77.0.1:7947", "--join", "10.77.0.1:7946"])
      #expect(connects(other))
      for agent in [other, founder] { agent.terminate() }
    }
  }

  @Test func `an agent that is to join itself by the name of its machine founds the cluster`() throws {
    try network().inside {
      let agent = try start(["--bind", "10.77.0.1:7946", "--join", "host1:7946"])
      #expect(connects(agent))
      agent.terminate()
    }
  }

  @Test
  func `a page at the name of the machine is for others when it has a secret, and else for this machine`()
    throws
  {
    let token = try directory.write("0123456789abcdef\n", to: "token")
    try network().inside {
      for (more, isOpen) in [(["--http-token", token], true), ([], false)] {
        let page = try start(
          ["--bind", "127.0.0.1:0", "--http", "host1:7980"] + more, control: directory.file("a.sock"))
        #expect(page.line(with: "http://host1:7980/", of: page.error) != nil)
        #expect(((try? TestBrowser(at: "10.77.0.1", port: 7_980)) != nil) == isOpen)
        page.terminate()
      }
    }
  }
}
