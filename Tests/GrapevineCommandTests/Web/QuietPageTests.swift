// The web page in a real browser: what it costs while nothing happens, and what it tells while something does.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite(
  "Web page, quiet and busy",
  .enabled(if: Chromium.path != nil, "there is no Chromium: apt-get install chromium"),
  .timeLimit(.minutes(5)))
struct QuietPageTests {
  @Test("a static picture renders no frames")
  func frames() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot")
    #expect(try page.shows("3 members", in: "#summary"))
    try page.run("(window.count = 0, window.frame = requestAnimationFrame)")
    try page.run("window.requestAnimationFrame = (draw) => (count += 1, frame(draw))")
    // The members find their places first.
    #expect(
      try blockUntil {
        try page.run("count = 0")
        Thread.sleep(forTimeInterval: 2)
        return try page.text("count") == "0"
      })
    // Round trips that vary a little are no change. A frame would be requested within these calls.
    let links =
      "tell('links', { time: now(), members: { merlot: [['pinot', 12e5, 1], ['syrah', 11e5, 1]] } })"
    #expect(
      try page.text("(count = 0, member('syrah', 'alive', { roundTrip: 9e6 }), \(links), count)") == "0")
    try page.run("tell('message', { sender: 'merlot-run', payload: 'x', time: now(), sentAt: now() })")
    #expect(try blockUntil { try page.text("count > 20") == "true" })
    page.end()
  }

  @Test("a hidden page closes its stream, still changes its title, and resumes when it is visible")
  func hidden() throws {
    let page = try PlayedPage("merlot", "syrah")
    #expect(try page.shows("2 members", in: "#summary"))
    func hide(_ isHidden: Bool) throws {
      try page.run("Object.defineProperty(document, 'hidden', { value: \(isHidden), configurable: true })")
      try page.run("document.dispatchEvent(new Event('visibilitychange'))")
    }
    try page.run("change('syrah', 'failed', 'failed')")
    #expect(try blockUntil { try page.text("document.title") == "(1 failed) Grapevine" })
    try hide(true)
    #expect(try page.text("source.isOpen") == "false")
    // The agent itself, which the page's worker asks, knows of no failure.
    #expect(try blockUntil { try page.text("document.title") == "Grapevine" })
    try hide(false)
    #expect(try page.text("source.isOpen") == "true")
    page.end()
  }

  @Test("a hidden page, the status and top count a failed member that only other agents know")
  func hiddenStranger() throws {
    let first = try WatchedAgent(["--name", "first"])
    let lost = try WatchedAgent(["--name", "lost"], join: try first.address())
    #expect(first.wait { $0.contains { $0["change"]?.text == "joined" } })
    lost.signal(SIGKILL)
    #expect(first.wait { $0.contains { $0["change"]?.text == "failed" } })
    // A failure counts after 10 s. By then no gossip about it is under way.
    Thread.sleep(forTimeInterval: 11)
    let web = try WebAgent(join: try first.address())
    #expect(web.agent.wait { $0.contains { $0["change"]?.text == "joined" } })
    let hide = "Object.defineProperty(document, 'hidden', { value: true })"
    let page = try Chromium(web.visitor.url, before: hide)
    #expect(try blockUntil { try web.get("/api/status").body.contains(#""failedElsewhere":1"#) })
    #expect(try blockUntil { try page.text("document.title") == "(1 failed) Grapevine" })
    #expect(
      try blockUntil {
        try RunningProgram(["top", "--agent", web.control]).finish().output.contains("started: lost (")
      })
    page.close()
    web.end()
  }

  @Test("more pages than a browser has connections are live one after the other")
  func tabs() throws {
    let web = try WebAgent()
    let browser = try Chromium(web.visitor.url)
    for _ in 0..<8 {
      #expect(try browser.shows("1 member, alive", in: "#summary"))
      try browser.open(web.visitor.url)
    }
    #expect(try browser.shows("1 member, alive", in: "#summary"))
    browser.close()
    web.end()
  }

  @Test func `an offer shows its role and its host by name, as text`() throws {
    let page = try PlayedPage("merlot")
    try page.run("member('<b>syrah', 'alive', { id: '00000000000000ab' })")
    try page.run(
      """
      tuples = ['<i>cache', 'jobs/a/b'].map((role) => ({ key: `owners/${role}/00000000000000ab`, value: 'internal', ephemeral: true }))
      """)
    try page.run("press('[role=tab]', 'Tuples')")
    for text in ["role <i>cache", "job a/b", "hosted by <b>syrah"] {
      #expect(try page.shows(text, in: "#tuple-list"))
    }
    #expect(try page.text("document.querySelector('#tuple-list').innerText.includes('internal')") == "false")
    page.end()
  }

  @Test("a click shows a long value in full, with its size")
  func value() throws {
    let page = try PlayedPage("merlot")
    try page.run("tuples = [{ key: 'config/app.json', value: '<i>' + 'x'.repeat(1840), bytes: 1843 }]")
    try page.run("press('[role=tab]', 'Tuples')")
    #expect(try page.shows("1.8 kB", in: "#tuple-list") || page.shows("1,843", in: "#tuple-list"))
    try page.run("press('#tuple-list .row')")
    #expect(try page.shows("config/app.json, 1,843 bytes\n<i>xxx", in: "#tuple-text"))
    #expect(try page.text("document.querySelector('#tuple-text').innerText.match(/x/g).length") == "1840")
    page.end()
  }

  @Test("a few messages make an even line, and a round trip is the smallest of the last ones")
  func figures() throws {
    let page = try PlayedPage("merlot", "syrah")
    let counters = "[...Array(60).keys()].map((at) => ({ at: at * 1e9, time: at * 1000, sent: at >> 1 }))"
    try page.run(
      """
      import('/figures.js').then(({ rate, smooth }) => {
        const values = smooth(rate(\(counters), ['sent'])).slice(10).map((point) => point.value);
        window.even = values.every((value) => value === 0.5);
      })
      """)
    #expect(try blockUntil { try page.text("window.even") == "true" })
    #expect(try page.shows("syrah", in: "#member-list"))
    // An answer may wait for 40 ms until others travel with it.
    try page.run("tell('links', { time: now(), members: { merlot: [['syrah', 41e6, 1]] } })")
    try page.run("press('#member-list .row', 'syrah')")
    #expect(try page.shows("1.3 ms", in: "#member"))
    page.end()
  }

  @Test("in a playground, an ended process is shown at once, and so is how far a message has spread")
  func playground() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot", isDemo: true)
    try page.run("run('merlot running', 'syrah running', 'pinot running')")
    try page.run("run('merlot running', 'syrah ended', 'pinot running')")
    #expect(
      try page.shows("has exited. The other members have not detected the failure yet", in: "#troubles"))
    #expect(try page.shows("2 of 3 members are alive", in: "#summary"))
    let message = "member: 'merlot', sequence: 5, text: '<b>hi'"
    try page.run("tell('sent', { \(message), others: 2, repeated: 0, reached: { syrah: 9e5, pinot: 4e6 } })")
    #expect(
      try page.shows("<b>hi\u{2069}: 2 of 2 members received it after 4 ms, no duplicates", in: ".race"))
    page.end()
  }

  @Test("both halves of a partitioned cluster are shown, and later the messages that arrived late")
  func cut() throws {
    let page = try PlayedPage("merlot", "a", "b", "c", isDemo: true)
    try page.run("run('merlot running', 'a running', 'b running', 'c running')")
    try page.run("['a', 'b', 'c'].forEach((name) => change(name, 'failed', 'failed'))")
    let states = "{ merlot: 'failed', a: 'alive', b: 'alive', c: 'alive' }"
    try page.run("tell('side', { member: 'a', members: \(states) })")
    #expect(try page.shows("merlot\u{2069} sees 1 alive and 3 failed", in: "#troubles"))
    #expect(try page.shows("a\u{2069} sees 3 alive and 1 failed", in: "#troubles"))
    try page.run(
      """
      [1, 2].forEach((sequence) =>
        tell('message', { sender: 'a-run', sequence, payload: 'x', time: now(), sentAt: now() - 9000 }))
      """)
    try page.run("['a', 'b', 'c'].forEach((name) => change(name, 'alive', 'merged'))")
    #expect(try page.shows("2 messages from", in: "#caption") && page.shows("no duplicates", in: "#caption"))
    let failure = "{ id: 'merlot', name: 'merlot', failed: now() - 9000, returned: now() }"
    try page.run("tell('links', { time: now(), members: {}, failures: { a: [\(failure)] } })")
    try page.run("press('#member-list .row', 'a')")
    #expect(
      try page.shows("merlot\u{2069} failed at ", in: "#member")
        && page.shows("responded again", in: "#member"))
    page.end()
  }
}
