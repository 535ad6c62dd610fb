// The tags of a running agent. They can be changed while it runs, and the changes survive a restart.
//
// With a data directory, its file `tags` has a line of JSON for each tag that differs from the options: the key, the
// value in the options, and the new value. When the options have another value, read again or at the next start, that
// one counts.

import GrapevineConsole
import GrapevinePlatform
import Synchronization

/// The tags of an agent.
final class AgentTags: Sendable {
  private struct State {
    /// The tags of the options.
    var given: [String: String]
    var present: [String: String]

    func merged(given new: [String: String]) -> [String: String] {
      var tags = present
      for key in Set(new.keys).union(given.keys) where new[key] != given[key] { tags[key] = new[key] }
      return tags
    }
  }

  private let file: String?
  private let state: Mutex<State>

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

  /// The tags once the options have others: those count where they differ from what they were.
  func merged(given new: [String: String]) -> [String: String] { state.withLock { $0.merged(given: new) } }

  /// Applies the tags of options that were read again.
  ///
  /// - Returns: Why they are not kept; nil when they are, or need not be.
  func replace(given new: [String: String]) -> String? {
    state.withLock { state in
      state = State(given: new, present: state.merged(given: new))
      return file.flatMap { Self.write(state, to: $0) }
    }
  }

  /// Replaces the tags, and stores them for the next start.
  ///
  /// - Returns: Why they are not kept; nil when they are, or need not be.
  func replace(with tags: [String: String]) -> String? {
    state.withLock { state in
      state.present = tags
      return file.flatMap { Self.write(state, to: $0) }
    }
  }

  private static func merged(
    _ given: [String: String], _ file: String?
  ) throws(ControlFailure) -> [String: String] {
    guard let file, access(file, F_OK) == 0 else { return given }
    var tags = given
    do {
      for line in try readFile(file, limit: 64 << 10).split(separator: UInt8(ascii: "\n")) {
        let change = try JSONReader.read(line)
        guard let key = change["key"]?.text else { throw FileFailure(reason: "") }
        guard change["given"]?.text == given[key] else { continue }
        tags[key] = change["value"]?.text
      }
    } catch {
      throw ControlFailure("the tags in \(file) cannot be understood: remove the file, and set them again")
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
    let new = file + ".new"
    // Somebody may have deleted the data directory; the node makes it anew too.
    _ = mkdir(String(file.dropLast("/tags".count)), 0o700)
    let descriptor = open(new, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { return "\(new): \(String(cString: strerror(errno)))" }
    let isWritten = Standard.write(writer.bytes, to: descriptor) && fsync(descriptor) == 0
    let error = errno
    close(descriptor)
    guard isWritten else { return "\(new): \(String(cString: strerror(error)))" }
    return rename(new, file) == 0 ? nil : "\(file): \(String(cString: strerror(errno)))"
  }
}
