// Whether the metrics that agents really report are explained.

import GrapevineConsole
import GrapevineCore
import TestSupport
import Testing

@Suite("Monitoring: help texts of metrics", .timeLimit(.minutes(5)))
struct MetricHelpTests {
  @Test func `every metric of an agent with all features has a help text and a row in the manual`() throws {
    let directory = try TemporaryDirectory()
    let keys: String = directory.file("keys")
    #expect(try RunningProgram(["keygen", keys]).finish().code == 0)
    let web = try WebAgent([
      "--keys", keys, "--data", directory.file("data"), "--redis", "127.0.0.1:0", "--transport", "auto",
    ])
    let page: String = try CommentedDeclaration.lines(of: "Docs/metrics.md").joined(separator: "\n")
    let printed: String = try RunningProgram(["info", "--prometheus", "--agent", web.control]).finish().output
    for text in [printed, try web.get("/metrics").body] {
      for group in ["sealing", "tuple_store", "redis", "streams"] {
        #expect(text.contains("# HELP grapevine_\(group)_"), "\(group)")
      }
      for line in text.split(separator: "\n") {
        #expect(!line.hasSuffix(MetricHelp.unknown), "\(line)")
        guard line.hasPrefix("# TYPE ") else { continue }
        let words: [Substring] = line.split(separator: " ")
        #expect(page.contains("| `\(words[2])` | \(words[3]) |"), "\(line)")
      }
    }
    web.end()
  }

  @Test func `a counter of another version is still exported`() throws {
    var metrics = OpenMetrics()
    metrics.addCounters(try JSONReader.read(Array(#"{"future":{"thingsDone":3}}"#.utf8)[...]))
    #expect(
      metrics.text(.prometheus) == """
        # TYPE grapevine_future_things_done_total counter
        # HELP grapevine_future_things_done_total \(MetricHelp.unknown)
        grapevine_future_things_done_total 3
        # EOF

        """)
  }
}
