// The file in which an agent stores the topics of its listeners.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@testable import GrapevineAgent

@Suite("The stored topics of listeners", .timeLimit(.minutes(5)))
struct KeptTopicsTests {
  private let directory: TemporaryDirectory
  private let loop: EventLoop

  init() throws { (directory, loop) = (try TemporaryDirectory(), try EventLoop(name: "topics")) }

  private func load(grace: Nanoseconds = 600_000_000_000) -> KeptTopics {
    KeptTopics(directory: directory.path, grace: grace, executor: loop) { Issue.record("\($0)") }
  }

  /// The topics that a restarted agent would find.
  private var stored: [String] { load().earlier }

  private func names(_ prefix: String, _ count: Int) -> [String] { (0..<count).map { "\(prefix)/\($0)" } }

  @Test func `all of 10,000 topics are stored, and still after their listeners have ended`() {
    let (kept, topics) = (load(), names("a/long/name/of/a/room", 10_000))
    for topic in topics { kept.count([topic], by: 1) }
    #expect(blockUntil { kept.isSaved } && Set(stored) == Set(topics))
    for topic in topics { kept.count([topic], by: -1) }
    kept.count(["new"], by: 1)
    #expect(blockUntil { kept.isSaved } && stored.first == "new" && Set(stored) == Set(topics + ["new"]))
  }

  @Test func `an unused topic expires although no listener comes or goes`() {
    let kept = load(grace: 200_000_000)
    kept.count(["orders"], by: 1)
    // The second round needs a new timer.
    for topic in ["metrics", "logs"] {
      kept.count(["orders", topic], by: 1)
      #expect(blockUntil { Set(stored) == ["orders", topic] })
      kept.count(["orders", topic], by: -1)
      #expect(blockUntil { stored == ["orders"] })
    }
    withExtendedLifetime(kept) {}
  }

  @Test func `a topic of the last run expires only after the agent has joined, unless its listener is back`()
    throws
  {
    try directory.write(#"{"topics":["back","gone"]}"#, to: "topics")
    let kept = load(grace: 1_000_000)
    kept.count(["back", "brief"], by: 1)
    #expect(blockUntil { stored.contains("brief") })
    kept.count(["brief"], by: -1)
    #expect(blockUntil { Set(stored) == ["back", "gone"] })
    kept.didJoin()
    #expect(blockUntil { stored == ["back"] })
    withExtendedLifetime(kept) {}
  }

  @Test func `a new topic for each request displaces only the longest-unused topics`() {
    let (kept, rooms, replies) = (load(), names("room", 200), names("reply", 3_000))
    kept.count(rooms, by: 1)
    for topic in replies { for step in [1, -1] { kept.count([topic], by: step) } }
    #expect(blockUntil { kept.isSaved } && Set(stored.prefix(200)) == Set(rooms))
    #expect(Set(stored.dropFirst(200)) == Set(replies.suffix(KeptTopics.surplus + 1)))
  }
}
