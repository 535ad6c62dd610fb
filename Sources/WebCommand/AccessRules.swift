// The conditions under which a request is answered.
//
// The page always needs a token, because other users of this machine can reach its port. Metrics need only a token that the
// user has set.
//
// A foreign web page can make a browser send requests here. It cannot read the answers: none allows another origin to
// (Fetch Standard, CORS protocol). DNS rebinding gets around that, since a name that means this machine for a moment makes
// the page and this server one origin. Without a token, the header Host must therefore name this machine. With one, any
// name may: the browser has no cookie for the foreign name. Proxies pass on the name that the browser used, or put their own
// in its place.

import GrapevineConsole
import GrapevinePlatform

/// The headers of a request that decide whether it is allowed.
struct Credentials {
  var host: String?
  var origin: String?
  /// The header Sec-Fetch-Site, which pages cannot set (Fetch Metadata Request Headers, 2.3).
  var site: String?
  var authorization: String?
  var cookie: String?
  /// The token in the address of the page.
  var token: String?
}

/// Decides whether a request is answered.
struct AccessRules {
  /// The decision about a request.
  enum Verdict: Equatable {
    case allowed
    /// Redirect the browser to the address without the token, and store the token in a cookie.
    case keepsToken
    case refused(status: UInt32, reason: String)
  }

  let token: String?
  /// The names of the machine, besides its addresses and `localhost`.
  let names: Set<String>
  let port: UInt16
  /// Whether the server has only metrics and probes. These are public unless there is a token.
  var isMetricsOnly: Bool = false
  /// Whether the server generated the token, because the user set none.
  var isTokenGenerated: Bool = false

  /// The rules for `/metrics`. A scraper cannot know a generated token, and metrics contain no user data.
  var forMetrics: AccessRules { isTokenGenerated ? AccessRules(token: nil, names: names, port: port) : self }

  /// The name of the cookie. Browsers send the cookies of all ports of a host (RFC 6265, 8.5).
  var cookieName: String { "grapevine-\(port)" }

  /// Returns whether a request is allowed.
  ///
  /// - Parameters:
  ///   - isProbe: Whether it is a health check. Any client may send one: load balancers send other host
  ///     names, or none.
  ///   - isSafe: Whether its method only reads (RFC 9110, 9.2.1).
  func verdict(on request: Credentials, isProbe: Bool = false, isSafe: Bool = true) -> Verdict {
    // Prometheus may know the server by any name, such as that of a service.
    if isProbe || isMetricsOnly && token == nil { return .allowed }
    guard token != nil || isOwn(host: request.host) else {
      return .refused(
        status: 403,
        reason:
          "this server is not called \(quoted(request.host ?? "")): use its address or localhost, or start it "
          + "with --http-token")
    }
    if let origin = request.origin, token == nil || !isSafe, !isSame(origin, request) {
      return .refused(status: 403, reason: "the request comes from another page, \(quoted(origin))")
    }
    return token == nil ? .allowed : secretVerdict(on: request)
  }

  private func secretVerdict(on request: Credentials) -> Verdict {
    // The scheme is case-insensitive (RFC 9110, 11.1).
    if let sent = request.authorization, sent.prefix(7).lowercased() == "bearer ", isToken(sent.dropFirst(7))
    {
      return .allowed
    }
    if let given = request.token, isToken(given) { return .keepsToken }
    guard !hasCookie(request.cookie) else { return .allowed }
    let remedy: String =
      isTokenGenerated
      ? "open the URL that 'grapevine info' prints, or that 'grapevine web' or 'grapevine demo' printed. "
        + "For a token that survives restarts, set --http-token"
      : "open the page as /?token=SECRET, or send it as a bearer token"
    return .refused(status: 401, reason: "a token is needed: \(remedy)")
  }

  /// Whether a host is this machine for certain: an address cannot be made to mean another machine.
  private func isOwn(host: String?) -> Bool {
    guard var name = host?.lowercased(), !name.isEmpty else { return false }
    // The port follows the last colon, unless that colon is part of an address (RFC 3986, 3.2.2).
    if !name.hasSuffix("]"), let colon = name.lastIndex(of: ":") {
      guard name[colon...].dropFirst().allSatisfy({ ("0"..."9").contains($0) }) else { return false }
      name = String(name[..<colon])
    }
    if name.hasPrefix("["), name.hasSuffix("]") {
      return Self.isAddress(String(name.dropFirst().dropLast()), AF_INET6)
    }
    return name == "localhost" || names.contains(name) || Self.isAddress(name, AF_INET)
  }

  private static func isAddress(_ text: String, _ family: Int32) -> Bool {
    var address = in6_addr()
    return inet_pton(family, text, &address) == 1
  }

  /// Whether the page at `origin` was loaded from this server (RFC 6454, 6.1). Behind a proxy that changes
  /// Host, only the browser knows that.
  private func isSame(_ origin: String, _ request: Credentials) -> Bool {
    if request.site == "same-origin" { return true }
    guard let host = request.host?.lowercased() else { return false }
    return ["http://" + host, "https://" + host].contains(origin.lowercased())
  }

  private func hasCookie(_ header: String?) -> Bool {
    (header ?? "").split(separator: ";").contains { pair in
      let pair = pair.drop { $0 == " " }
      return pair.hasPrefix(cookieName + "=") && isToken(pair.dropFirst(cookieName.count + 1))
    }
  }

  /// Compares in constant time, so that timing does not reveal a correct prefix.
  private func isToken(_ text: some StringProtocol) -> Bool {
    guard let token, text.utf8.count == token.utf8.count else { return false }
    return zip(text.utf8, token.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
  }
}
