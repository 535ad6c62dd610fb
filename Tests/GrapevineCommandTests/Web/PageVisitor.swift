// A client of the web page that knows its token.

import Foundation
import TestSupport
import Testing

/// Sends requests to a page with the token in the URL that the product printed.
struct PageVisitor {
  let url: String
  let port: UInt16
  /// The header with the token; empty if the URL has none.
  let authorization: [String: String]

  /// Reads the URL at the end of a line of output.
  init(_ line: String?) throws {
    let found = try #require(line?.firstMatch(of: #/http://\S+:(\d+)/(?:\?token=(\w+))?$/#), "\(line ?? "")")
    (url, port) = (String(found.0), try #require(UInt16(found.1)))
    authorization = found.2.map { ["Authorization": "Bearer \($0)"] } ?? [:]
  }

  /// Asks the agent at a control socket for the URL of its page.
  init(agent control: String) throws {
    let lines = try RunningProgram(["info", "--agent", control]).finish().output.split(separator: "\n")
    try self.init(lines.first { $0.contains("web page") }.map(String.init))
  }

  func get(_ path: String, method: String = "GET", _ headers: [String: String] = [:], body: String = "")
    throws
    -> TestBrowser.Answer
  {
    try TestBrowser.get(path, port: port, method: method, authorization.merging(headers) { $1 }, body: body)
  }

  /// Opens the stream of events.
  func events() throws -> TestBrowser { try TestBrowser.events(port: port, authorization) }
}
