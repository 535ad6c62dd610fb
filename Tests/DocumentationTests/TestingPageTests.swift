// Whether the page about testing shows a test that really runs.

import Foundation
import TestSupport
import Testing

@Suite("Documentation: the page about testing")
struct TestingPageTests {
  @Test func `the sample is the test of CacheServer`() throws {
    let page = try #require(Page.all.first { $0.path.hasSuffix("/TestingPrograms.md") })
    let path = Repository.root.appending(path: "Tests/CacheServerTests/CacheTests.swift")
    let test = try String(contentsOf: path, encoding: .utf8)
    let start = try #require(test.range(of: "import "))
    #expect(page.text.contains("```swift\n" + test[start.lowerBound...] + "```"))
  }
}
