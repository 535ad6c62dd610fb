// Whether the reference pages of metrics and notices are complete and current.

import GrapevineCore
import TestSupport
import Testing

@Suite("Monitoring: generated pages", .timeLimit(.minutes(5)))
struct MonitoringGeneratedPageTests {
  @Test func `the page and the help texts of metrics are current`() throws {
    let page = try MetricsPage()
    try GeneratedPage.check(page.text, isAt: "Docs/metrics.md")
    try GeneratedPage.check(page.source, isAt: "Sources/GrapevineCore/Effects/MetricHelp+Generated.swift")
  }

  @Test func `the page of notices is current`() throws {
    try GeneratedPage.check(NoticesPage().text, isAt: "Docs/notices.md")
  }

  @Test func `each metric has one explanation, which says more than its name`() throws {
    let page = try MetricsPage()
    #expect(Set(page.metrics.map(\.name)).count == page.metrics.count)
    for section in page.sections { #expect(!section.metrics.isEmpty, "\(section.title)") }
    for metric in page.metrics {
      let words: [Substring] = metric.help.lowercased().split { !$0.isLetter }
      #expect(words.count { !metric.name.contains($0) } >= 2, "explain \(metric.name) in its comment")
      // HELP lines, Swift literals or Markdown tables would need these escaped.
      #expect(!metric.help.contains { "\"\\|".contains($0) }, "\(metric.name)")
    }
  }

  @Test func `each notice has a message, a cause and a remedy`() throws {
    let page = try NoticesPage()
    #expect(page.kinds.count > 70 && page.kinds.count == page.createdCount)
    for kind in page.kinds {
      #expect(kind.paragraphs.count == 2, "the comment of \(kind.name) needs a cause and a remedy")
      #expect(!kind.messages.isEmpty, "\(kind.name)")
    }
  }
}
