// The limit of an agent's memory.

import Foundation
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

struct AgentMemoryTests {
  private func limit(groups: String, _ files: [String: String]) throws -> Int? {
    try read(groups: groups, files) { $0.limit }
  }

  private func read(groups: String, _ files: [String: String], _ figure: (AgentMemory) -> Int?) throws -> Int?
  {
    let root = try TemporaryDirectory()
    for (name, text) in files.map({ ("sys/fs/cgroup/" + $0, $1) }) + [("proc/self/cgroup", groups)] {
      let folder = URL(fileURLWithPath: root.file(name)).deletingLastPathComponent()
      try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
      _ = try root.write(text + "\n", to: name)
    }
    return withExtendedLifetime(root) { AgentMemory.ofControlGroup(root: root.path).flatMap(figure) }
  }

  @Test(arguments: [(300, 200), (750, -50)])
  func `kept messages get half of what all groups can reclaim beyond their reserves`(
    used: Int, allowance: Int
  ) throws {
    let second = [
      "a/memory.max": "800", "a/memory.current": "800", "a/b/memory.max": "720", "a/b/memory.current": "10",
      "a/memory.stat": "file 790\ninactive_file \(780 - used)\nactive_file 15\nslab_reclaimable 5",
      "a/b/memory.stat": "active_file 0",
    ]
    let first = [
      "memory/a/memory.limit_in_bytes": "800", "memory/a/b/memory.limit_in_bytes": "9223372036854771712",
      "memory/a/memory.stat":
        "rss 1\ntotal_cache 50\ntotal_rss_huge 7\ntotal_rss \(used - 20)\ntotal_shmem 20",
    ]
    for (groups, files) in [("0::/a/b", second), ("4:memory:/a/b", first)] {
      #expect(try read(groups: groups, files) { MemoryWatch(groups: $0.groups).readAllowance() } == allowance)
    }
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

  @Test func `the limit at which a group is throttled counts`() throws {
    #expect(try limit(groups: "0::/a", ["a/memory.max": "max", "a/memory.high": "50000000"]) == 50_000_000)
  }

  @Test func `version 1 has the limit of a hidden parent, and that of a unit in a container`() throws {
    let hidden = [
      "memory/memory.limit_in_bytes": "9223372036854771712",
      "memory/memory.stat": "cache 0\nhierarchical_memory_limit 50000000\nhierarchical_memsw_limit 7",
    ]
    #expect(try limit(groups: "4:memory:/pods/1/2", hidden) == 50_000_000)
    let unit = [
      "memory/memory.limit_in_bytes": "90000000", "memory/system.slice/a/memory.limit_in_bytes": "40000000",
    ]
    #expect(try limit(groups: "4:memory:/docker/1/system.slice/a", unit) == 40_000_000)
  }

  @Test func `the check shows roles, and refuses one that cannot be offered`() throws {
    let line = [
      "agent", "--check", "--bind", "127.0.0.1:0", "--control", "none", "--memory", "128Mi", "--offer",
    ]
    let good = try RunningProgram(line + ["db,cache"]).finish()
    #expect(
      good.code == 0 && good.output.contains("\"db,cache\"") && good.output.contains("134217728"), "\(good)")
    let bad = try RunningProgram(line + [String(repeating: "x", count: 201)]).finish()
    #expect(bad.code == 64 && bad.error.contains("201 bytes"), "\(bad)")
  }

  @Test func `a large limit leaves the longest message as it is`() {
    var core = Configuration()
    AgentMemory(limit: 1 << 30).profile.apply(to: &core)
    #expect(core.transfers == TransferRules())
    AgentMemory(limit: 32 << 20).profile.apply(to: &core)
    #expect(core.transfers?.limit == 15 << 20 && core.memoryBudget == 16 << 20)
  }
}
