// A rate limit that all members share: a counter for each key and fixed time window.
//
// Each member counts the requests that it admits in a tuple of its own, so no write replaces another member's
// count. A request is admitted while the sum of all counts is below the limit. The tuples have a TTL instead
// of being ephemeral, so a member's count survives its crash or restart until the window is over.
//
// The sum is a lower bound: it lacks the counts that are in transit, or on the other side of a partition. So
// the limiter never rejects a request within the limit, but each side of a partition may use up all that
// remained of the limit when the partition began, and the whole limit in later windows.

import Grapevine

#if canImport(Glibc)
  import Glibc
#elseif canImport(Musl)
  import Musl
#elseif canImport(Darwin)
  import Darwin
#endif

struct Limiter: Sendable {
  let node: GossipNode
  /// The requests that one key may make in one window, on all members together.
  let limit: Int
  /// The length of a window in seconds; at least 1. It should far exceed the skew of the members' clocks.
  let windowSeconds: Int

  /// Counts a request and returns true, or returns false if the key has used up its limit.
  ///
  /// - Throws: `TupleError`, for example if the key is longer than about 200 bytes or the map is full.
  func admit(_ key: String, at time: Int = Limiter.now) async throws -> Bool {
    let prefix: String = prefix(of: key, at: time)
    let ownKey: TupleKey = "\(prefix)\(node.identity)"
    while true {
      let counts: [Tuple] = await node.tuples.all(prefix: TupleKey(prefix))
      guard sum(counts) < limit else { return false }
      let own: [Tuple] = counts.filter { $0.name == ownKey }
      do {
        try await node.tuples.publish(
          ownKey, String(sum(own) + 1), expiresAfter: .seconds(2 * windowSeconds),
          if: own.first.map { .ifVersion($0.version) } ?? .ifAbsent, acknowledged: .taken)
        return true
      } catch TupleError.conditionFailed {
        continue  // another task of this member has counted a request meanwhile
      }
    }
  }

  /// Returns the admitted requests of the current window that this member knows of.
  func count(_ key: String, at time: Int = Limiter.now) async -> Int {
    sum(await node.tuples.all(prefix: TupleKey(prefix(of: key, at: time))))
  }

  /// The time of day, in seconds since 1970.
  static var now: Int { time(nil) }

  /// The key's length keeps the counts of "a/b" out of the prefix of "a".
  private func prefix(of key: String, at time: Int) -> String {
    "rate/\(windowSeconds)/\(time / windowSeconds)/\(key.utf8.count)/\(key)/"
  }

  private func sum(_ counts: [Tuple]) -> Int { counts.reduce(0) { $0 + (Int($1.text ?? "") ?? 0) } }
}
