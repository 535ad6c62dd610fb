// Whether the metrics of a node with an actor system are explained.

import Foundation
import Grapevine
import GrapevineActors
import TestSupport
import Testing

@Suite("Actors: metrics", .timeLimit(.minutes(5)))
struct ActorMetricsTests {
  @Test func `every metric of the library has the type and the help text that the manual shows`() async throws
  {
    let pair = try await Pair()
    let lines: [Substring] = await pair.callee.node.metrics.prometheus.split(separator: "\n")
    await pair.leave()
    let file: URL = Repository.root.appending(path: "Docs/metrics.md")
    let page: String = try String(contentsOf: file, encoding: .utf8).filter { $0 != "`" }
    #expect(lines.contains { $0.hasPrefix("# HELP grapevine_actors_") })
    for (type, help) in zip(lines, lines.dropFirst()) where type.hasPrefix("# TYPE ") {
      let words: [Substring] = type.split(separator: " ")
      let text: Substring = help.dropFirst("# HELP \(words[2]) ".count)
      #expect(page.contains("| \(words[2]) | \(words[3]) | \(text) |"), "\(help)")
    }
  }
}
