// The last minutes, saved as a file and opened from the disk.

import Foundation
import TestSupport
import Testing

@Suite(
  "Web page, saved",
  .enabled(if: Chromium.path != nil, "there is no Chromium: apt-get install chromium"),
  .timeLimit(.minutes(5)))
struct SavedPageTests {
  @Test func `a saved page replays without a server, and texts in it stay texts`() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot")
    let evil = "</script><script>hacked = 1</script><!--"
    try page.run(
      "member('\(evil.replacing("/", with: "\\/"))', 'alive', { tags: { a: '<img src=x onerror=hacked=1>' } })"
    )
    try page.run("tell('log', { time: now(), level: 'info', text: '\(evil.replacing("/", with: "\\/"))' })")
    try page.run(
      "[9, 4, 1].forEach((second) => tell('past', { event: 'counters', data: { time: now() - 1000 * second, at: 1 } }))"
    )
    try page.run("change('syrah', 'failed', 'failed')")
    #expect(try page.shows("3 of 4 members are alive", in: "#summary"))
    // The browser keeps the file where tests do not look, so the page is asked for what it makes.
    try page.run(
      "(make = URL.createObjectURL, URL.createObjectURL = (file) => (window.file = file, make(file)))")
    try page.run("press('#save')")
    try page.run("file.text().then((text) => (window.saved = text))")
    #expect(try blockUntil { try page.text("Boolean(window.saved)") == "true" })
    let directory = try TemporaryDirectory()
    try page.text("saved").write(toFile: directory.file("saved.html"), atomically: true, encoding: .utf8)
    page.end()

    let saved = try Chromium("file://" + directory.file("saved.html"))
    #expect(try saved.shows("This is a recording", in: "#behind"))
    #expect(try saved.shows("3 of 4 members are alive.", in: "#summary"))
    #expect(try saved.shows("syrah\u{2069} is not responding", in: "#troubles"))
    #expect(try saved.shows("</script><script>hacked", in: "#member-list"))
    #expect(try saved.text("typeof hacked") == "undefined")
    // It asked nobody for anything.
    #expect(try saved.text("performance.getEntriesByType('resource').length") == "0")
    // Play, and freeze what is played.
    _ = try saved.text(
      "(document.querySelector('#behind button').click(), document.querySelector('#pause').click())")
    #expect(
      try saved.shows("before the end", in: "#when") && saved.shows("4 members, all alive", in: "#summary"))
    // It goes on, and ends where it was saved.
    _ = try saved.text("document.querySelector('#pause').click()")
    #expect(try saved.shows("End of recording", in: "#when"))
    saved.close()
  }

  @Test func `the page weighs at most 150 kB`() throws {
    let web = try WebAgent()
    let bytes = try ["/", "/page.css", "/all.js"].reduce(0) { try $0 + web.get($1).body.utf8.count }
    #expect(bytes <= 150_000, "\(bytes)")
    web.end()
  }

  @Test func `a moment of the past does not know what failed later`() throws {
    let page = try PlayedPage("merlot")
    try page.run(
      """
      import('/story.js').then(({ told }) => {
        const links = { time: 1e6, failures: { merlot: [{ id: 'pinot', failed: 9e5 }] } };
        const members = new Map([['merlot', {}]]);
        window.known = [null, 95e4, 8e5].map((time) => told({ members }, links, time).length);
      })
      """)
    #expect(try blockUntil { try page.text("window.known") == "1,1,0" })
    page.end()
  }
}
