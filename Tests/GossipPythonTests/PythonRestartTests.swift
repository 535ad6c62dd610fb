// Originals among peers of ours that are restarted.

import DialectTestSupport
import GossipPython
import GrapevineCore
import Testing

@Suite("gossip_python: restarts")
struct PythonRestartTests {
  private let cluster = Cluster(seed: 61)

  /// Starts peers of ours; the first one is the seed.
  private func start(_ count: Int) throws {
    for index in 0..<count {
      try cluster.add(7_000 + index).engine.join(index == 0 ? [] : [local(7_000)], now: cluster.now)
    }
    cluster.run(for: .seconds(3))
  }

  private func restart(_ index: Int, through contact: Int?) throws {
    cluster[index].engine = try GossipPythonEngine(
      address: local(7_000 + index), seed: cluster.now.nanoseconds)
    cluster[index].isRunning = true
    try cluster[index].engine.join(contact.map { [local(7_000 + $0)] } ?? [], now: cluster.now)
  }

  /// Lets the originals run, and calls `body` with each second.
  private func run(
    _ seconds: Int, _ originals: ScriptedOriginal..., each body: (Int) throws -> Void = { _ in }
  ) throws {
    for second in 0..<seconds {
      try body(second)
      for _ in 0..<4 {
        for original in originals { original.turn() }
        cluster.run(for: .milliseconds(250))
      }
      cluster.strays = []
    }
  }

  private func texts(_ name: String, _ count: Int) -> [String] { (0..<count).map { "\(name) \($0)" } }

  @Test("an original receives every run of twelve peers, and keeps one name for all of them")
  func manyRuns() throws {
    try start(12)
    let original = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    for number in 0..<22 {
      try restart(1 + number % 11, through: 0)
      try run(1, original)
      try cluster.broadcast("run \(number)", from: cluster[1 + number % 11])
      try run(2, original)
    }
    #expect(original.texts == texts("run", 22))
    #expect(original.clock.count == 1)
  }

  @Test("a new original receives the messages of a restarted peer, and none of its earlier runs")
  func freshOriginal() throws {
    try start(2)
    for number in 0..<10 {
      try cluster.broadcast("old \(number)", from: cluster[1])
      cluster.run(for: .seconds(1))
      try restart(1, through: 0)
      cluster.run(for: .seconds(1))
    }
    let original = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    try run(5, original) { try cluster.broadcast("now \($0)", from: cluster[1]) }
    #expect(original.texts == texts("now", 5))
  }

  @Test(
    "no message to or from an original is lost or repeated when its host is killed",
    arguments: [0, 2, 12, 100])
  func takeover(downtime: Int) throws {
    try start(4)
    let original = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    try run(2, original)
    try run(60, original) { second in
      if second == 20 { cluster[0].isRunning = false }
      if second == 20 + downtime { try restart(0, through: 3) }
      try cluster.broadcast("ours \(second)", from: cluster[3])
      original.say("theirs \(second)")
    }
    let repeats = original.repeats
    try run(40, original) { if $0 == 0 { try cluster.broadcast("ours 60", from: cluster[2]) } }
    #expect(original.texts == texts("ours", 61))
    for index in 1...3 {
      #expect(cluster[index].texts.filter { $0.hasPrefix("theirs") }.sorted() == texts("theirs", 60).sorted())
    }
    // The new host has the right count: it acknowledges everything before it is resent.
    #expect(original.repeats == repeats)
  }

  /// Starts three peers of ours and an original of the first, which receives 100 messages.
  private func originalWithHistory() throws -> ScriptedOriginal {
    try start(3)
    let original = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    try run(2, original)
    for text in texts("old", 100) { try cluster.broadcast(text, from: cluster[2]) }
    try run(5, original)
    return original
  }

  @Test("an original gets every message once when its text is the first thing that its restarted host hears")
  func textBeforeStatus() throws {
    let original = try originalWithHistory()
    try run(1, original)
    original.turn()
    cluster.run(for: .milliseconds(100))
    cluster[0].isRunning = false
    try cluster.broadcast("meanwhile", from: cluster[2])
    cluster.run(for: .milliseconds(100))
    try restart(0, through: 1)
    cluster.run(for: .milliseconds(3))
    original.say("theirs")
    try run(20, original) { try cluster.broadcast("new \($0)", from: cluster[2]) }
    #expect(original.texts == texts("old", 100) + ["meanwhile"] + texts("new", 20))
  }

  @Test("a restarted host that nobody replaces does not send its original the history that it fetches")
  func historyOfHost() throws {
    try start(1)
    let original = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    try run(2, original)
    for text in texts("old", 100) { try cluster.broadcast(text, from: cluster[0]) }
    try run(2, original)
    // This peer has the history, and has had no report yet.
    try cluster.add(7_001).engine.join([local(7_000)], now: cluster.now)
    cluster.run(for: .milliseconds(600))
    try restart(0, through: 1)
    cluster.run(for: .milliseconds(3))
    original.say("theirs")
    try run(20, original) { try cluster.broadcast("new \($0)", from: cluster[0]) }
    #expect(original.texts == texts("old", 100) + texts("new", 20))
  }

  @Test("an original misses nothing when its new host is younger than the first Status that it hears")
  func resentStatus() throws {
    let original = try originalWithHistory()
    try restart(1, through: 2)
    try run(5, original)
    cluster[0].isRunning = false
    let resent = PythonDatagram(
      sequence: 0, .status(PythonClock(records: [PythonRecord(sequence: 90, id: Array("~0".utf8))])))
    var isResent = false
    cluster.onSend = { [unowned cluster, earlier = cluster.onSend] datagram in
      earlier(datagram)
      guard !isResent, datagram.source == original.endpoint, datagram.text.hasPrefix("02") else { return }
      isResent = true
      cluster.send(resent.bytes, from: original.endpoint, to: datagram.destination)
    }
    try run(10, original) { try cluster.broadcast("new \($0)", from: cluster[2]) }
    #expect(isResent)
    #expect(original.texts == texts("old", 100) + texts("new", 10))
  }

  @Test(
    "an original that restarts through another peer gets no message from its former host too",
    arguments: 1...4)
  func formerHost(pause: Int) throws {
    try start(1)
    // A busy peer, whose reports are late.
    var slow = GossipPythonConfiguration()
    slow.tickInterval = .seconds(4)
    try cluster.add(7_001, slow).engine.join([local(7_000)], now: cluster.now)
    try run(4, ScriptedOriginal(8_080, joining: cluster[0], on: cluster))
    cluster.run(for: .seconds(pause) - .milliseconds(500))
    let original = try ScriptedOriginal(8_080, joining: cluster[1], on: cluster, uid: "1795272099.001")
    for text in texts("new", 100) {
      original.turn()
      cluster.run(for: .milliseconds(100))
      try cluster.broadcast(text, from: cluster[1])
    }
    try run(5, original)
    #expect(original.texts == texts("new", 100))
  }

  @Test("an original that joins a peer which is still fetching the history gets none of it")
  func historyOfContact() throws {
    _ = try originalWithHistory()
    try restart(1, through: 2)
    cluster.run(for: .milliseconds(10))
    let fresh = try ScriptedOriginal(8_081, joining: cluster[1], on: cluster)
    try run(5, fresh) { try cluster.broadcast("new \($0)", from: cluster[2]) }
    #expect(fresh.texts == texts("new", 5))
    #expect(Set(cluster[1].texts).isSuperset(of: texts("old", 100)))
  }

  @Test("five originals get each message once while one of five peers restarts every 20 s", arguments: 0..<2)
  func steadyRestarts(seed: UInt64) throws {
    var generator = Generator(seed: seed)
    try start(5)
    let originals = try (0..<5).map { try ScriptedOriginal(8_080 + $0, joining: cluster[$0], on: cluster) }
    var sent: [String] = []
    for step in 1...2_300 {
      if step % 200 == 0 {
        let index = generator.below(5)
        try restart(index, through: (index + 1 + generator.below(4)) % 5)
      } else if (30..<2_150).contains(step), generator.chance(0.5) {
        sent.append("ours \(step)")
        try cluster.broadcast("ours \(step)", from: cluster[generator.below(5)])
      }
      cluster.run(for: .milliseconds(50))
      if generator.chance(0.3) { originals[generator.below(5)].say("theirs \(step)") }
      for original in originals { original.turn() }
      cluster.run(for: .milliseconds(50))
      cluster.strays = []
    }
    for original in originals {
      let ours = original.texts.filter { $0.hasPrefix("ours") }
      let (repeated, skipped) = (ours.count - Set(ours).count, sent.count - Set(ours).count)
      #expect([repeated, skipped] == [0, 0])
    }
  }

  @Test("an original's messages arrive while all peers are restarted, round after round")
  func rollingRestarts() throws {
    try start(3)
    let original = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    try run(2, original)
    try run(180, original) { second in
      if second % 15 == 14 { try restart(second / 15 % 3, through: (second / 15 + 1) % 3) }
      original.say("theirs \(second)")
    }
    try run(25, original)
    #expect(Set(cluster.hosts.flatMap(\.texts)) == Set(texts("theirs", 180)))
  }

  @Test("the only peer of ours serves its original again after a restart, without knowing its count")
  func onlyHost() throws {
    try start(1)
    let original = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    try run(300, original)
    try restart(0, through: nil)
    try run(60, original) { second in
      original.say("theirs \(second)")
      try cluster.broadcast("ours \(second)", from: cluster[0])
    }
    try run(3, original)
    #expect(original.texts == texts("ours", 60))
    #expect(cluster[0].texts == texts("theirs", 60))
  }

  @Test("originals receive each other's messages, and not their own")
  func betweenOriginals() throws {
    try start(2)
    let first = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    let second = try ScriptedOriginal(8_081, joining: cluster[1], on: cluster)
    try run(2, first, second)
    try run(5, first, second) {
      first.say("first \($0)")
      second.say("second \($0)")
    }
    #expect(first.texts == texts("second", 5))
    #expect(second.texts == texts("first", 5))
    #expect(cluster.hosts.map(\.texts.count) == [10, 10])
  }

  @Test("a burst reaches an original in order and once, although a tenth of all datagrams is lost")
  func loss() throws {
    try start(1)
    let original = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    try run(2, original)
    cluster.loss = 0.1
    for text in texts("burst", 100) { try cluster.broadcast(text, from: cluster[0]) }
    try run(60, original)
    #expect(original.texts == texts("burst", 100))
  }

  @Test("a new name after 9,999 messages does not evict the own record of an original with a full clock")
  func fullClock() throws {
    try start(1)
    let original = try ScriptedOriginal(8_080, joining: cluster[0], on: cluster)
    original.say("long ago")
    for generation in 0...15 {
      let name = Array("~\(generation)".utf8)
      original.enter(PythonRecord(sequence: generation < 15 ? 9_999 : 9_997, id: name), as: name)
    }
    try run(2, original)
    try run(6, original) { try cluster.broadcast("now \($0)", from: cluster[0]) }
    original.say("again")
    try run(1, original)
    #expect(original.texts == texts("now", 6))
    #expect(original.hasEnded == false)
    #expect(cluster[0].texts == ["again"])
  }
}
