// The web page in a real browser while something is wrong: it must never look calm then.

import Foundation
import TestSupport
import Testing

@Suite(
  "Web page in trouble",
  .enabled(if: Chromium.path != nil, "there is no Chromium: apt-get install chromium"),
  .timeLimit(.minutes(5)))
struct TroublePageTests {
  @Test("a page that shows the past indicates that, lists what has failed since, and returns to the present")
  func past() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot", "gamay")
    try page.run("change('pinot', 'left', 'left')")
    #expect(try page.shows("left: shut down gracefully", in: "#event-list"))
    try page.run("press('#event-list .row')")
    #expect(try page.shows("behind", in: "#connection"))
    try page.run("change('gamay', 'failed', 'failed')")
    #expect(try page.shows("gamay\u{2069} has failed", in: "#behind"))
    #expect(try page.shows("At ", in: "#summary") && page.text("document.title").hasPrefix("(1 failed) "))
    // The event is over after some seconds.
    #expect(try page.shows("Live", in: "#connection"))
    try page.run("press('#event-list .row')")
    #expect(try page.shows("behind", in: "#connection"))
    let escape = "new KeyboardEvent('keydown', { key: 'Escape', bubbles: true })"
    try page.run("document.body.dispatchEvent(\(escape))")
    #expect(try page.text("document.querySelector('#connection').innerText") == "Live")
    page.end()
  }

  @Test("the head, the title and the icon show that members failed")
  func alarm() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot")
    func head() throws -> String {
      let colour = "getComputedStyle(document.querySelector('#summary')).color"
      return try page.text("\(colour) + document.querySelector('#icon').href")
    }
    #expect(try page.shows("3 members, all alive", in: "#summary"))
    let calm = try head()
    try page.run("(change('syrah', 'failed', 'failed'), change('pinot', 'failed', 'failed'))")
    #expect(try blockUntil { try page.text("document.title") == "(2 failed) Grapevine" })
    let red = try head()
    #expect(red != calm)
    try page.run("(change('syrah', 'alive', 'merged'), change('pinot', 'alive', 'merged'))")
    #expect(try blockUntil { try page.text("document.title") == "Grapevine" && head() == calm })
    page.end()
  }

  @Test("a failure keeps its time and its event, however old it is")
  func old() throws {
    let page = try PlayedPage("merlot", "syrah")
    let empty = "document.querySelector('#event-list .space').dataset.empty"
    #expect(try blockUntil { try page.text(empty).hasPrefix("No membership changes") })
    // `since` counts from when the machine started, as `at` in the first event does.
    try page.run(
      """
      (tell('reset', { time: now(), at: 9e15 }), member('merlot', 'alive', { self: true }),
        member('syrah', 'failed', { since: 9e15 - 11 * 60e9 }), tell('present'))
      """)
    #expect(try page.shows("failed 11 min ago", in: "#member-list"))
    #expect(try page.shows("failed: not responding", in: "#event-list"))
    #expect(try page.shows("syrah\u{2069} is not responding (failed at", in: "#troubles"))
    // The server tells the same change once more where it remembers it.
    try page.run(
      """
      tell('past', { event: 'member', data:
        { id: 'syrah', member: 'syrah-run', name: 'syrah', status: 'failed', change: 'failed', time: now() - 11 * 60e3 } })
      """)
    #expect(try page.text("document.querySelector('#event-list').innerText.match(/failed/g).length") == "1")
    // The agent was restarted since; others know better.
    let failure = "{ id: 'syrah', name: 'syrah', failed: now() - 35 * 60e3 }"
    try page.run("tell('links', { time: now(), members: {}, failures: { merlot: [\(failure)] } })")
    #expect(try page.shows("failed 35 min ago", in: "#member-list"))
    page.end()
  }

  @Test("a member that only others know is shown, with the reporting agent and the next step")
  func disagreement() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot")
    #expect(try page.shows("is healthy", in: "#troubles"))
    func tell(_ failures: String) throws {
      let links = "members: { merlot: [['syrah', 13e5, 1]] }"
      try page.run("tell('links', { time: now(), \(links), failures: \(failures) })")
    }
    try tell("{ syrah: [{ id: 'web', name: '<b>web-4', failed: now() - 35 * 60e3 }] }")
    let text = "<b>web-4\u{2069} failed 35 min ago, according to \u{2068}syrah\u{2069}"
    #expect(try page.shows(text, in: "#troubles"))
    #expect(try page.shows("grapevine forget web", in: "#troubles code"))
    #expect(try page.shows("1 more has failed, according to other members", in: "#summary"))
    #expect(try page.text("document.title") == "(1 failed) Grapevine")
    // The other way round: syrah has lost pinot, which answers here.
    try tell("{ syrah: [{ id: 'pinot', name: 'pinot', failed: now() - 60e3 }] }")
    #expect(try page.shows("Members disagree", in: "#troubles"))
    page.end()
  }

  @Test("the member that noticed a failure first stays the same when times vary by milliseconds")
  func firstToNotice() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot", "gamay")
    try page.run("(window.at = now(), change('gamay', 'failed', 'failed'))")
    func tell(_ delays: [(String, Int)]) throws {
      let failures = delays.map { "\($0): [{ id: 'gamay', suspected: at - 3000 + \($1), failed: at }]" }
      try page.run(
        "tell('links', { time: now(), members: {}, failures: { \(failures.joined(separator: ",")) } })")
    }
    try tell([("syrah", 0), ("pinot", 0)])
    #expect(try page.shows("pinot\u{2069} received no response", in: "#troubles"))
    try tell([("syrah", -2), ("pinot", 1)])
    try page.run("change('syrah', 'suspect', 'suspected')")
    #expect(try page.shows("is suspected after a missed probe", in: "#troubles"))
    #expect(
      try page.text("document.querySelector('#troubles').innerText").contains(
        "pinot\u{2069} received no response"))
    page.end()
  }

  @Test("the headline and the list of troubles change together")
  func together() throws {
    let page = try PlayedPage("merlot", "a", "b", "c")
    try page.run("['a', 'b', 'c'].forEach((name) => change(name, 'failed', 'failed'))")
    #expect(try page.shows("3 members failed", in: "#troubles") && page.shows("1 of 4", in: "#summary"))
    try page.run(
      """
      new MutationObserver(() => (window.below ??= document.querySelector('#trouble-list').innerText))
        .observe(document.querySelector('#summary'), { childList: true })
      """)
    try page.run("['a', 'b', 'c'].forEach((name) => change(name, 'alive', 'merged'))")
    #expect(try page.shows("all alive", in: "#summary"))
    #expect(try page.text("window.below").contains("is healthy"))
    page.end()
  }

  @Test("failures belong together by the time between them, not by the digits of the clock")
  func groups() throws {
    let page = try PlayedPage("merlot", "a", "b", "c", "d", "e")
    try page.run("window.start = 10000 * Math.floor(now() / 10000) - 60000")
    func fail(_ seconds: [Int]) throws {
      try page.run("begin(false, 'merlot', 'a', 'b', 'c', 'd', 'e')")
      for (name, second) in zip(["a", "b", "c", "d", "e"], seconds) {
        let time = "window.start + 1000 * \(second)"
        try page.run("member('\(name)', 'failed', { change: 'failed', time: \(time) })")
      }
    }
    // One after the other, over a boundary of ten seconds.
    try fail([3, 4, 5, 6, 7])
    #expect(try page.shows("5 members failed within 4 s", in: "#troubles"))
    try fail([-30, -20, 4, 5, 6])
    #expect(try page.shows("3 members failed within 2 s", in: "#troubles"))
    #expect(try page.shows("2 members are not responding", in: "#troubles"))
    page.end()
  }

  @Test("the page looks stale while the agent is silent")
  func stale() throws {
    let page = try PlayedPage("merlot", "syrah")
    let opacity = "getComputedStyle(document.querySelector('#stage')).opacity"
    #expect(try page.shows("Live", in: "#when") && page.text(opacity) == "1")
    try page.run("tell('silence', { since: now() - 5000 })")
    #expect(try page.shows("Last known: ", in: "#when"))
    #expect(try page.text("Number(\(opacity)) < 0.6") == "true")
    #expect(try page.text("document.title") == "(no answer) Grapevine")
    try page.run("tell('silence')")
    #expect(try page.shows("Live", in: "#when") && page.text(opacity) == "1")
    page.end()
  }

  @Test("members in trouble stand first, and an entry leads to all that it is about")
  func first() throws {
    let page = try PlayedPage("alpha", "beta", "gamma", "yankee", "zulu")
    try page.run("(change('yankee', 'failed', 'failed'), change('zulu', 'failed', 'failed'))")
    let first = "document.querySelector('#member-list .row').innerText"
    #expect(try blockUntil { try page.text(first).contains("yankee") })
    #expect(try page.shows("grapevine forget yankee zulu --agent 7946", in: "#troubles code"))
    try page.run("press('#troubles button', '2 members')")
    let shown = "[...document.querySelectorAll('#member-list .row')].filter((row) => !row.hidden).length"
    #expect(try blockUntil { try page.text(shown) == "2" })
    // The legend names the rings around members as well.
    #expect(try page.shows("this agent", in: "#key") && page.shows("selected", in: "#key"))
    page.end()
  }

  @Test("names that a shell could misread are left out of commands")
  func commands() throws {
    let page = try PlayedPage("merlot", "x")
    try page.run("member('x', 'failed', { name: '$(reboot)', change: 'failed', time: now() })")
    #expect(try page.shows("grapevine forget x --agent 7946", in: "#troubles code"))
    page.end()
  }

  @Test("one message that was sent again is no trouble; a share of them is")
  func losses() throws {
    let page = try PlayedPage("merlot", "syrah")
    func count(_ repairs: Int) throws {
      let counters = "{ at: at * 1e9, time: now() - 2000 + 1000 * at, repairs, copiesSent: 200 * at }"
      try page.run("[0, \(repairs)].forEach((repairs, at) => tell('counters', \(counters)))")
    }
    try count(1)
    #expect(try page.shows("is healthy", in: "#troubles"))
    try count(50)
    #expect(try page.shows("25 % of messages were retransmitted", in: "#troubles"))
    page.end()
  }

  @Test("an agent that is alone shows how a second one joins, and no round trip")
  func alone() throws {
    let page = try PlayedPage("merlot")
    #expect(try page.shows("--join 127.0.0.1:7946", in: "#troubles code"))
    #expect(try page.shows("Round trip\n–", in: "#figures"))
    try page.run("change('syrah', 'left', 'left')")
    #expect(try page.shows("alone: all other members have left", in: "#troubles"))
    page.end()
  }
}
