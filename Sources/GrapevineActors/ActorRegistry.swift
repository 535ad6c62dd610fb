// The actors that live in one system, with their names and their watchers.

import Distributed
import Grapevine
import Synchronization

/// A table of local actors by number. Any thread uses it.
///
/// An actor's `deinit` calls `remove`, so no actor may be released while the lock is held.
final class ActorRegistry: Sendable {
  private struct Entry {
    weak var actor: (any DistributedActor)?
    /// The keys of its publications, each with the actor if the publication keeps it alive.
    var publications: [TupleKey: (any DistributedActor)?] = [:]
    /// The streams that end with the actor.
    var watchers: [UInt64: AsyncStream<Never>.Continuation] = [:]
    /// Its watches of others. The instances of an entity share an address.
    var watches: [GossipActorID: [Watch]] = [:]
  }

  private typealias Watch = (instance: GossipActorID, task: Task<Void, Never>)

  private struct State {
    var entries: [UInt64: Entry] = [:]
    var publications = 0
  }

  /// Shared by all systems, so that a node's next system does not reuse the numbers of an earlier one.
  private static let lastNumber = Atomic<UInt64>(0)
  private static func nextNumber() -> UInt64 { lastNumber.add(1, ordering: .relaxed).newValue }

  private let state = Mutex(State())

  var counts: (actors: Int, publications: Int) { state.withLock { ($0.entries.count, $0.publications) } }

  /// Returns the number for an actor that is being initialised.
  func reserve() -> UInt64 {
    let number = Self.nextNumber()
    state.withLock { $0.entries[number] = Entry() }
    return number
  }

  func activate(_ actor: any DistributedActor, as number: UInt64) {
    state.withLock { $0.entries[number]?.actor = actor }
  }

  func contains(_ number: UInt64) -> Bool { state.withLock { $0.entries[number] != nil } }

  func actor(_ number: UInt64) -> (any DistributedActor)? { state.withLock { $0.entries[number]?.actor } }

  /// Removes a released actor, notifies its watchers and ends its watches.
  ///
  /// - Returns: The keys of its publications.
  func remove(_ number: UInt64) -> [TupleKey] {
    let entry = state.withLock { state in
      state.publications -= state.entries[number]?.publications.count ?? 0
      return state.entries.removeValue(forKey: number)
    }
    guard let entry else { return [] }
    for watcher in entry.watchers.values { watcher.finish() }
    for watch in entry.watches.values.joined() { watch.task.cancel() }
    return Array(entry.publications.keys)
  }
}

// Publications. The caller holds the actor.
extension ActorRegistry {
  /// Records a publication, and returns whether it is within the limit.
  func publish(_ actor: any DistributedActor, number: UInt64, at key: TupleKey, keepAlive: Bool, limit: Int)
    -> Bool
  {
    state.withLock { state in
      let isNew = state.entries[number]?.publications.index(forKey: key) == nil
      guard !isNew || state.publications < limit else { return false }
      state.publications += isNew ? 1 : 0
      state.entries[number]?.publications.updateValue(keepAlive ? actor : nil, forKey: key)
      return true
    }
  }

  /// Whether an actor is published at a key.
  func isPublished(_ number: UInt64, at key: TupleKey) -> Bool {
    state.withLock { $0.entries[number]?.publications.index(forKey: key) != nil }
  }

  /// Removes one publication of an actor, or all, and returns their keys.
  func withdraw(_ number: UInt64, at key: TupleKey?) -> [TupleKey] {
    state.withLock { state in
      let keys = state.entries[number]?.publications.keys.filter { key == nil || $0 == key } ?? []
      for key in keys { state.entries[number]?.publications.removeValue(forKey: key) }
      state.publications -= keys.count
      return keys
    }
  }

  /// The keys of all publications.
  var publishedKeys: [TupleKey] { state.withLock { $0.entries.values.flatMap(\.publications.keys) } }

  /// Removes all publications, and releases the actors that they kept alive.
  func withdrawAll() {
    let former = state.withLock { state in
      let former = state.entries.values.map(\.publications)
      for number in Array(state.entries.keys) { state.entries[number]?.publications = [:] }
      state.publications = 0
      return former
    }
    withExtendedLifetime(former) {}
  }
}

// Watches.
extension ActorRegistry {
  /// Returns when the actor has been released.
  ///
  /// - Throws: `CancellationError`.
  func waitForRelease(of number: UInt64) async throws {
    let (stream, continuation) = AsyncStream.makeStream(of: Never.self)
    let watcher = Self.nextNumber()
    let isAlive = state.withLock { state in
      state.entries[number]?.watchers[watcher] = continuation
      return state.entries[number] != nil
    }
    guard isAlive else { return }
    for await _ in stream {}
    state.withLock { $0.entries[number]?.watchers[watcher] = nil }
    try Task.checkCancellation()
  }

  /// Starts the task with which an actor watches another one, unless it has one.
  func addWatch(of other: GossipActorID, by number: UInt64, start: () -> Task<Void, Never>) {
    state.withLock { state in
      let watches: [Watch] = state.entries[number]?.watches[other] ?? []
      guard !watches.contains(where: { $0.instance == other.instance }) else { return }
      state.entries[number]?.watches[other] = watches + [(other.instance, start())]
    }
  }

  /// Removes the tasks with which an actor watches another one, or all instances of a key, and returns them.
  func removeWatches(of other: GossipActorID, by number: UInt64) -> [Task<Void, Never>] {
    state.withLock { state in
      var watches: [Watch] = state.entries[number]?.watches[other] ?? []
      let kept: Int = watches.partition { !other.isInstance || $0.instance == other.instance }
      state.entries[number]?.watches[other] = kept == 0 ? nil : Array(watches[..<kept])
      return watches[kept...].map(\.task)
    }
  }
}
