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
///
/// A topic is stored while it has a listener, and for `grace` afterwards: programs often stop just before their agent.
final class KeptTopics: Sendable {
  private struct State {
    /// The number of listeners of each topic that has any.
    var used: [[UInt8]: Int] = [:]
    /// When each of the other topics lost its last listener.
    var unused: [[UInt8]: Instant] = [:]
    /// The most topics that have had listeners at the same time.
    var peak: Int = 0
    /// Whether a topic was added or removed since the last save began.
    var isChanged: Bool = false
    var isSaving: Bool = false
    /// Whether a task waits for the next unused topic to expire.
    var isExpiring: Bool = false

    mutating func count(_ topic: [UInt8], by step: Int) {
      let count: Int = (used[topic] ?? 0) + step
      let former: Int? = used.removeValue(forKey: topic)
      if unused.removeValue(forKey: topic) == nil, former == nil { isChanged = true }
      if count > 0 { used[topic] = count } else { unused[topic] = MonotonicClock.now() }
      peak = max(peak, used.count)
    }

    /// Forgets the longest-unused topics beyond the limit.
    mutating func trim() {
      let excess: Int = used.count + unused.count - peak - KeptTopics.surplus
      guard excess > 0 else { return }
      for (topic, _) in unused.sorted(by: { $0.value < $1.value }).prefix(excess) { unused[topic] = nil }
    }
  }

  /// How many topics are stored beyond the most that had listeners at the same time. This bounds the file when
  /// a program uses a new topic for each request.
  static var surplus: Int { 1_024 }
  /// The longest file that is read. It has room for the 65,536 topics of an agent, with 255 bytes each.
  private static var fileLimit: Int { 32 << 20 }
  /// The pause after a save, in microseconds for each topic. A save rewrites all topics, so without this pause,
  /// the work for a stream of new topics would grow with the square of their number.
  private static var pausePerTopic: Int { 10 }

  /// How long a topic is stored after its last listener has ended.
  let grace: Nanoseconds
  /// The topics of the last run.
  let earlier: [String]
  private let file: String
  private let state: Mutex<State>
  private let executor: any TaskExecutor
  private let complain: @Sendable (String) -> Void

  /// Reads the topics of the last run, each of which counts as having a listener until `didJoin`.
  ///
  /// - Parameter grace: By default a minute, within which a program that restarts with its agent is back.
  init(
    directory: String, grace: Nanoseconds = 60_000_000_000, executor: any TaskExecutor,
    complain: @escaping @Sendable (String) -> Void
  ) {
    (file, self.grace, self.executor, self.complain) = (directory + "/topics", grace, executor, complain)
    if let bytes = try? readFile(file, limit: Self.fileLimit), let line = try? JSONReader.read(bytes[...]),
      case .array(let names)? = line["topics"]
    {
      earlier = names.compactMap(\.text)
    } else {
      earlier = []
      if access(file, F_OK) == 0 {
        complain("the file \(file) cannot be read, so listeners may miss messages: remove the file")
      }
    }
    var first = State()
    for topic in earlier { first.count(Array(topic.utf8), by: 1) }
    first.isChanged = false
    state = Mutex(first)
  }

  /// Starts the grace period of the last run's topics, however long the agent has needed to join.
  func didJoin() {
    // The file begins with the topics that had listeners, so `trim` should reach these last.
    count(earlier.reversed(), by: -1)
  }

  /// Counts a listener that begins or ends.
  func count(_ topics: [String], by step: Int) {
    let beginsExpiring: Bool = state.withLock { state in
      for topic in topics { state.count(Array(topic.utf8), by: step) }
      return !state.unused.isEmpty && !exchange(&state.isExpiring, with: true)
    }
    store()
    guard beginsExpiring else { return }
    Task(executorPreference: executor) { [weak self] in
      while let pause = self?.expire(), await Task.pause(for: .nanoseconds(pause)) {}
    }
  }

  /// Removes the expired topics, and returns the time until the next call; nil when no unused topic is left.
  private func expire() -> Nanoseconds? {
    defer { store() }
    return state.withLock { state in
      let (now, before): (Instant, Int) = (MonotonicClock.now(), state.unused.count)
      state.unused = state.unused.filter { now.since($0.value) < grace }
      if state.unused.count < before { state.isChanged = true }
      state.isExpiring = !state.unused.isEmpty
      // Each call scans all unused topics, so topics that expire within a second share a call.
      return state.unused.values.min().map { max(grace - now.since($0), grace / 60) }
    }
  }

  /// Stores the topics in the background, if they have changed.
  func store() {
    guard state.withLock({ $0.isChanged && !exchange(&$0.isSaving, with: true) }) else { return }
    // Without a thread, the next change tries again.
    if startThread(name: "grapevine-topic", stackBytes: 256 << 10, { self.save() }) != 0 {
      state.withLock { $0.isSaving = false }
    }
  }

  private func save() {
    while let topics = takeChange() {
      var writer = JSONWriter()
      writer.object { $0.field("topics", list: topics.map { String(decoding: $0, as: UTF8.self) }) }
      if let fault = replaceFile(file, with: writer.bytes) {
        complain("the topics of listeners are not stored: \(fault)")
      }
      // A stopping agent waits only a second for the last save.
      usleep(UInt32(min(topics.count * Self.pausePerTopic, 500_000)))
    }
  }

  /// Returns the topics to save, or nil if the file is current.
  private func takeChange() -> [[UInt8]]? {
    state.withLock { state in
      state.isSaving = exchange(&state.isChanged, with: false)
      guard state.isSaving else { return nil }
      state.trim()
      return Array(state.used.keys) + state.unused.keys
    }
  }

  var isSaved: Bool { state.withLock { !$0.isSaving } }
}
