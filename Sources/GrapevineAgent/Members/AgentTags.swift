// The tags of a running agent. They can be changed while it runs, and the changes survive a restart.
//
// With a data directory, its file `tags` has a line of JSON for each tag that differs from the options: the key, the
// value in the options, and the new value. When the options have another value, read again or at the next start, that
// one counts.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevinePlatform
import Synchronization

/// The tags of an agent.
final class AgentTags: Sendable {
  private struct State: Equatable {
    /// The tags of the options.
    var given: [String: String]
    var present: [String: String]

    func merged(given new: [String: String]) -> [String: String] {
      var tags = present
      for key in Set(new.keys).union(given.keys) where new[key] != given[key] { tags[key] = new[key] }
      return tags
    }
  }

  /// Gives the node its new tags.
  typealias Announce = ([String: String]) async throws -> Void

  private let file: String?
  private let state: Mutex<State>
  /// The changes that wait for the one in progress; nil while none is in progress.
  private let waiting = Mutex<[CheckedContinuation<Void, Never>]?>(nil)

  /// Creates tags that are not kept.
  init(given: [String: String]) {
    file = nil
    state = Mutex(State(given: given, present: given))
  }

  /// Creates them from the options and from the changes of earlier runs.
  ///
  /// - Throws: `ControlFailure` when the file cannot be understood.
  init(given: [String: String], directory: String?) throws(ControlFailure) {
    file = directory.map { $0 + "/tags" }
    state = Mutex(State(given: given, present: try Self.merged(given, file)))
  }

  /// The tags now.
  var present: [String: String] { state.withLock { $0.present } }

  /// Changes the tags, and stores them for the next start.
  ///
  /// - Returns: The new tags, and why they are not stored; nil when they are, or need not be.
  func change(
    announce: Announce, _ body: (inout [String: String]) throws -> Void
  ) async throws -> (tags: [String: String], failure: String?) {
    try await update(announce) { state in
      try body(&state.present)
      try Tags.check(state.present)
      try RedisOptions.check(tags: state.present, given: state.given)
    }
  }

  /// Applies the tags of reloaded options, where they differ from the former options.
  ///
  /// - Returns: Why they are not stored; nil when they are, or need not be.
  func reload(given new: [String: String], announce: Announce) async throws -> String? {
    try await update(announce) { $0 = State(given: new, present: $0.merged(given: new)) }.failure
  }

  /// Applies one change after the other, so that each begins with the result of the one before.
  private func update(
    _ announce: Announce, _ body: (inout State) throws -> Void
  ) async throws -> (tags: [String: String], failure: String?) {
    await beginTurn()
    defer { endTurn() }
    let old = state.withLock { $0 }
    var new = old
    try body(&new)
    guard new != old else { return (new.present, nil) }
    try await announce(new.present)
    state.withLock { [new] in $0 = new }
    guard let file else { return (new.present, nil) }
    return (new.present, await blocking("grapevine-tags") { [new] in Self.write(new, to: file) })
  }

  private func beginTurn() async {
    await withCheckedContinuation { change in
      waiting.withLock { waiting in
        guard waiting?.append(change) == nil else { return }
        waiting = []
        change.resume()
      }
    }
  }

  private func endTurn() {
    waiting.withLock { waiting in
      if waiting?.isEmpty == false { waiting?.removeFirst().resume() } else { waiting = nil }
    }
  }

  private static func merged(
    _ given: [String: String], _ file: String?
  ) throws(ControlFailure) -> [String: String] {
    guard let file, access(file, F_OK) == 0 else { return given }
    var tags = given
    do {
      let bytes: [UInt8] = try readFile(file, limit: 64 << 10)
      guard !BlankFiles.isBlank(bytes) else { return given }
      for line in bytes.split(separator: UInt8(ascii: "\n")) {
        let change = try JSONReader.read(line)
        guard let key = change["key"]?.text else { throw FileFailure(reason: "") }
        guard change["given"]?.text == given[key] else { continue }
        tags[key] = change["value"]?.text
      }
    } catch {
      throw ControlFailure("the tags in \(file) are invalid: remove the file, and set them again")
    }
    return tags
  }

  private static func write(_ state: State, to file: String) -> String? {
    let (given, tags) = (state.given, state.present)
    var writer = JSONWriter()
    for key in Set(tags.keys).union(given.keys).sorted() where tags[key] != given[key] {
      writer.object { object in
        object.field("key", key)
        if let value = given[key] { object.field("given", value) }
        if let value = tags[key] { object.field("value", value) }
      }
    }
    // Somebody may have deleted the data directory; the node makes it anew too.
    _ = mkdir(String(file.dropLast("/tags".count)), 0o700)
    return replaceFile(file, with: writer.bytes)
  }
}
