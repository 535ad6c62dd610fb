// Unusual text in every option and request of one member, and the outputs of another member.

import Foundation
import GrapevineConsole
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineAgent

/// Seeded texts that need escaping. They contain no digit or slash, so none is an address or leaves a directory.
struct UnusualText {
  /// Each kind adds bytes to the previous kind. Options that refuse the last kinds still receive the first.
  enum Kind: Int, CaseIterable { case printable, controls, invalid }

  private static let pieces: [[[UInt8]]] = [
    ["\"", "\\", "\\\"", "\\u", "\":", ",\"", "}", "]", "'", "%", "é", "\u{2028}", "😀"].map {
      Array($0.utf8)
    },
    [[0x0d], [0x0a], [0x09], [0x01], [0x1b], [0x7f], [0xc2, 0x85]],
    [[0xff], [0x80], [0xc3], [0xc0, 0xaf], [0xed, 0xa0, 0x80], [0xf0, 0x9f]],
  ]

  let kind: Kind
  var generator: Generator

  mutating func next() -> [UInt8] {
    let all = Array(Self.pieces[...kind.rawValue].joined())
    let own = Self.pieces[kind.rawValue]
    let more = (0..<generator.below(5)).flatMap { _ in all[generator.below(all.count)] }
    return Array("x\"".utf8) + own[generator.below(own.count)] + more
  }
}

@Suite("Users' text cannot break another member's output", .timeLimit(.minutes(10)))
struct UserTextTests {
  /// Set `GRAPEVINE_SEED` to try other texts.
  private static let seed = ProcessInfo.processInfo.environment["GRAPEVINE_SEED"].flatMap { UInt64($0) } ?? 1

  /// The values of options that need more than the bare text, which replaces each `@`.
  private static let shapes = ["--tag": "@=@", "--on": "message:@=cat", "--answer": "cat #@"]

  /// Requests with valid arguments. `@` is a text, and `#` the length of a text that follows the line.
  private static let requests = [
    "tags region=@ @=@", "tags @=@ at=@ since=@", "tag-set @=@", "tuple-put @ # no-wait",
    "tuple-put plain # no-wait",
    "tuple-put @ # ephemeral no-wait", "broadcast #", "broadcast # topic=@", "broadcast # topic=news",
    "send watched #", "send @ #", "ask # within=100", "ask # within=100 tag=@=@", "ask # within=100 to=@",
    "listen topic=@", "tuple-watch prefix @", "owner @ 1 @",
  ]

  private static let streams = ["watch", "tuple-watch", "listen", "listen topic=news", "events debug"]

  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  @Test(arguments: UnusualText.Kind.allCases)
  func `every output of a second member parses`(kind: UnusualText.Kind) throws {
    var texts = UnusualText(kind: kind, generator: Generator(seed: Self.seed))
    let control = directory.file("watched")
    let watched = try start("watched", ["--name", "watched", "--control", control, "--http", "127.0.0.1:0"])
    let address = try #require(try output(of: "watched").first?["address"]?.text)
    let visitor = try PageVisitor(agent: control)
    let page = try visitor.events()
    let streams = try Self.streams.map { try ControlConnection(path: control, request: $0) }
    var agents = [try start("asked", ["--control", directory.file("asked"), "--join", address])]
    for option in AgentCommand.table.options where option.takesText {
      let value = fill(Self.shapes[option.name] ?? "@") { texts.next() }
      let usual = ["--control", "none", "--join", address, "--join-timeout", "2"]
      agents.append(try start(option.name, usual + [option.name], last: value))
    }
    try sendRequests(to: directory.file("asked"), &texts)
    try expectAnswers(of: control, hasRegion: kind == .printable)
    try expectAnswers(of: visitor)
    for agent in agents { agent.send(SIGTERM) }
    for agent in agents { _ = agent.finish() }
    // The streams end with their agent.
    watched.terminate()
    for stream in streams {
      while let line = try stream.next(within: 60_000) { _ = parse(line) }
    }
    while let line = page.line() {
      if line.hasPrefix("data: ") { _ = parse(Array(line.utf8.dropFirst(6))) }
    }
    let events = Set(try output(of: "watched").compactMap { $0["event"]?.text })
    #expect(events.isSuperset(of: ["member", "delivery", "direct"]), "\(events)")
  }

  @Test func `a region with a line end is refused`() throws {
    let end = try RunningProgram(["agent", "--check", "--region", "us-east\r"]).finish()
    #expect(end.code == 64 && end.error.contains("contains control characters"), "\(end)")
  }

  /// Replaces each `@` by new bytes.
  private func fill(_ shape: String, with text: () -> [UInt8]) -> [UInt8] {
    shape.utf8.flatMap { $0 == UInt8(ascii: "@") ? text() : [$0] }
  }

  /// Parses a line with this project's reader and with an independent one.
  private func parse(_ line: some Collection<UInt8>) -> JSONValue {
    let value = try? JSONReader.read(Array(line)[...])
    let isValid = value != nil && (try? JSONSerialization.jsonObject(with: Data(line))) != nil
    #expect(isValid, "seed \(Self.seed): \(String(decoding: line, as: UTF8.self))")
    return value ?? .null
  }

  private func parseLines(_ bytes: some Collection<UInt8>) -> [JSONValue] {
    bytes.split(separator: 0x0a).map { parse($0) }
  }

  /// Returns the complete lines that an agent has printed.
  private func output(of name: String) throws -> [JSONValue] {
    let bytes = Array(FileManager.default.contents(atPath: directory.file("output" + name)) ?? Data())
    return parseLines(bytes[..<(bytes.lastIndex(of: 0x0a) ?? 0)])
  }

  /// Starts an agent, and waits until it has joined or exited. A shell passes `last`, which need not be UTF-8.
  private func start(_ name: String, _ options: [String], last: [UInt8]? = nil) throws -> RunningProgram {
    let raw = last.map { "\"$(printf '" + $0.map { "\\" + String($0, radix: 8) }.joined() + "')\"" } ?? ""
    let script = "cd \"$0\" && exec \"$@\" \(raw) >output\(name) 2>errors\(name)"
    let agent = [RunningProgram.grapevine.path, "agent", "--json", "--bind", "127.0.0.1:0"]
    let running = try RunningProgram(
      ["-c", script, directory.path] + agent + options, program: URL(filePath: "/bin/sh"))
    let isSettled = try blockUntil {
      try output(of: name).contains { $0["state"]?.text == "connected" } || !running.process.isRunning
    }
    #expect(isSettled, "\(name)")
    return running
  }

  /// Sends a request, and returns the lines up to its end or error.
  private func ask(_ control: String, _ line: String, value: [UInt8] = []) throws -> [JSONValue] {
    let connection = try ControlConnection(path: control, request: line)
    // The agent may already have refused the line.
    if !value.isEmpty { try? connection.send(value) }
    var lines: [JSONValue] = []
    while lines.last?["end"] == nil, lines.last?["error"] == nil,
      let bytes = try connection.next(within: 60_000)
    {
      lines.append(parse(bytes))
    }
    return lines
  }

  /// Sends the valid requests, and every request that the agent lists with a text as its argument.
  private func sendRequests(to control: String, _ texts: inout UnusualText) throws {
    let usages = try #require(
      try ask(control, "unknown").last?["error"]?.text?.split(separator: "allowed are ").last)
    let names = usages.split(separator: ", ").map { $0.prefix { $0 != " " } }
    #expect(names.contains("tuple-get") && names.count > 20)
    for shape in Self.requests + names.map({ "\($0) @" }) {
      let value = shape.contains("#") ? texts.next() + [0] : []
      let line = fill(shape.replacing("#", with: "\(value.count)")) {
        Array(ControlLine.escaped(texts.next()).utf8)
      }
      #expect(try !ask(control, String(decoding: line, as: UTF8.self), value: value).isEmpty, "\(shape)")
    }
  }

  private func expectAnswers(of control: String, hasRegion: Bool) throws {
    #expect(try blockUntil { try ask(control, "tuple-get plain").first?["key"] != nil })
    if hasRegion { #expect(try blockUntil { try ask(control, "info").last?["regions"] != nil }) }
    // `near` fails until the agent has measured a round trip.
    #expect(try blockUntil { try ask(control, "near").last?["end"] != nil })
    for request in ["links", "counters", "tuple-list % brief", "tuple-list % keys"] {
      #expect(try ask(control, request).last?["end"] != nil, "\(request)")
    }
    for command in [["info"], ["health"], ["members"], ["tuples", "list"]] {
      for format in [[], ["--json"]] {
        let end = try RunningProgram(command + format + ["--agent", control]).finishBytes()
        #expect(end.code == 0, "\(command): \(end.error)")
        if !format.isEmpty { #expect(!parseLines(end.output).isEmpty) }
        #expect(!end.output.contains { $0 < 0x20 && $0 != 0x0a && $0 != 0x09 }, "\(command)")
      }
    }
    // The member with --answer echoes the request.
    _ = try ask(control, "ask 1 within=1000", value: [0xff])
  }

  private func expectAnswers(of visitor: PageVisitor) throws {
    #expect(try blockUntil { try visitor.get("/ready").status == 200 })
    #expect(try blockUntil { try visitor.get("/metrics").body.contains("\ngrapevine_ready 1\n") })
    for line in try visitor.get("/metrics").body.split(separator: "\n") where !line.hasPrefix("#") {
      #expect(line.wholeMatch(of: #/grapevine_\w+(\{\w+="[\w.+]+"\})? [\d.e-]+/#) != nil, "\(line)")
    }
    for path in ["/api/status", "/api/tuples?prefix=", "/api/tuples?key=plain"] {
      #expect(try blockUntil { try visitor.get(path).status == 200 })
      #expect(try !parseLines(visitor.get(path).body.utf8).isEmpty)
    }
  }
}

extension Option {
  fileprivate var takesText: Bool {
    switch value {
    case .text, .list: true
    default: false
    }
  }
}
