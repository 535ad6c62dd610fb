// The file `topics` of a data directory: the topics of an agent's listeners, as a line of JSON.
//
// A restarted agent fetches the messages of its absence within milliseconds. With this file, it subscribes before that, and gives its
// listeners a moment to return. The file is only a hint: without it, a late listener gets the gap `earlier`.

import Grapevine
import GrapevineConsole
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Carries the topics of listeners from one run to the next.
final class KeptTopics: Sendable {
  private struct State {
    /// The number of listeners by topic.
    var counts: [String: Int] = [:]
    var stored: [String]
    /// The earlier topics whose listeners may still return.
    var awaited: Set<String>
    var isSaving: Bool = false
    var isClosed: Bool = false

    var present: [String] { Array(awaited.union(counts.keys).sorted().prefix(KeptTopics.limit)) }
  }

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
      if unlink(file) == 0 { complain("the file \(file) was damaged: listeners may get the gap 'earlier'") }
    }
    state = Mutex(State(stored: earlier, awaited: Set(earlier)))
  }

  /// Counts a listener that begins or ends, and stores the topics in the background.
  func count(_ topics: [String], by step: Int) {
    change { state in
      state.awaited.subtract(topics)
      for topic in topics {
        let count: Int = state.counts[topic, default: 0] + step
        state.counts[topic] = count > 0 ? count : nil
      }
    }
  }

  /// Forgets the earlier topics whose listeners have not returned.
  func endWait() { change { $0.awaited = [] } }

  /// Ignores further changes: the listeners of a stopping agent end, and will return.
  func close() { state.withLock { $0.isClosed = true } }

  private func change(_ body: (inout State) -> Void) {
    let beginsSaving: Bool = state.withLock { state in
      guard !state.isClosed else { return false }
      body(&state)
      guard !state.isSaving else { return false }
      state.isSaving = state.present != state.stored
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
      let present: [String] = state.present
      state.isSaving = exchange(&state.stored, with: present) != present
      return state.isSaving ? present : nil
    }
  }

  var isSaved: Bool { state.withLock { !$0.isSaving } }

  /// Whether each earlier topic has a listener again.
  var areListenersBack: Bool { state.withLock { $0.awaited.isEmpty } }
}
