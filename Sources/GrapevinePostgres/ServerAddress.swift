// The parameters of libpq for the next connection (https://www.postgresql.org/docs/current/libpq-connect.html).

import CGrapevinePostgres
import GrapevinePlatform

/// A connection string, with the store's defaults and the order in which to try its hosts.
struct ServerAddress {
  private typealias Strings = UnsafePointer<UnsafePointer<CChar>?>
  private typealias Parameter = (name: String, value: String)

  private let text: String
  /// The lists `host`, `hostaddr` and `port` in the order for the next attempt, and with the latest host last.
  private var lists: [Parameter] = []
  private var otherLists: [Parameter] = []
  /// Whether libpq skips the servers that greet as read-only. PgBouncer repeats its first greeting after a failover, so only every
  /// second attempt believes the greetings.
  private(set) var skipsStandbys: Bool = true

  /// Checks the form of a connection string. libpq's own message is left out, since it may quote the password.
  init(_ text: String) throws(PostgresStateStore.Failure) {
    self.text = text
    // As in psql, the name of a database is enough.
    if text.allSatisfy({ $0.isLetter || $0.isNumber || "_-.".contains($0) }) { return }
    guard !text.utf8.contains(0), let options = PQconninfoParse(text, nil) else {
      throw PostgresStateStore.Failure(
        "libpq cannot read the connection string: write postgresql://USER@HOST/DATABASE or host=HOST user=USER dbname=DATABASE, "
          + "check the names of its options, and escape special characters")
    }
    PQconninfoFree(options)
  }

  /// Whether a running server refuses a connection, and not for lack of room (SQLSTATE 53300).
  ///
  /// `PQping` calls a full server healthy. libpq has the code of a refusal only in the text of a handle with that verbosity, which `PQreset`
  /// connects again (https://www.postgresql.org/docs/current/libpq-control.html#LIBPQ-PQSETERRORVERBOSITY).
  var isRefused: Bool {
    guard ![PQPING_REJECT, PQPING_NO_RESPONSE].contains(withParameters { PQpingParams($0, $1, 1) }),
      let handle = withParameters({ PQconnectStartParams($0, $1, 1) })
    else { return false }
    defer { PQfinish(handle) }
    PQsetErrorVerbosity(handle, PQERRORS_VERBOSE)
    PQreset(handle)
    return PQstatus(handle) != CONNECTION_OK && strstr(PQerrorMessage(handle), "  53300: ") == nil
  }

  /// Makes one attempt, and returns libpq's handle. The next attempt tries this connection's host first: an old primary may have
  /// returned, and accept writes.
  mutating func connect() -> OpaquePointer? {
    let handle: OpaquePointer? = withParameters { PQconnectdbParams($0, $1, 1) }
    if let handle, PQstatus(handle) == CONNECTION_OK {
      orderHosts(after: handle)
    } else if !skipsStandbys {
      // libpq stops at a host that refuses the login, so another order than the user's may never reach the primary.
      lists = []
    }
    return handle
  }

  mutating func didFindPrimary() { skipsStandbys = true }
  mutating func didMissPrimary() { skipsStandbys.toggle() }

  /// Tries the latest host last. It accepts connections, so libpq would not pass it, but it hangs or cannot write.
  mutating func avoidHost() { lists = otherLists }

  /// `PQconninfo` also has the values from variables and from a service file.
  private mutating func orderHosts(after handle: OpaquePointer) {
    guard let options = PQconninfo(handle) else { return }
    defer { PQconninfoFree(options) }
    let used: [String: String] = [
      "host": PQhost(handle), "hostaddr": PQhostaddr(handle), "port": PQport(handle),
    ]
    .compactMapValues { $0.map { String(cString: $0) } }
    var found: [(name: String, items: [String])] = []
    for option in sequence(first: options, next: { $0 + 1 }).prefix(while: { $0.pointee.keyword != nil }) {
      guard case let name = String(cString: option.pointee.keyword), used[name] != nil,
        let value = option.pointee.val
      else { continue }
      let items: [String] = String(cString: value).split(separator: ",", omittingEmptySubsequences: false)
        .map(String.init)
      if items.count > 1 { found.append((name, items)) }
    }
    let position: Int? = (0..<(found.map(\.items.count).min() ?? 0)).first { index in
      found.allSatisfy { $0.items[index].isEmpty || $0.items[index] == used[$0.name] }
    }
    guard let position else { return }
    (lists, otherLists) = ([], [])
    for (name, var items) in found {
      let item: String = items.remove(at: position)
      lists.append((name, ([item] + items).joined(separator: ",")))
      otherLists.append((name, (items + [item]).joined(separator: ",")))
    }
  }

  /// The text overrides the parameters before `dbname`, and not those after it; an empty value is none (`PQconnectdbParams`).
  ///
  /// The times are chosen here. TCP gives up a machine that acknowledges nothing for 3 s, also while it connects (tcp(7)), so two further
  /// hosts fit into `RoleRules.storeTimeout`. A slow server's kernel still answers, unless a large save has filled its buffer; that save
  /// is repeated. TLS and a password take about seven round trips.
  private func withParameters<Result>(_ body: (Strings, Strings) -> Result) -> Result {
    let parameters: [Parameter] = [
      ("tcp_user_timeout", "3000"), ("keepalives_idle", "1"), ("keepalives_interval", "1"),
      ("keepalives_count", "3"),
      ("connect_timeout", getenv("PGCONNECT_TIMEOUT") == nil ? "8" : ""),
      ("target_session_attrs", skipsStandbys && getenv("PGTARGETSESSIONATTRS") == nil ? "read-write" : ""),
      ("fallback_application_name", "grapevine"), ("dbname", text), ("client_encoding", "UTF8"),
    ]
    let copies: [[UnsafePointer<CChar>?]] = [
      (parameters + lists).map(\.name), (parameters + lists).map(\.value),
    ].map {
      $0.map { UnsafePointer(strdup($0)) } + [nil]
    }
    defer { for copy in copies.joined() { free(UnsafeMutablePointer(mutating: copy)) } }
    return body(copies[0], copies[1])
  }
}
