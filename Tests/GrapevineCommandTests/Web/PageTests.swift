// The web page in a real browser.

import Foundation
import TestSupport
import Testing

@Suite(
  "Web page: its content",
  .enabled(if: Chromium.path != nil, "there is no Chromium: apt-get install chromium"),
  .timeLimit(.minutes(5)))
struct PageTests {
  @Test("it shows that the agent is silent, and which members failed, and is healthy only when all is well")
  func troubles() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot", "gamay")
    #expect(try page.shows("The cluster is healthy", in: "#troubles"))
    try page.run("tell('silence', { since: now() - 5000 })")
    #expect(try page.shows("The agent has not responded since", in: "#connection"))
    #expect(try page.shows("Last known: 4 members, all alive", in: "#summary"))
    #expect(try page.shows("The agent has not responded since", in: "#troubles"))
    // A page that is opened again hears of the silence behind the state.
    try page.run("(begin(false, 'merlot', 'syrah', 'pinot', 'gamay'), tell('silence', { since: 1 }))")
    #expect(try page.shows("The agent has not responded since", in: "#connection"))
    try page.run("tell('silence')")
    #expect(try page.shows("Live", in: "#connection") && page.shows("is healthy", in: "#troubles"))
    // The watched agent doubts itself while others are missing, but is not the cause.
    try page.run("(change('syrah', 'failed', 'failed'), change('gamay', 'left', 'left'))")
    try page.run("tell('agent', { name: 'merlot', member: 'merlot-run', localHealth: 3 })")
    #expect(try page.shows("syrah\u{2069} is not responding", in: "#troubles"))
    #expect(try !page.text("document.querySelector('#troubles').innerText").contains("slow"))
    #expect(try page.shows("2 of 3 members are alive.", in: "#summary"))
    page.end()
  }

  @Test func `it says how many settings an agent has that is not ready`() throws {
    let page = try PlayedPage("merlot", "syrah")
    try page.run("tell('agent', { name: 'merlot', tupleProgress: { present: 1200, expected: 5000 } })")
    #expect(try page.shows("is not ready: it has received 1,200 of 5,000 tuples", in: "#troubles"))
    try page.run("tell('agent', { name: 'merlot', slow: ['syrah'] })")
    #expect(try page.shows("Slow consumers: \u{2068}syrah", in: "#troubles"))
    try page.run("tell('agent', { name: 'merlot', ready: true })")
    #expect(try page.shows("The cluster is healthy", in: "#troubles"))
    page.end()
  }

  @Test func `it says since when it knows nothing, once its server has ended`() throws {
    let page = try PlayedPage("merlot", "syrah")
    #expect(try page.shows("The cluster is healthy", in: "#troubles"))
    try page.run("source.onerror()")
    #expect(try page.shows("Last known: 2 members, all alive", in: "#summary"))
    #expect(try page.shows("No data since ", in: "#troubles"))
    #expect(try !page.text("document.querySelector('#troubles').innerText").contains("is healthy"))
    // It tries again by itself.
    #expect(try blockUntil { try page.text("Boolean(source.ears.reset)") == "true" })
    try page.run("begin(false, 'merlot', 'syrah')")
    #expect(try page.shows("is healthy", in: "#troubles"))
    page.end()
  }

  @Test
  func `rates go by the agent's clock, leave out counts that come together, and count messages of programs`()
    throws
  {
    let page = try PlayedPage("merlot")
    // The agent was stopped for 20 seconds, and then answered two questions at once.
    try page.run(
      """
      [[0, 0], [20, 0], [20.05, 3], [21, 3]].forEach(([second, messagesSent], _, all, time = now()) =>
        tell("counters", { at: (7 + second) * 1e9, time: time - 100 + second, messagesSent, broadcasts: 50 * second }))
      """)
    #expect(try page.shows("1.5/s", in: "#figures"))
    page.end()
  }

  @Test func `earlier messages are listed, and do not run through the picture`() throws {
    let page = try PlayedPage("merlot")
    try page.run("press('[role=tab]', 'Messages')")
    try page.run(
      "tell('past', { event: 'message', data: { sender: 'merlot-run', payload: 'earlier', time: now() - 9000 } })"
    )
    #expect(try page.shows("earlier", in: "#message-list"))
    page.end()
  }

  @Test func `gaps and marks are listed, and what the page has missed while it was away is counted`() throws {
    let page = try PlayedPage("merlot")
    try page.run("press('[role=tab]', 'Messages')")
    try page.run(
      """
      window.again = (since, messages) => {
        tell('reset', { time: now(), since, messages });
        member('merlot', 'alive', { self: true });
        tell('present');
      },
      again(1, { lines: 70, listed: 50, missed: 9 }),
      tell('gap', { text: '3 messages of syrah are lost', time: now() }),
      tell('message', { sender: 'merlot-run', payload: 'twice', repeated: true, time: now() }),
      tell('missed', { count: 1 }),
      again(1, { lines: 132, listed: 50, missed: 14 })
      """)
    #expect(try page.shows("3 messages of syrah are lost", in: "#message-list"))
    #expect(try page.shows("(possible duplicate) twice", in: "#message-list"))
    #expect(try page.shows("15 more are not shown", in: "#missed"))
    try page.run("again(2, { lines: 0, listed: 0, missed: 0 })")
    #expect(try page.shows("server has restarted", in: "#message-list"))
    page.end()
  }

  @Test("messages that were fetched after a partition do not count as slow, and a link has one round trip")
  func times() throws {
    let page = try PlayedPage("merlot", "syrah")
    #expect(try page.shows("1.3 ms", in: "#member-list") && page.shows("from", in: "#member-distance"))
    try page.run("change('syrah', 'failed', 'failed')")
    try page.run("change('syrah', 'alive', 'merged')")
    try page.run(
      """
      [...Array(20).keys()].map((at) => 63000 - 1000 * at).concat(2).forEach((delay, _, all, time = now()) =>
        tell('message', { sender: 'syrah-run', topic: '', payload: 'x', time, sentAt: time - delay }))
      """)
    #expect(try page.shows("Messages arrive within 2 ms", in: "#summary"))
    page.end()
  }

  @Test("an event leads to its moment, in which the buttons of a playground are off")
  func past() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot", isDemo: true)
    try page.run("run('merlot running', 'syrah running', 'pinot paused')")
    #expect(try page.shows("syrah", in: "#playground .target"))
    #expect(try blockUntil { try page.text("off()") == "Restart,Resume,Heal" })
    try page.run("press('#member-list .row', 'pinot')")
    #expect(try blockUntil { try page.text("off()") == "Send,Restart,Pause,Heal" })
    try page.run("press('#member-list .row', 'merlot')")
    #expect(try blockUntil { try page.text("off()") == "Kill,Restart,Pause,Resume,Heal" })
    try page.run("change('syrah', 'failed', 'failed')")
    try page.run("press('[role=tab]', 'Events')")
    #expect(try page.shows("failed: not responding", in: "#event-list"))
    try page.run("press('#event-list .row', 'failed')")
    #expect(try page.shows("Showing", in: "#time.back #when"))
    #expect(
      try blockUntil { try page.text("off()") == "Send,Kill,Restart,Pause,Resume,Add,Partition,Heal" })
    #expect(try page.text("document.querySelector('#events').hidden") == "false")
    try page.run("press('#to-now')")
    #expect(try blockUntil { try page.text("off()") == "Restart,Resume,Heal" })
    #expect(try page.text("asked.some((request) => request.do !== 'look')") == "false")
    page.end()
  }

  @Test("Escape and a plain click clear marks")
  func marks() throws {
    let page = try PlayedPage("merlot", "syrah", "pinot", isDemo: true)
    #expect(try page.shows("syrah", in: "#member-list"))
    let mark =
      "document.querySelectorAll('#member-list .row')[1].dispatchEvent(new MouseEvent('click', { ctrlKey: true }))"
    for end in [
      "document.body.dispatchEvent(new KeyboardEvent('keydown', { key: 'Escape', bubbles: true }))",
      "document.querySelector('#member-list .row').click()",
    ] {
      try page.run(mark)
      #expect(try page.shows("Isolate 1 marked", in: "#playground"))
      try page.run(end)
      #expect(try page.shows("Partition", in: "#playground"))
    }
    page.end()
  }

  @Test("tuples are found by any part of their keys, and by folder")
  func tuples() throws {
    let page = try PlayedPage("merlot")
    try page.run("press('[role=tab]', 'Tuples')")
    #expect(try page.shows("0 tuples", in: "#tuple-count"))
    #expect(
      try page.text("document.querySelector('#tuple-list .space').dataset.empty") == "There are no tuples.")
    try page.run("tuples = ['/x', 'colour', 'service/db', 'service/web'].map((key) => ({ key, value: 'v' }))")
    func search(_ text: String) throws {
      try page.run("document.querySelector('#tuple-search').value = '\(text)'")
      try page.run("document.querySelector('#tuple-search').dispatchEvent(new Event('input'))")
    }
    try search("web")
    #expect(
      try page.shows("service/web", in: "#tuple-list") && page.shows("1 of 4 tuples", in: "#tuple-count"))
    try search("")
    #expect(try page.shows("4 tuples", in: "#tuple-count"))
    #expect(try page.text("document.querySelector('#tuple-folders').innerText") == "service/")
    try page.run("press('#tuple-folders button', 'service/')")
    #expect(try page.shows("2 tuples", in: "#tuple-count") && page.shows("all keys", in: "#tuple-folders"))
    // Of many tuples the server tells the first ones: the others are found by their beginnings.
    try page.run("press('#tuple-folders button', 'all keys')")
    try page.run("tuples = Array.from({ length: 2000 }, (_, at) => ({ key: `k${10000 + at}`, value: 'v' }))")
    try search("k11999")
    #expect(
      try page.shows("k11999", in: "#tuple-list") && page.shows("1 of 2,000 tuples", in: "#tuple-count"))
    try search("11999")
    #expect(try page.shows("covers only 1,000 of them. Type a key prefix", in: "#tuple-count"))
    try page.run("tuples = Array.from({ length: 30 }, (_, at) => ({ key: `${10 + at}/a`, value: 'v' }))")
    try search("")
    #expect(try page.shows("and 18 more: type a prefix", in: "#tuple-folders"))
    page.end()
  }

  @Test("no member is below the buttons on the picture")
  func room() throws {
    let page = try PlayedPage("merlot")
    let members = "[{ x: 0, y: 0 }, { x: 900, y: 100 }, { x: 900, y: -100 }]"
    let camera = "Object.assign(new camera.Camera(), { width: 800, height: 400 })"
    try page.run(
      "import('/camera.js').then((camera) => { const view = \(camera); view.follow(\(members), true); window.far = view.right(900); })"
    )
    // The buttons end 40 pixels from the edge, and a member has a radius of up to 15 with its ring.
    #expect(try blockUntil { try page.text("window.far > 700 && window.far <= 800 - 55") == "true" })
    page.end()
  }
}
