// The server for browsers and monitoring: GNU libmicrohttpd, run by this program's only thread.
//
// Source: microhttpd.h of 0.9.75, "external" polling: MHD_get_timeout and MHD_run.
// A request whose response is not ready is suspended, which costs only its connection slot.

import CGrapevineMicroHTTPD
import GrapevineConsole
import GrapevinePlatform
import GrapevineTransport

/// The answer to a request.
enum Answer {
  case content(
    status: UInt32 = 200, type: String = "text/plain; charset=utf-8", [UInt8],
    headers: [(String, String)] = [])
  /// Static bytes, which are not copied.
  case file(type: String, UnsafeRawBufferPointer)
  /// A response that many requests share.
  case prepared(PreparedAnswer)
  /// A stream of events, until the browser disconnects.
  case events

  static func text(_ status: UInt32, _ text: String, headers: [(String, String)] = []) -> Answer {
    .content(status: status, Array((text + "\n").utf8), headers: headers)
  }

  static func json(_ status: UInt32 = 200, _ fields: (inout JSONWriter) -> Void) -> Answer {
    var writer = JSONWriter()
    writer.object(fields)
    return .content(status: status, type: "application/json", writer.bytes)
  }
}

/// A response with its headers, cached for all requests until its content changes (microhttpd.h,
/// MHD_queue_response: a response may be queued any number of times).
final class PreparedAnswer {
  fileprivate let response: OpaquePointer?

  init(type: String, _ bytes: [UInt8]) {
    response = bytes.withUnsafeBytes { gv_http_copy($0.baseAddress, $0.count) }
    if let response { HTTPServer.addHeaders(to: response, type) }
  }

  deinit { if let response { MHD_destroy_response(response) } }
}

/// A request, for as long as the library knows it.
final class Request {
  let method: String
  let path: String
  fileprivate let connection: OpaquePointer
  fileprivate(set) var body: [UInt8] = []
  fileprivate var isTooLong = false
  /// Whether the whole request was received.
  fileprivate var isWhole = false
  /// The answer to a request that had to wait.
  fileprivate var answer: Answer?
  fileprivate var isWaiting = false

  fileprivate init(_ method: String, _ path: String, _ connection: OpaquePointer) {
    (self.method, self.path, self.connection) = (method, path, connection)
  }

  /// Returns a header; nil when there is none.
  func header(_ name: String) -> String? { gv_http_header(connection, name).map { String(cString: $0) } }

  /// Returns a query parameter.
  func query(_ name: String) -> String? { gv_http_query(connection, name).map { String(cString: $0) } }
}

/// Receives requests and sends responses.
final class HTTPServer {
  /// How many connections may be open.
  struct Limits {
    let total: UInt32
    /// The limit for one address, so that other addresses can still connect.
    let perAddress: UInt32

    /// Many scrapers, and as many pages as `EventHub` has room for.
    static let page = Limits(total: 1_000, perAddress: 800)
    /// Anybody may connect, and the server shares a container's memory with its agent. A connection takes up
    /// to 32 KiB (microhttpd.h, MHD_OPTION_CONNECTION_MEMORY_LIMIT), so all of them take 2 MiB.
    static let metrics = Limits(total: 64, perAddress: 16)
  }

  /// The timeout for a connection's first request, in seconds. Chosen here: idle connections must free their
  /// slots soon.
  private static let idlePatience: UInt32 = 4
  /// The idle timeout of a connection after that, in seconds. Chosen here: far beyond what a bad network
  /// needs.
  private static let patience: UInt32 = 15
  /// Bytes of a request's body. Chosen here: far beyond what the page sends.
  private static let bodyLimit = 64 << 10

  let hub: EventHub
  /// Returns the response to a request; nil when `resume` provides it later.
  private let answer: (Request) -> Answer?
  private var server: OpaquePointer?
  /// The listeners other than the one that the library handles.
  private let others: ArraySlice<Int32>

  init(
    _ listeners: [Int32], _ limits: Limits, _ hub: EventHub, answer: @escaping (Request) -> Answer?
  ) throws(ControlFailure) {
    (self.hub, self.answer, others) = (hub, answer, listeners.dropFirst())
    server = gv_http_start(
      listeners[0], limits.total, limits.perAddress, Self.idlePatience,
      { context, connection, path, method, _, bytes, count, state in
        guard let context, let connection, let path, let method, let count, let state else {
          return gv_http_no
        }
        let server = Unmanaged<HTTPServer>.fromOpaque(context).takeUnretainedValue()
        return server.take(connection, path, method, bytes, count, state)
      },
      { _, _, state, _ in
        guard let object = state?.pointee else { return }
        Unmanaged<Request>.fromOpaque(object).release()
        state?.pointee = nil
      }, Unmanaged.passUnretained(self).toOpaque())
    guard server != nil else {
      throw ControlFailure(
        "the library for HTTP, libmicrohttpd, does not start: it lacks memory or descriptors")
    }
  }

  /// The descriptors that are ready when there is something to do.
  var waits: [pollfd] {
    [pollfd](unsafeUninitializedCapacity: Int(gv_http_waits_limit)) { list, count in
      count = Int(gv_http_waits(server, list.baseAddress))
    } + others.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
  }

  /// Milliseconds until `run` is due even if no descriptor is ready; nil for no timeout.
  var wait: Int32? {
    guard !hub.hasResumed else { return 0 }
    var milliseconds: UInt64 = 0
    guard MHD_get_timeout(server, &milliseconds) == gv_http_yes else { return nil }
    return Int32(clamping: milliseconds)
  }

  /// Handles all connections that are ready, without blocking.
  func run() {
    hub.hasResumed = false
    for listener in others { takeConnections(at: listener) }
    // At its connection limit the library stops polling the listener, and only resumes at the start of a run
    // (daemon.c, MHD_epoll). Nothing else may cause a run after the last connections have closed.
    var before: UInt32
    repeat {
      before = gv_http_connections(server)
      _ = MHD_run(server)
    } while gv_http_connections(server) < before
  }

  /// Hands connections to the library, which has one listener (microhttpd.h, MHD_add_connection).
  private func takeConnections(at listener: Int32) {
    while true {
      var address = sockaddr_storage()
      var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
      let isTaken = withUnsafeMutablePointer(to: &address) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { address in
          let connection = OpenDescriptor.connection(at: listener, address, &length)
          guard connection >= 0 else { return false }
          UnixSocket.makeNonBlocking(connection)
          return MHD_add_connection(server, connection, address, length) == gv_http_yes
        }
      }
      guard isTaken else { return }
    }
  }

  /// Resumes a suspended request with its response.
  func resume(_ request: Request, _ answer: Answer) {
    request.answer = answer
    guard request.isWaiting else { return }
    request.isWaiting = false
    hub.hasResumed = true
    MHD_resume_connection(request.connection)
  }

  /// Handles a request: called once with its head, once for each part of its body, and once at its end.
  private func take(
    _ connection: OpaquePointer, _ path: UnsafePointer<CChar>, _ method: UnsafePointer<CChar>,
    _ bytes: UnsafePointer<CChar>?, _ count: UnsafeMutablePointer<Int>,
    _ state: UnsafeMutablePointer<UnsafeMutableRawPointer?>
  ) -> MHD_Result {
    guard let object = state.pointee else {
      let request = Request(String(cString: method), String(cString: path), connection)
      state.pointee = Unmanaged.passRetained(request).toOpaque()
      gv_http_patience(connection, Self.patience)
      return gv_http_yes
    }
    let request = Unmanaged<Request>.fromOpaque(object).takeUnretainedValue()
    if count.pointee > 0, let bytes {
      // An oversized body is read to its end and discarded, since clients read the response only afterwards.
      if request.body.count + count.pointee > Self.bodyLimit { request.isTooLong = true }
      if !request.isTooLong { request.body += UnsafeRawBufferPointer(start: bytes, count: count.pointee) }
      count.pointee = 0
      return gv_http_yes
    }
    if !request.isWhole {
      request.isWhole = true
      request.answer =
        request.isTooLong
        ? .text(413, "a request may have \(Self.bodyLimit) bytes") : answer(request) ?? request.answer
    }
    guard let answer = request.answer else {
      request.isWaiting = true
      MHD_suspend_connection(connection)
      return gv_http_yes
    }
    return send(answer, to: request)
  }
}

// Answers.
extension HTTPServer {
  /// Headers that keep a browser from running or showing anything but the page's own files.
  private static let headers = [
    (
      "Content-Security-Policy",
      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    ),
    ("X-Content-Type-Options", "nosniff"), ("X-Frame-Options", "DENY"), ("Referrer-Policy", "no-referrer"),
    // Other pages cannot embed anything either (Fetch Standard, 3.7).
    ("Cross-Origin-Resource-Policy", "same-origin"), ("Cache-Control", "no-store"),
  ]

  private func send(_ answer: Answer, to request: Request) -> MHD_Result {
    var (status, type, more): (UInt32, String, [(String, String)]) = (200, "text/event-stream", [])
    let response: OpaquePointer?
    switch answer {
    case .content(let code, let kind, let bytes, let headers):
      (status, type, more) = (code, kind, headers)
      response = bytes.withUnsafeBytes { gv_http_copy($0.baseAddress, $0.count) }
    case .file(let kind, let bytes):
      type = kind
      response = gv_http_keep(bytes.baseAddress, bytes.count)
    case .prepared(let answer):
      return answer.response.map { MHD_queue_response(request.connection, 200, $0) } ?? gv_http_no
    case .events:
      response = hub.response(on: request.connection)
      // nginx would delay events until its buffer is full (ngx_http_proxy_module, proxy_buffering).
      more = [("X-Accel-Buffering", "no")]
    }
    guard let response else { return gv_http_no }
    defer { MHD_destroy_response(response) }
    Self.addHeaders(to: response, type, more)
    return MHD_queue_response(request.connection, status, response)
  }

  fileprivate static func addHeaders(
    to response: OpaquePointer, _ type: String, _ more: [(String, String)] = []
  ) {
    MHD_add_response_header(response, "Content-Type", type)
    for (name, value) in headers + more { MHD_add_response_header(response, name, value) }
  }
}
