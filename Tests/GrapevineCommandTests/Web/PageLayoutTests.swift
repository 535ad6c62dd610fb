// The layout of the web page in a real browser, in windows of common sizes.

import TestSupport
import Testing

@Suite(
  "Web page: layout",
  .enabled(if: Chromium.path != nil, "there is no Chromium: apt-get install chromium"),
  .timeLimit(.minutes(5)))
struct PageLayoutTests {
  private static let sizes = [
    (400, 800), (1_100, 600), (1_366, 650), (1_366, 720), (1_366, 768), (1_536, 700), (1_600, 650),
    (2_000, 1_100),
  ]

  /// Lists the parts that are too small or cut off.
  private static let faults = """
    window.faults = () => {
      const find = (selector) => document.querySelector(selector);
      const least = { "#stage": 180, "#member-list": 90, ".panel:not([hidden]) .list": 60 };
      const small = Object.keys(least).filter((selector) => find(selector).offsetHeight < least[selector]);
      const cut = ["#graph", "#members", "#more"].filter((one) => find(one).scrollHeight > find(one).clientHeight + 1);
      const [search, pen] = [find("#member-search"), document.createElement("canvas").getContext("2d")];
      pen.font = getComputedStyle(search).font;
      if (pen.measureText(search.placeholder).width > search.clientWidth - 36) cut.push("hint");
      if (document.documentElement.scrollWidth > innerWidth) cut.push("width");
      return [...small, ...cut].join();
    }
    """

  @Test("a partition, many events and a long tuple leave room for the picture, its buttons and the lists")
  func crowded() throws {
    let page = try PlayedPage("merlot", isDemo: true)
    try page.run(Self.faults)
    try page.run(
      """
      (window.all = [...Array(12).keys()].map((number) => 'member-' + number), begin(true, ...all),
        run(...all.map((name) => name + ' running')),
        all.slice(6).forEach((name) => (change(name, 'suspect', 'suspected'), change(name, 'failed', 'failed'))),
        tuples = [{ key: 'long', value: 'word '.repeat(2000), bytes: 10000 }])
      """)
    #expect(try page.shows("6 members failed", in: "#troubles"))
    try check(page)
    try page.run("press('[role=tab]', 'Tuples')")
    #expect(try page.shows("long", in: "#tuple-list"))
    try page.run("press('#tuple-list .row')")
    #expect(try page.shows("word word", in: "#tuple-text"))
    try check(page)
    page.end()
  }

  private func check(_ page: PlayedPage) throws {
    for (width, height) in Self.sizes {
      try page.resize(width: width, height: height)
      #expect(try blockUntil { try page.text("[innerWidth, innerHeight]") == "\(width),\(height)" })
      #expect(try page.text("faults()") == "", "\(width)x\(height)")
    }
  }
}
