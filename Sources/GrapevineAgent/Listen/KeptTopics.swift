// The file `topics` of a data directory: the topics of an agent's listeners, as a line of JSON.
//
// A restarted agent fetches the messages of its absence within milliseconds. With this file, it subscribes before that.
// The file is only a hint: without it, a late listener gets the gap `earlier`.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Carries the topics of listeners from one run to the next.
final class KeptTopics: Sendable {
  private struct State {
    /// The number of listeners of each topic, and when that last changed.
    var uses: [[UInt8]: (count: Int, at: Instant)]
    var stored: Set<[UInt8]>
    var isSaving: Bool = false

    /// Forgets the topics that nobody has wanted for a while, and returns the others; those with listeners go first.
    mutating func sweep() -> Set<[UInt8]> {
      let now: Instant = MonotonicClock.now()
      let ended: [([UInt8], Instant)] = uses.filter { $1.count == 0 }.map { ($0, $1.at) }.sorted {
        $0.1 < $1.1
      }
      for (topic, time) in ended
      where uses.count > KeptTopics.limit || now.since(time) >= KeptTopics.grace {
        uses[topic] = nil
      }
      return Set(uses.keys.prefix(KeptTopics.limit))
    }
  }

  /// How long a topic outlasts its listeners. Chosen here: a program that restarts with its agent is back within a minute.
  static var grace: Nanoseconds { 60_000_000_000 }
  /// The most topics. Chosen here: topics of listeners that never return must leave room for new subscriptions.
  private static var limit: Int { 64 }

  /// The topics of the last run.
  let earlier: [String]
  private let file: String
  private let state: Mutex<State>
  private let complain: @Sendable (String) -> Void

  init(directory: String, complain: @escaping @Sendable (String) -> Void) {
    (file, self.complain) = (directory + "/topics", complain)
    if let bytes = try? readFile(file, limit: 128 << 10), let line = try? JSONReader.read(bytes[...]),
      case .array(let names)? = line["topics"]
    {
      earlier = names.prefix(Self.limit).compactMap(\.text)
    } else {
      earlier = []
      if access(file, F_OK) == 0 {
        complain("the file \(file) cannot be read, so listeners may miss messages: remove the file")
      }
    }
    let topics = Set(earlier.map { Array($0.utf8) })
    state = Mutex(
      State(
        uses: Dictionary(uniqueKeysWithValues: topics.map { ($0, (0, MonotonicClock.now())) }), stored: topics
      ))
  }

  /// Counts a listener that begins or ends.
  func count(_ topics: [String], by step: Int) {
    state.withLock { state in
      for topic in topics.map({ Array($0.utf8) }) {
        state.uses[topic] = ((state.uses[topic]?.count ?? 0) + step, MonotonicClock.now())
      }
    }
    store()
  }

  /// Stores the topics in the background, if they have changed.
  func store() {
    let beginsSaving: Bool = state.withLock { state in
      guard !state.isSaving else { return false }
      state.isSaving = state.sweep() != state.stored
      return state.isSaving
    }
    guard beginsSaving else { return }
    // Without a thread, the next change tries again.
    if startThread(name: "grapevine-topic", stackBytes: 256 << 10, { self.save() }) != 0 {
      state.withLock { $0.isSaving = false }
    }
  }

  private func save() {
    while let topics = takeChange() {
      var writer = JSONWriter()
      writer.object { $0.field("topics", list: topics) }
      if let fault = replaceFile(file, with: writer.bytes) {
        complain("the topics of listeners are not stored: \(fault)")
      }
    }
  }

  private func takeChange() -> [String]? {
    state.withLock { state in
      let present: Set<[UInt8]> = state.sweep()
      state.isSaving = exchange(&state.stored, with: present) != present
      return state.isSaving ? present.map { String(decoding: $0, as: UTF8.self) } : nil
    }
  }

  var isSaved: Bool { state.withLock { !$0.isSaving } }
}
