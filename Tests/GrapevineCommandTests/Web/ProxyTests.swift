// The page in a browser behind proxies, with the lines that Docs/monitoring.md has for them.

import Foundation
import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@Suite("Web page behind proxies", .timeLimit(.minutes(5)))
struct ProxyTests {
  private static let secret = "0123456789abcdef"
  private static let names = ["nginx", "caddy", "haproxy"]
  /// Where `make test-all` unpacks their packages.
  private static let unpacked = Repository.root.appending(path: ".build/proxies").path

  private static func program(_ name: String) -> String? {
    ["", unpacked].flatMap { root in ["sbin", "bin"].map { "\(root)/usr/\($0)/\(name)" } }
      .first { FileManager.default.isExecutableFile(atPath: $0) }
  }

  private static let isComplete = Chromium.path != nil && names.allSatisfy { program($0) != nil }

  /// The settings of each proxy around the lines of the manual: files in a directory, and one port only.
  private func settings(_ name: String, _ lines: String, in directory: String, port: UInt16) -> String {
    switch name {
    case "nginx":
      """
      daemon off; pid \(directory)/pid; \(geteuid() == 0 ? "user root;" : "") events {}
      http {
        access_log off;
        client_body_temp_path \(directory)/body; proxy_temp_path \(directory)/proxy;
        fastcgi_temp_path \(directory)/fastcgi; uwsgi_temp_path \(directory)/uwsgi; scgi_temp_path \(directory)/scgi;
        \(lines)
      }
      """
    case "caddy":
      """
      {
        admin off
        auto_https disable_redirects
        default_bind 127.0.0.1
        https_port \(port)
        local_certs
        skip_install_trust
        storage file_system \(directory)
      }
      \(lines)
      """
    default:
      // A server whose checks fail is down before the browser has begun. Without `timeout check`, a check may only take as
      // long as `inter` (HAProxy's configuration manual, "timeout check").
      lines.replacing(
        "defaults\n", with: "defaults\n  timeout check 60s\n  default-server inter 300ms fall 2\n") + "\n"
    }
  }

  /// Starts a proxy with the lines of the manual, at a port of 127.0.0.1 and with a new certificate.
  private func start(_ name: String, in directory: TemporaryDirectory, port: UInt16, page: UInt16) throws
    -> RunningProgram
  {
    let key = directory.file("key")
    let request = ["req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"]
    let made = try RunningProgram(
      request + ["-subj", "/CN=\(Chromium.host)", "-keyout", key, "-out", directory.file("pem")],
      program: URL(filePath: "/usr/bin/openssl")
    ).finish()
    #expect(made.code == 0, "\(made.error)")
    if name == "haproxy" { try directory.write(directory.text("pem") + directory.text("key"), to: "pem") }
    let lines = Repository.blocks(name, in: "monitoring.md").joined(separator: "\n")
      // In one pass, so that no port is replaced that has just been inserted.
      .replacing(#/127\.0\.0\.1:7980|listen 443|:443/#) { match in
        match.output.hasSuffix("7980")
          ? "127.0.0.1:\(page)" : (match.output == ":443" ? "" : "listen ") + "127.0.0.1:\(port)"
      }
      .replacing("/etc/ssl/grapevine.", with: directory.file(""))
    let file = try directory.write(settings(name, lines, in: directory.path, port: port), to: "settings")
    let arguments = [
      "nginx": ["-p", directory.path, "-e", "stderr", "-c", file],
      "caddy": ["run", "--adapter", "caddyfile", "--config", file], "haproxy": ["-db", "-f", file],
    ]
    let libraries = try FileManager.default.contentsOfDirectory(atPath: Self.unpacked + "/usr/lib")
    return try RunningProgram(
      try #require(arguments[name]),
      environment: [
        "HOME": directory.path,
        "LD_LIBRARY_PATH": libraries.map { "\(Self.unpacked)/usr/lib/\($0)" }.joined(separator: ":"),
      ], program: URL(filePath: try #require(Self.program(name))))
  }

  @Test(
    "the page and the probes work at the name of a proxy that has the lines of the manual",
    .enabled(if: isComplete, "Chromium, nginx, Caddy or HAProxy is missing: make test-tools"),
    arguments: names)
  func works(name: String) throws {
    let directory = try TemporaryDirectory()
    let token = try directory.write(Self.secret, to: "token")
    let web = try WebAgent(["--http-token", token])
    #expect(try blockUntil { try web.get("/ready").status == 200 })
    let port = reservedPort()
    let proxy = try start(name, in: directory, port: port, page: web.port)
    #expect(blockUntil { !proxy.process.isRunning || (try? TestBrowser(port: port)) != nil })
    guard proxy.process.isRunning else {
      Issue.record("\(proxy.finish().error)")
      return
    }
    let page = try Chromium("https://\(Chromium.host):\(port)/?token=\(Self.secret)")
    #expect(try page.shows("watched", in: "#member-list"))
    // Events arrive one by one, and not when a buffer is full.
    #expect(try RunningProgram(["send", "--agent", web.control, "hello"]).finish().code == 0)
    _ = try page.text("document.querySelector('[aria-controls=messages]').click()")
    #expect(try page.shows("hello", in: "#message-list"))
    for probe in ["/health", "/ready"] {
      let script =
        "(() => { const ask = new XMLHttpRequest(); ask.open('GET', '\(probe)', false); ask.send(); "
      #expect(try blockUntil { try page.text(script + "return ask.status; })()") == "200" })
    }
    page.close()
    proxy.terminate()
    web.end()
  }
}
