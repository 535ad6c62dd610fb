// The page in a browser, with a server that the test plays.

import Foundation
import TestSupport
import Testing

/// A page that is told exactly what a test wants.
///
/// Its stream of events and its requests end in the page itself: `tell(event, data)` is an event of the server, `asked` has
/// the requests to a demo, and the server answers with `tuples` and `processes`. Lists leave long
/// values out.
final class PlayedPage {
  private static let server = """
    window.EventSource = class {
      constructor() { Object.assign(this, { ears: {}, isOpen: true }); window.source = this; }
      addEventListener(name, ear) { this.ears[name] = ear; }
      close() { this.isOpen = false; }
    };
    // As the real server does. A page gives up a stream that is silent for ten seconds.
    let lastAgent = null;
    setInterval(() => lastAgent && source.isOpen && tell("agent", lastAgent), 2000);
    const brief = ({ value, ...tuple }) => (value.length > 1024 ? tuple : { ...tuple, value });
    const answer = (question) => {
      const found = tuples.filter(({ key }) => key.startsWith(question.get("prefix") ?? question.get("key")));
      const lines = question.has("key") ? found.slice(0, 1) : found.slice(0, 1000).map(brief);
      return [...lines, { end: true, count: found.length }].map((line) => JSON.stringify(line)).join("\\n");
    };
    Object.assign(window, {
      asked: [], tuples: [], processes: {}, now: () => Date.now(),
      tell: (event, data = {}) => {
        if (event === "agent") lastAgent = data;
        source.ears[event]({ data: JSON.stringify(data) });
      },
      member: (name, status, more = {}) => tell("member",
        { id: name, member: name + "-run", name, address: "127.0.0.1:7946", status, ...more }),
      change: (name, status, change) => member(name, status, { change, time: Date.now() }),
      begin: (demo, ...names) => {
        tell("reset", { demo, time: Date.now(), at: 9e15, control: "/run/grapevine/7946.sock" });
        tell("agent", { name: names[0], member: names[0] + "-run", localHealth: 0 });
        names.forEach((name, index) => member(name, "alive", { self: index === 0, roundTrip: 11e6 }));
        tell("present");
        tell("links", { time: Date.now(), members: { [names[0]]: names.slice(1).map((name) => [name, 13e5, 1]) } });
      },
      fetch: async (address, { body } = {}) => {
        if (body) asked.push(JSON.parse(body));
        return {
          ok: true, text: async () => answer(new URL(address, location).searchParams),
          json: async () => ({ done: true, isCut: false, processes }),
        };
      },
      press: (selector, text = "") => [...document.querySelectorAll(selector)]
        .find((element) => element.innerText.includes(text)).click(),
      run: (...states) => {
        processes = Object.fromEntries(states.map((state) => state.split(" ")));
        tell("processes", { isCut: false, processes });
      },
      off: () => [...document.querySelectorAll("#playground button:disabled")].map((button) => button.innerText).join(),
    });
    """

  private let web: WebAgent
  private let page: Chromium

  /// Opens the page of a cluster whose first member is the watched one.
  init(_ names: String..., isDemo: Bool = false) throws {
    web = try WebAgent()
    page = try Chromium(web.visitor.url, before: Self.server)
    #expect(try blockUntil { try page.text("Boolean(document.querySelector('.figure'))") == "true" })
    let list = names.map { "'\($0)'" }.joined(separator: ",")
    try run("begin(\(isDemo), \(list))")
  }

  func run(_ script: String) throws { _ = try page.text(script) }
  func text(_ script: String) throws -> String { try page.text(script) }
  func resize(width: Int, height: Int) throws { try page.resize(width: width, height: height) }

  /// Waits until a part of the page shows a text.
  func shows(_ text: String, in selector: String) throws -> Bool { try page.shows(text, in: selector) }

  func end() {
    page.close()
    web.end()
  }
}
