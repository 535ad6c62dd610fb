// Clusters in which peers are killed and restarted, with the default configuration.

import ClojureGossip
import DialectTestSupport
import GrapevineCore
import Testing

@Suite("Clojure gossip: restarts")
struct ClojureRestartTests {
  private let cluster = Cluster(seed: 71)
  private let original = local(1)

  /// Starts peers that join through the first one.
  private func start(_ count: Int, _ configuration: ClojureGossipConfiguration = .init()) throws {
    for index in 0..<count {
      try cluster.add(7_000 + index, configuration).engine.join(
        index == 0 ? [] : [local(7_000)], now: cluster.now)
      cluster.run(for: .milliseconds(100))
    }
    cluster.run(for: .seconds(1))
  }

  private func restart(
    _ index: Int, through contact: Int?, _ configuration: ClojureGossipConfiguration = .init()
  ) throws {
    cluster[index].engine = try ClojureGossipEngine(
      configuration: configuration, address: local(7_000 + index), seed: cluster.now.nanoseconds)
    try cluster[index].engine.join(contact.map { [local(7_000 + $0)] } ?? [], now: cluster.now)
  }

  private var views: [[Endpoint]] { cluster.hosts.map { $0.engine.partialView } }

  /// Whether a message of each running peer reaches all others.
  private func isConnected() throws -> Bool {
    let hosts = cluster.hosts.filter(\.isRunning)
    let before = hosts.map(\.texts.count)
    for host in hosts {
      try cluster.broadcast("\(host.endpoint.port) \(cluster.now.nanoseconds)", from: host)
    }
    cluster.run(for: .milliseconds(100))
    return zip(hosts, before).allSatisfy { $0.texts.count == $1 + hosts.count - 1 }
  }

  @Test("a peer that stays while five others are killed and restarted receives all of them")
  func survivor() throws {
    try start(6)
    for index in [1, 2, 3, 4, 0] {
      try restart(index, through: index == 0 ? 1 : 0)
      cluster.run(for: .seconds(1))
    }
    #expect(try isConnected())
  }

  @Test(
    "a seed that is restarted without contacts is found again, after a kill or a goodbye",
    arguments: [false, true])
  func seed(hasLeft: Bool) throws {
    try start(5)
    if hasLeft { cluster[0].engine.leave(now: cluster.now) }
    cluster.run(for: .milliseconds(100))
    try restart(0, through: nil)
    cluster.run(for: .seconds(6))
    #expect(try isConnected())
  }

  @Test("a newcomer reaches all when its contact is killed")
  func contact() throws {
    try start(8)
    cluster[0].isRunning = false
    #expect(try isConnected())
  }

  @Test("a peer that no view contains subscribes again within a minute, also where no view lacks members")
  func isolated() throws {
    var configuration = ClojureGossipConfiguration()
    configuration.copies = 1
    try start(12, configuration)
    for host in cluster.hosts.dropLast() { cluster.inject("remove", from: local(7_011), to: host) }
    #expect(!views.joined().contains(local(7_011)))
    var subscriptions = 0
    cluster.onSend = { if $0.source == local(7_011), $0.text.hasPrefix("initial") { subscriptions += 1 } }
    cluster.run(for: .seconds(60))
    #expect(try isConnected())
    #expect(subscriptions <= 1)
  }

  @Test("a peer that hears from no holder subscribes again every 20 s")
  func unanswered() throws {
    try start(3)
    (cluster[0].isRunning, cluster[1].isRunning) = (false, false)
    var subscriptions = 0
    cluster.onSend = { if $0.text == "initial--g" { subscriptions += 1 } }
    cluster.run(for: .seconds(66))
    #expect(subscriptions == 3)
  }

  @Test("every peer enters the view of an original that subscribes, and again after its restart")
  func originalView() throws {
    try start(4)
    for contact in [0, 2] {
      cluster.strays = []
      cluster.inject("initial", from: original, to: cluster[contact])
      cluster.run(for: .milliseconds(100))
      let entries = cluster.take(for: original).filter { $0.hasPrefix("replace") }
      #expect(
        Set(entries).isSuperset(of: (0..<4).filter { $0 != contact }.map { "replace--127.0.0.1:700\($0)" }))
      cluster.run(for: .seconds(10))
    }
  }

  @Test("an original is never given another original, with which it would pass messages around for ever")
  func noStorm() throws {
    try start(3)
    for port in 1...5 { cluster.inject("initial", from: local(port), to: cluster[port % 3]) }
    cluster.run(for: .seconds(30))
    cluster[0].engine.leave(now: cluster.now)
    cluster.run(for: .seconds(30))
    let named = cluster.strays.map(\.text).filter { $0.contains(":") }
    #expect(!named.isEmpty && named.allSatisfy { $0.hasPrefix("replace--127.0.0.1:700") })
    #expect(views.dropFirst().map(\.count) == [6, 6])
  }

  @Test("an original that has unsubscribed is not taken back for the messages that it still forwards")
  func unsubscribed() throws {
    try start(1)
    for text in ["initial", "remove", "gossip--late"] { cluster.inject(text, from: original, to: cluster[0]) }
    #expect(cluster[0].engine.partialView.isEmpty)
  }

  @Test("leases remove a killed peer from all views, without a list of the peers of ours")
  func lease() throws {
    var configuration = ClojureGossipConfiguration()
    (configuration.lease, configuration.walkLength) = (.seconds(20), 3)
    try start(6, configuration)
    cluster.run(for: .seconds(60))
    cluster[0].isRunning = false
    cluster.run(for: .seconds(30))
    #expect(!views.joined().contains(local(7_000)))
    #expect(try isConnected())
  }

  @Test("views of 100 peers stay below (c+1) ln n, and connect all")
  func large() throws {
    try start(100)
    cluster.run(for: .seconds(11))
    #expect(views.joined().count < 100 * 50)
    try cluster.broadcast("to all", from: cluster[99])
    cluster.run(for: .milliseconds(100))
    #expect(cluster.hosts.dropLast().map(\.texts) == Array(repeating: ["to all"], count: 99))
  }
}
