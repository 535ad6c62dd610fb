// The guarantees of Examples/RateLimiter.

import Grapevine
import GrapevineTesting
import Testing

@testable import RateLimiter

struct LimiterTests {
  /// The start of a window. A fixed time keeps a test from crossing into the next window.
  private let time: Int = 6_000

  private func start(_ name: String, in cluster: TestCluster) async throws -> Limiter {
    Limiter(node: try await cluster.start(name), limit: 10, windowSeconds: 600)
  }

  /// Makes concurrent requests, and returns how many were admitted.
  private func admitted(of count: Int, by limiter: Limiter) async throws -> Int {
    try await withThrowingTaskGroup(of: Bool.self) { [time] group in
      for _ in 0..<count { group.addTask { try await limiter.admit("ann", at: time) } }
      return try await group.reduce(0) { $0 + ($1 ? 1 : 0) }
    }
  }

  @Test func `members share a limit for each key and window`() async throws {
    try await withTestCluster { cluster in
      let (one, two): (Limiter, Limiter) = (
        try await start("a", in: cluster), try await start("b", in: cluster)
      )
      #expect(try await one.admit("ann/phone", at: time))
      #expect(try await admitted(of: 6, by: one) == 6)
      try await waitFor(6) { await two.count("ann", at: time) }
      #expect(try await admitted(of: 50, by: two) == 4)
      #expect(try await two.admit("ann", at: time + 599) == false)
      #expect(try await two.admit("ann", at: time + 600))
      #expect(try await two.admit("bob", at: time))
    }
  }

  @Test func `the count of a crashed member still applies at its replacement`() async throws {
    try await withTestCluster { cluster in
      let (one, two): (Limiter, Limiter) = (
        try await start("a", in: cluster), try await start("b", in: cluster)
      )
      #expect(try await admitted(of: 7, by: two) == 7)
      try await waitFor(7) { await one.count("ann", at: time) }
      await cluster.crash(two.node)
      try await waitFor(.failed) { await one.node.members.member(named: "b")?.status }
      let three: Limiter = try await start("c", in: cluster)
      try await waitFor(7) { await three.count("ann", at: time) }
      #expect(try await admitted(of: 10, by: three) == 3)
    }
  }

  @Test func `each side of a partition admits the rest of the limit, and the counts add up afterwards`()
    async throws
  {
    try await withTestCluster { cluster in
      let (one, two): (Limiter, Limiter) = (
        try await start("a", in: cluster), try await start("b", in: cluster)
      )
      #expect(try await admitted(of: 4, by: one) == 4)
      try await waitFor(4) { await two.count("ann", at: time) }
      cluster.partition([two.node])
      #expect(try await admitted(of: 20, by: one) == 6)
      #expect(try await admitted(of: 20, by: two) == 6)
      cluster.heal()
      for limiter in [one, two] {
        try await waitFor(16, timeout: .seconds(30)) { await limiter.count("ann", at: time) }
        #expect(try await admitted(of: 1, by: limiter) == 0)
      }
    }
  }
}
