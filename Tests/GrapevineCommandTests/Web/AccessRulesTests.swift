// The conditions for reading the web page.

import Testing

@testable import GrapevineWebCommand

@Suite("Web page: access control")
struct AccessRulesTests {
  private static let secret = "0123456789abcdef"
  private let open = AccessRules(token: nil, names: ["vine", "0.0.0.0"], port: 7980)
  private let closed = AccessRules(token: secret, names: ["vine"], port: 7980)

  private func status(_ verdict: AccessRules.Verdict) -> UInt32? {
    guard case .refused(let status, _) = verdict else { return nil }
    return status
  }

  @Test(
    "this machine may be called by its addresses, localhost and its name",
    arguments: [
      "127.0.0.1:7980", "localhost:9000", "LOCALHOST", "[::1]:7980", "10.1.2.3:80", "vine:7980", "Vine",
    ])
  func ownHosts(host: String) {
    #expect(open.verdict(on: Credentials(host: host)) == .allowed)
    #expect(open.verdict(on: Credentials(host: host, origin: "http://" + host)) == .allowed)
  }

  @Test(
    "a name that somebody else can make to mean this machine is refused",
    arguments: [
      "evil.example", "evil.example:7980", "127.0.0.1.evil.example", "localhost.evil.example:7980", "",
      "[::1", "vine2", "[::1]evil.example", "[::1]evil.example:7980", "localhost:evil.example", "evil]:7980",
    ])
  func foreignHosts(host: String) {
    #expect(status(open.verdict(on: Credentials(host: host))) == 403)
    // The page of the name has no cookie of this server.
    #expect(status(closed.verdict(on: Credentials(host: host))) == 401)
  }

  @Test(
    "with a token, this machine may have any name, such as that of a proxy",
    arguments: [
      ("vine.example.com", "https://vine.example.com"), ("127.0.0.1:7980", "https://vine.example.com"),
      (nil, nil),
    ])
  func proxies(host: String?, origin: String?) {
    let cookie = "grapevine-7980=" + Self.secret
    let request = Credentials(host: host, origin: origin, cookie: cookie)
    #expect(closed.verdict(on: request) == .allowed)
    #expect(closed.verdict(on: Credentials(host: host, token: Self.secret)) == .keepsToken)
    let isSame = origin.map { $0.hasSuffix("//" + (host ?? "")) } ?? true
    #expect(status(closed.verdict(on: request, isSafe: false)) == (isSame ? nil : 403))
  }

  @Test("a browser knows that a request is from the same page, also where a proxy changes the host")
  func sameOrigin() {
    var request = Credentials(host: "127.0.0.1:7980", origin: "https://vine.example.com", site: "same-origin")
    #expect(open.verdict(on: request) == .allowed)
    for site in ["same-site", "cross-site", "none"] {
      request.site = site
      #expect(status(open.verdict(on: request)) == 403)
    }
    #expect(status(open.verdict(on: Credentials(host: "evil.example", site: "same-origin"))) == 403)
  }

  @Test("a probe of health is answered whatever the client calls this machine")
  func probes() {
    for host in [nil, "", "vine.example.com", "evil.example"] {
      for rules in [open, closed] {
        let request = Credentials(host: host, origin: "https://vine.example.com")
        #expect(rules.verdict(on: request, isProbe: true) == .allowed)
      }
    }
  }

  @Test(
    "a request from another page is refused",
    arguments: ["http://evil.example", "null", "http://127.0.0.1:8080", "http://127.0.0.1", "file://"])
  func foreignOrigins(origin: String) {
    #expect(status(open.verdict(on: Credentials(host: "127.0.0.1:7980", origin: origin))) == 403)
  }

  @Test("a request without a host is refused")
  func noHost() { #expect(status(open.verdict(on: Credentials())) == 403) }

  @Test("with a token, only clients that know it can read, except for health probes")
  func token() {
    let host = "10.1.2.3:7980"
    #expect(status(closed.verdict(on: Credentials(host: host))) == 401)
    #expect(closed.verdict(on: Credentials(host: host), isProbe: true) == .allowed)
    #expect(closed.verdict(on: Credentials(host: host, token: Self.secret)) == .keepsToken)
    for wrong in ["", "0", "0123456789abcdeF", Self.secret + "0"] {
      #expect(status(closed.verdict(on: Credentials(host: host, token: wrong))) == 401)
      #expect(status(closed.verdict(on: Credentials(host: host, authorization: "Bearer " + wrong))) == 401)
      #expect(status(closed.verdict(on: Credentials(host: host, cookie: "grapevine-7980=" + wrong))) == 401)
    }
    #expect(
      closed.verdict(on: Credentials(host: host, cookie: "a=b; grapevine-7980=" + Self.secret)) == .allowed)
    #expect(
      status(closed.verdict(on: Credentials(host: host, cookie: "grapevine-7981=" + Self.secret))) == 401)
    // Monitoring may have any name for the machine.
    #expect(
      closed.verdict(on: Credentials(host: "node-1.example", authorization: "bearer " + Self.secret))
        == .allowed)
  }
}
