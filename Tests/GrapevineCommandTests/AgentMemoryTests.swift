// The limit of an agent's memory.

import Foundation
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineCommand

struct AgentMemoryTests {
  private func limit(groups: String, _ files: [String: String]) throws -> Int? {
    let root = try TemporaryDirectory()
    for (name, text) in files.map({ ("sys/fs/cgroup/" + $0, $1) }) + [("proc/self/cgroup", groups)] {
      let folder = URL(fileURLWithPath: root.file(name)).deletingLastPathComponent()
      try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
      _ = try root.write(text + "\n", to: name)
    }
    return withExtendedLifetime(root) { AgentMemory.ofControlGroup(root: root.path)?.limit }
  }

  @Test func `the least limit of a group and its ancestors counts`() throws {
    let files = ["a/memory.max": "50000000", "a/b/memory.max": "max", "a/b/c/memory.max": "90000000"]
    #expect(try limit(groups: "0::/a/b/c", files) == 50_000_000)
    #expect(try limit(groups: "0::/", ["memory.max": "max"]) == nil)
  }

  @Test func `version 1 counts, also where a container sees its group as the root`() throws {
    let groups = "5:cpu:/docker/1\n4:memory:/docker/1\n0::/"
    #expect(try limit(groups: groups, ["memory/memory.limit_in_bytes": "33554432"]) == 32 << 20)
    #expect(try limit(groups: groups, ["memory/memory.limit_in_bytes": "9223372036854771712"]) == nil)
  }

  @Test func `a large limit leaves the longest message as it is`() {
    var core = Configuration()
    AgentMemory(limit: 1 << 30).apply(to: &core)
    #expect(core.transfers == TransferRules())
    AgentMemory(limit: 32 << 20).apply(to: &core)
    #expect(core.transfers?.limit == 15 << 20 && core.memoryBudget == 16 << 20)
  }
}
