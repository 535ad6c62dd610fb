// The test of Examples/CacheServer that the page "Testing your program" shows.

import GrapevineServer
import GrapevineTesting
import Testing

@testable import CacheServer

struct CacheTests {
  @Test func `a lost invalidation empties the cache`() async throws {
    try await withTestCluster { cluster in
      let cache = Cache(["prices": "old", "stock": "old", "terms": "old"])
      let server = try await cluster.start("server") { node in try await cache.run(on: node) }
      let writer = try await cluster.start("writer")

      try await writer.broadcast(Invalidate(key: "prices"))
      try await waitFor(["stock": "old", "terms": "old"]) { await cache.values }

      await cluster.loseMessages(1, at: server)
      try await writer.broadcast(Invalidate(key: "stock"))
      try await waitUntil("the cache is empty") { await cache.values.isEmpty }

      await cluster.crash(server)
      try await waitFor(.failed) { await writer.members.member(named: "server")?.status }
    }
  }
}
