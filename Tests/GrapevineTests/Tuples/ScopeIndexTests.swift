// A changed key finds exactly the readers that watch it.

import GrapevineTransport
import Testing

@testable import Grapevine

@Suite("Tuples: the index of watches", .timeLimit(.minutes(5)))
struct ScopeIndexTests {
  private let index: ScopeIndex<TupleQueue> = ScopeIndex()

  private func watch(_ scope: TupleScope) -> Subscription<TupleQueue> {
    index.subscribe(TupleQueue(scope, renewals: false, isWatch: false), to: scope)
  }

  private func scopes(of key: TupleKey) -> [TupleScope] {
    key.bytes.withUnsafeBytes { index.readers(of: $0) }.map(\.scope)
  }

  @Test func `a key finds each of its readers once among many others`() {
    let matching: [TupleScope] = [
      .everything, .prefix(""), .prefix("room/7"), .prefix("room/7/a"), .key("room/7/a"),
    ]
    let others: [TupleScope] = [.key(""), .key("room/7"), .prefix("room/7/ab")]
    let rooms: [TupleScope] = (8..<20_000).map { TupleScope.prefix(TupleKey("room/\($0)/")) }
    withExtendedLifetime((matching + others + rooms).map(watch)) {
      let found: [TupleScope] = scopes(of: "room/7/a")
      #expect(found.count == matching.count)
      #expect(Set(found) == Set(matching))
    }
    #expect(index.isEmpty)
  }

  @Test func `ending a watch keeps others with the same prefix or prefix length`() {
    withExtendedLifetime([watch(.prefix("a/")), watch(.prefix("b/"))]) {
      withExtendedLifetime(watch(.prefix("a/"))) { #expect(scopes(of: "a/1").count == 2) }
      #expect(scopes(of: "a/1").count == 1)
      #expect(scopes(of: "b/1").count == 1)
    }
  }
}
