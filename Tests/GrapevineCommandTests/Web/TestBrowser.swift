// A connection to a server for browsers, which says and reads exactly what a test wants.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

/// One connection to a port of this machine.
final class TestBrowser {
  struct Answer {
    var status: Int
    var headers: [String: String]
    var body: String
  }

  struct NoAnswer: Error {
    let line: Int
    let code = errno

    init(line: Int = #line) { self.line = line }
  }

  private let descriptor: Int32
  private var incoming: [UInt8] = []

  /// Connects.
  ///
  /// - Parameter seconds: How long to wait for anything.
  init(at host: String = "127.0.0.1", port: UInt16, seconds: Int = 60) throws {
    descriptor = socket(AF_INET, streamSocket, 0)
    var time = timeval(tv_sec: seconds, tv_usec: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &time, socklen_t(MemoryLayout<timeval>.size))
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    inet_pton(AF_INET, host, &address.sin_addr)
    let code = withUnsafePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
      }
    }
    // `deinit` closes it then, too.
    guard code == 0 else { throw NoAnswer() }
  }

  deinit { close(descriptor) }

  func send(_ text: String) {
    let bytes = Array(text.utf8)
    _ = Foundation.send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL))
  }

  /// Reads up to and with a line end; nil when nothing more comes.
  func line() -> String? {
    while true {
      if let stop = incoming.firstIndex(of: 0x0a) {
        defer { incoming.removeSubrange(...stop) }
        let line = incoming[..<stop]
        return String(decoding: line.last == 0x0d ? line.dropLast() : line, as: UTF8.self)
      }
      guard fill() else { return nil }
    }
  }

  private func fill() -> Bool {
    var bytes = [UInt8](repeating: 0, count: 64 << 10)
    let count = recv(descriptor, &bytes, bytes.count, 0)
    guard count > 0 else { return false }
    incoming += bytes[..<count]
    return true
  }

  private func take(_ count: Int) throws -> [UInt8] {
    while incoming.count < count { guard fill() else { throw NoAnswer() } }
    defer { incoming.removeFirst(count) }
    return Array(incoming[..<count])
  }

  /// Reads the status and the headers of an answer.
  func head() throws -> (status: Int, headers: [String: String]) {
    guard let words = line()?.split(separator: " "), words.count > 1, let status = Int(words[1]) else {
      throw NoAnswer()
    }
    var headers: [String: String] = [:]
    while let line = line(), !line.isEmpty {
      let parts = line.split(separator: ":", maxSplits: 1)
      headers[parts[0].lowercased()] = parts.last.map { $0.trimmingCharacters(in: .whitespaces) }
    }
    return (status, headers)
  }

  /// Asks for something on a connection of its own.
  static func get(
    _ path: String, port: UInt16, method: String = "GET", _ headers: [String: String] = [:], body: String = ""
  ) throws -> Answer {
    let browser = try TestBrowser(port: port)
    browser.ask(path, port: port, method: method, headers, body: body)
    let (status, told) = try browser.head()
    let content = try browser.take(Int(told["content-length"] ?? "") ?? 0)
    return Answer(status: status, headers: told, body: String(decoding: content, as: UTF8.self))
  }

  /// Sends a request. Streams are read best as HTTP/1.0, which knows no chunks.
  func ask(
    _ path: String, port: UInt16, method: String = "GET", _ headers: [String: String] = [:],
    body: String = "",
    version: String = "1.1"
  ) {
    var all = ["Host": "127.0.0.1:\(port)"].merging(headers) { $1 }
    if !body.isEmpty { all["Content-Length"] = "\(body.utf8.count)" }
    let lines = all.filter { !$0.value.isEmpty }.map { "\($0.key): \($0.value)\r\n" }.joined()
    send("\(method) \(path) HTTP/\(version)\r\n\(lines)\r\n\(body)")
  }

  /// Opens the stream of events.
  static func events(port: UInt16, _ headers: [String: String] = [:]) throws -> TestBrowser {
    let browser = try TestBrowser(port: port)
    browser.ask("/api/events", port: port, headers, version: "1.0")
    guard try browser.head().status == 200 else { throw NoAnswer() }
    return browser
  }

  /// The next event that is as wanted; nil when the stream ends before, or after a minute.
  func event(_ name: String, where isWanted: (JSONValue) -> Bool = { _ in true }) throws -> JSONValue? {
    let end = ContinuousClock.now + .seconds(60)
    while ContinuousClock.now < end, let line = line() {
      guard line == "event: \(name)", let data = self.line(), data.hasPrefix("data: ") else { continue }
      let value = try JSONReader.read(Array(data.utf8.dropFirst(6))[...])
      if isWanted(value) { return value }
    }
    return nil
  }
}
