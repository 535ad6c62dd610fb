// Tags in settings that are read again, and those that were set while the agent ran.

import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("Tags of an agent over reloads and restarts")
struct AgentTagsTests {
  let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  /// An agent that starts with the tags of its settings.
  private func start(_ given: [String: String]) throws -> AgentTags {
    try AgentTags(given: given, directory: directory.path)
  }

  @Test(
    "a start has the tags of the settings, whatever earlier reloads had",
    arguments: [
      ([:], ["role": "db"], [:]), (["role": "web"], [:], ["role": "web"]),
      ([:], ["role": "db"], ["role": "web"]),
    ] as [([String: String], [String: String], [String: String])])
  func reloads(first: [String: String], reloaded: [String: String], last: [String: String]) async throws {
    let tags = try start(first)
    #expect(try await tags.reload(given: reloaded) { _ in } == nil)
    #expect(tags.present == reloaded)
    #expect(try start(last).present == last)
  }

  @Test("a tag that was set while the agent ran stays until the settings have another value for it")
  func changes() async throws {
    let tags = try start(["role": "web", "zone": "a"])
    #expect(try await tags.change(announce: { _ in }, { $0["role"] = "db" }).failure == nil)
    #expect(try await tags.reload(given: ["role": "web", "zone": "b"]) { _ in } == nil)
    #expect(tags.present == ["role": "db", "zone": "b"])
    #expect(try start(["role": "web", "zone": "b"]).present == ["role": "db", "zone": "b"])
    #expect(try start(["role": "cache", "zone": "b"]).present == ["role": "cache", "zone": "b"])
  }

  @Test("changes at the same time are all kept, and one that fails blocks no other")
  func concurrent() async throws {
    let tags = try start([:])
    await withTaskGroup { group in
      for number in 0..<20 {
        group.addTask {
          _ = try? await tags.change(
            announce: { _ in
              await Task.yield()
              if number == 7 { throw CancellationError() }
            }, { $0["k\(number)"] = "v" })
        }
      }
    }
    let expected = Set((0..<20).filter { $0 != 7 }.map { "k\($0)" })
    #expect(try Set(tags.present.keys) == expected && Set(start([:]).present.keys) == expected)
  }
}
