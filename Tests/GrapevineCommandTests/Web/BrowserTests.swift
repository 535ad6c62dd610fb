// The page in a real browser, and the metrics in the program that reads them.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Web page in other programs", .timeLimit(.minutes(5)))
struct BrowserTests {
  @Test(
    "Chromium shows members that join, fail and return, messages, and names as text",
    .enabled(if: Chromium.path != nil, "there is no Chromium: apt-get install chromium"))
  func browser() throws {
    let web = try WebAgent()
    let page = try Chromium(web.visitor.url)
    #expect(try page.shows("watched", in: "#member-list"))
    let name = "<img src=x onerror=\"document.title='taken'\">"
    func start() throws -> WatchedAgent { try WatchedAgent(["--name", name], join: web.address) }
    let first = try start()
    #expect(try page.shows(name, in: "#member-list"))
    #expect(try RunningProgram(["send", "--agent", web.control, "<b>hello</b>"]).finish().code == 0)
    _ = try page.text("document.querySelector('[aria-controls=messages]').click()")
    #expect(try page.shows("<b>hello</b>", in: "#message-list"))
    first.signal(SIGKILL)
    _ = try page.text("document.querySelector('[aria-controls=events]').click()")
    #expect(try page.shows("not responding", in: "#event-list"))
    let second = try start()
    #expect(
      try blockUntil {
        try page.text("document.querySelector('#event-list').innerText.match(/joined/g)?.length") == "2"
      })
    #expect(
      try page.text("document.title") != "taken"
        && page.text("document.querySelectorAll('main img').length") == "0")
    page.close()
    second.signal(SIGTERM)
    _ = second.finish()
    web.end()
  }

  /// Where `make picture` wants the picture for README; nil in other runs.
  private static let pictureFile = ProcessInfo.processInfo.environment["GRAPEVINE_PICTURE"]

  @Test(
    "a screenshot shows a healthy playground in which messages flow",
    .enabled(if: Chromium.path != nil, "there is no Chromium: apt-get install chromium"))
  func picture() throws {
    let demo = try RunningProgram(["demo", "--http", "127.0.0.1:0", "--nodes", "16", "--rate", "2"])
    let line = try #require(demo.line(with: "http://"))
    let page = try Chromium(String(line[try #require(line.range(of: "http://")).lowerBound...]))
    #expect(try page.shows("16 members, all alive", in: "body"))
    _ = try page.text("document.querySelector('[aria-controls=messages]').click()")
    #expect(
      try blockUntil { try page.text("document.querySelectorAll('#message-list .row').length > 0") == "true" }
    )
    let picture = try page.picture(width: 1_280, height: 800)
    if Self.pictureFile != nil {
      // A busy machine may cause warnings, which README's picture must not show.
      let problems: String = try page.text("document.querySelector('#troubles').innerText")
      try #require(problems.contains("The cluster is healthy"), "\(problems)")
    }
    #expect(picture.starts(with: [0x89] + "PNG".utf8))
    if let file = Self.pictureFile { try picture.write(to: URL(filePath: file)) }
    page.close()
    demo.send(SIGINT)
    #expect(demo.finish().code == 130)
  }

  @Test(
    "promtool finds no fault with the metrics",
    .enabled(if: Promtool.path != nil, "there is no promtool: it is in Debian's package prometheus"))
  func metrics() throws {
    let directory = try TemporaryDirectory()
    let web = try WebAgent(["--data", directory.file("data")])
    let metrics = try web.get("/metrics").body
    try Promtool.run("check", "metrics", input: metrics)
    web.end()
  }
}
