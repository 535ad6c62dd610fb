// The requests that an agent answers: name, usage and the function that answers. Later requests find their place
// here.

import GrapevineConsole

/// A client's request, as read.
struct ControlCall: Sendable {
  /// The words behind the request's name, as bytes: those of tuples need not be text.
  var words: [[UInt8]]
  /// The bytes behind the line, as many as the line announced.
  var value: [UInt8] = []
  /// The client's id if its connection is kept open, so that its ephemeral tuples end with it.
  var holder: Int?
}

/// A request of the control protocol.
struct ControlRequest: Sendable {
  /// The first word of the line.
  var name: String
  /// The whole line, for the error that lists the allowed ones.
  var usage: String
  /// The number of bytes that follow a line of these words; nil for a request without a value.
  ///
  /// An error is sent to the client before it has sent these bytes.
  var valueLength: (@Sendable (_ words: [[UInt8]]) throws -> Int)?
  /// Whether its answer may be long-running, as that of a watch or a question. Then it keeps no short request out.
  var isLong = false
  /// Whether its answer lasts until the client disconnects, so that no further request can follow.
  var isEndless: Bool = false
  /// Returns whether further requests may follow a line of these words on its connection.
  var keepsOpen: (@Sendable (_ words: [[UInt8]]) -> Bool)?
  /// Whether the client may stop reading for any time. Set for answers that need no memory while it does.
  var mayPause = false
  /// Writes the answer. An error is sent to the client.
  var answer: Answering

  /// It runs on the server's actor, so a request that needs no other actor changes no executor.
  typealias Answering =
    nonisolated(nonsending) @Sendable (_ call: ControlCall, _ answer: ControlAnswer) async throws -> Void

  /// Whether it may wait for room in the node: all with a value, and those that remove something.
  var isWrite: Bool { valueLength != nil || ["tuple-remove", "forget"].contains(name) }

  /// The index of the length among the words of its line; nil without a value.
  var lengthIndex: Int? { usage.split(separator: " ").firstIndex(of: "LENGTH") }

  /// A request with words and a value of any bytes.
  static func ofBytes(
    _ name: String, usage: String, valueLength: (@Sendable (_ words: [[UInt8]]) throws -> Int)? = nil,
    isLong: Bool = false, answer: @escaping Answering
  ) -> ControlRequest {
    var request = ControlRequest(name: name, usage: usage) { _, _ in }
    (request.valueLength, request.isLong, request.answer) = (valueLength, isLong, answer)
    return request
  }

  /// A request with words of text.
  init(
    name: String, usage: String,
    answer: @escaping @Sendable (_ words: [String], _ answer: ControlAnswer) async throws -> Void
  ) {
    self.name = name
    self.usage = usage
    self.answer = { call, way in
      let words = call.words.compactMap { String(validating: $0, as: UTF8.self) }
      guard words.count == call.words.count else { throw ControlFailure(ControlLine.malformed) }
      try await answer(words, way)
    }
  }
}

/// The way back to the client that asked. Every function but `send` returns at once, so no client holds up the code
/// that answers.
struct ControlAnswer: Sendable {
  let server: ControlServer
  let client: Int

  /// Lines of one page of a list. Chosen here: some 16 KiB of members.
  static let pageLines = 64

  /// Sends a line for each of the items, made when the client is ready to read it; once, before anything else.
  ///
  /// - Parameter pageLines: Lines that are made at once.
  /// - Throws: `CancellationError` when the client has disconnected.
  func list<Item: Sendable>(
    _ items: [Item], pageLines: Int = Self.pageLines,
    _ line: @escaping @Sendable (Item, inout JSONWriter) -> Void
  ) async throws {
    try await server.list(for: client) { page in
      let start = page * pageLines
      guard start < items.count else { return nil }
      var writer = JSONWriter()
      for item in items[start..<min(start + pageLines, items.count)] { line(item, &writer) }
      return writer.bytes
    }
  }

  /// Waits until the client has read nearly all that was sent.
  ///
  /// A writer that reads the next event after this needs no queue here: events wait at their source.
  ///
  /// - Throws: `CancellationError` when the client has disconnected.
  func room() async throws { try await server.room(for: client) }

  /// Sends lines of any length once there is room for them; see `room`.
  ///
  /// - Throws: `CancellationError` when the client has disconnected.
  func send(_ body: (inout JSONWriter) -> Void) async throws {
    try await room()
    var writer = JSONWriter()
    body(&writer)
    try await server.post(writer.bytes, to: client, limit: nil)
  }

  /// Sends the results of `next` until it returns nil, at the client's pace.
  ///
  /// - Throws: `CancellationError` when the client has disconnected.
  func follow(_ next: nonisolated(nonsending) @Sendable () async -> [UInt8]?) async throws {
    try await server.follow(next, for: client)
  }

  /// Sends lines.
  ///
  /// - Throws: `CancellationError` when the client has disconnected or is too far behind; then it is dropped.
  nonisolated(nonsending) func post(_ body: (inout JSONWriter) -> Void) async throws {
    var writer = JSONWriter()
    body(&writer)
    try await server.post(writer.bytes, to: client)
  }

  /// Sends the last line of a response, with the given fields; see `post`.
  nonisolated(nonsending) func postEnd(_ fields: (inout JSONWriter) -> Void) async throws {
    try await post { writer in
      writer.object { object in
        object.field("end", true)
        fields(&object)
      }
    }
  }
}
