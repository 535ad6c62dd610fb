// Finds the readers of a changed tuple by its key, so that unrelated watches do not slow down a write.

import GrapevineTransport
import Synchronization

/// Readers of tuples, indexed by the keys that they watch. Any thread may use it.
///
/// A lookup hashes the key once for each prefix length in use, as `ClaimIndex` does for topics.
final class ScopeIndex<Reader: AnyObject & Sendable>: Sendable {
  private struct State {
    /// The readers by the hash of their scope, which a lookup can compute without copying the key.
    var buckets: [Int: [ObjectIdentifier: (scope: TupleScope, reader: Reader)]] = [:]
    /// The number of readers with a prefix of each length.
    var prefixLengths: [Int: Int] = [:]
    var isFinished: Bool = false

    var all: [Reader] { buckets.values.flatMap { bucket in bucket.values.map { $0.reader } } }

    mutating func countPrefix(of scope: TupleScope, by change: Int) {
      guard !scope.isOneKey else { return }
      let readers: Int = prefixLengths[scope.start.count, default: 0] + change
      prefixLengths[scope.start.count] = readers > 0 ? readers : nil
    }
  }

  private let state: Mutex<State> = Mutex(State())
  private let hasReaders: Atomic<Bool> = Atomic(false)

  var isEmpty: Bool { !hasReaders.load(ordering: .acquiring) }

  var all: [Reader] { state.withLock { $0.all } }

  /// Adds a reader until its subscription is released. After `finish`, it calls `ifFinished` instead.
  func subscribe(_ reader: Reader, to scope: TupleScope, ifFinished: () -> Void = {}) -> Subscription<Reader>
  {
    let hash: Int = scope.start.withUnsafeBytes { Self.hash($0, isOneKey: scope.isOneKey) }
    let id: ObjectIdentifier = ObjectIdentifier(reader)
    let isAdded: Bool = state.withLock { state in
      guard !state.isFinished else { return false }
      state.buckets[hash, default: [:]][id] = (scope, reader)
      state.countPrefix(of: scope, by: 1)
      hasReaders.store(true, ordering: .releasing)
      return true
    }
    if !isAdded { ifFinished() }
    return Subscription(reader) { self.remove(id, hash: hash) }
  }

  private func remove(_ id: ObjectIdentifier, hash: Int) {
    state.withLock { state in
      guard let entry = state.buckets[hash]?.removeValue(forKey: id) else { return }
      if state.buckets[hash]?.isEmpty == true { state.buckets[hash] = nil }
      state.countPrefix(of: entry.scope, by: -1)
      hasReaders.store(!state.buckets.isEmpty, ordering: .releasing)
    }
  }

  /// Returns the readers whose scope contains a key.
  func readers(of key: UnsafeRawBufferPointer) -> [Reader] {
    guard !isEmpty else { return [] }
    var found: [Reader] = []
    state.withLock { state in
      func collect(_ start: UnsafeRawBufferPointer, isOneKey: Bool) {
        guard let bucket = state.buckets[Self.hash(start, isOneKey: isOneKey)] else { return }
        for entry in bucket.values where entry.scope.contains(key) { found.append(entry.reader) }
      }
      collect(key, isOneKey: true)
      for length in state.prefixLengths.keys where length <= key.count {
        collect(UnsafeRawBufferPointer(rebasing: key[..<length]), isOneKey: false)
      }
    }
    return found
  }

  /// Removes and returns all readers, and refuses later ones.
  func finish() -> [Reader] {
    state.withLock { state in
      defer { state = State(isFinished: true) }
      hasReaders.store(false, ordering: .releasing)
      return state.all
    }
  }

  private static func hash(_ start: UnsafeRawBufferPointer, isOneKey: Bool) -> Int {
    var hasher: Hasher = Hasher()
    hasher.combine(isOneKey)
    hasher.combine(bytes: start)
    return hasher.finalize()
  }
}
