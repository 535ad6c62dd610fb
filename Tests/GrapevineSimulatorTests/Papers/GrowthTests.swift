// The smallest cluster of the tables of growth.

import Testing

@testable import GrapevineSimulator

@Suite("Growth: the cost for each member")
struct GrowthTests {
  @Test("100 members idle on two datagrams and 100 bytes a second, and lose nothing when a tenth restart")
  func hundred() throws {
    let values = try GrowthRun(members: 100, seed: 1).measure { _ in }.values
    for (name, limit) in ["datagrams": 2.0, "bytes": 100, "restarted": 5, "failed": 15] {
      #expect(values[name, default: .infinity] <= limit, "\(name)")
    }
    #expect(values["delivered"] == 100 && values["failures"] == 0)
  }
}
