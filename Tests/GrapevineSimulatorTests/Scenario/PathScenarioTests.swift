import Foundation
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineSimulator

@Suite(
  "Scenarios of paths: links with a rate, a queue and a delay",
  .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct PathScenarioTests {
  init() { omitBacktraces() }

  static let names =
    ((try? FileManager.default.contentsOfDirectory(atPath: Shipped.folder.path + "/paths")) ?? []).sorted()

  private func report(_ text: String) throws -> ScenarioReport {
    try Shipped.read(Array(text.utf8)).run(seed: 1)
  }

  @Test func `there are some`() { #expect(Self.names.count >= 8) }

  @Test(arguments: names, 1...3 as ClosedRange<UInt64>)
  func `each is as expected`(name: String, seed: UInt64) throws {
    let report = try Shipped.read(try Shipped.bytes("paths/" + name)).run(seed: seed)
    #expect(report.holds, "\(report.verdicts.filter { !$0.holds })")
  }

  @Test(arguments: [1_270_002, 1_270_015] as [UInt64])
  func `a new message does not overtake unsent ones on a link that has joined the tree`(seed: UInt64) throws {
    let report = try Shipped.read(try Shipped.bytes("paths/uplink.txt")).run(seed: seed)
    #expect(report.holds, "\(report.verdicts.filter { !$0.holds })")
  }

  @Test(arguments: [1_270_001, 1_270_005] as [UInt64])
  func `a comparison does not send a long value that is being fetched`(seed: UInt64) throws {
    let report = try Shipped.read(try Shipped.bytes("paths/long-value.txt")).run(seed: seed)
    #expect(report.holds, "\(report.verdicts.filter { !$0.holds })")
  }

  @Test func `a flood with an outage takes 45 s at most in the median`() throws {
    let scenario = try Shipped.read(try Shipped.bytes("paths/outage.txt"))
    let seconds = try (1...9).map { try #require(try scenario.run(seed: $0).load).seconds }
    #expect(seconds.sorted()[4] <= 45, "\(seconds)")
  }

  @Test(arguments: ["access 1 up", "access 1\naccess 1 down"])
  func `a rate limits either direction, and counts headers`(link: String) throws {
    let text = "nodes 2\nlatency fixed 1ms\n\(link) 1Mbit/s\nat 0s join 1\nat 1s join\nat 5s send 1000\n"
    let load = try #require(try report(text).load)
    #expect(
      (0.98...1.01).contains(load.goodput * load.overhead / 125_000) && load.overhead > 1.028, "\(load)")
  }

  @Test(
    arguments: [
      (nodes: 6, burst: 7, limit: 100), (nodes: 3, burst: 5, limit: 60), (nodes: 3, burst: 9, limit: 100),
    ], [1, 2, 7])
  func `short bursts leave a thin uplink once, although it is idle between them`(
    _ load: (nodes: Int, burst: Int, limit: Int), pause: Int
  ) throws {
    // A copy of a message takes 8.3 ms.
    let bursts = (0..<60).map { "at \(10 + $0 * pause)s broadcast \(load.burst) from 1 size 1000\n" }
    let cluster = "nodes \(load.nodes)\nlatency fixed 50us\naccess 1 up 1Mbit/s delay 10ms\n"
    let joins = "at 0s join 1\nat 1s join\n"
    let report = try report(cluster + joins + bursts.joined() + "expect reach 85% within \(load.limit)ms\n")
    #expect(report.holds, "\(report.verdicts)")
  }

  /// The last queue fills so fast that it looks like a longer route.
  @Test(arguments: [(1_000, 12), (1_000, 50), (250, 20)], 1...4 as ClosedRange<UInt64>)
  func `a sender that fills half of its thin uplink recovers from trying one hop`(
    uplink: (kilobits: Int, queue: Int), seed: UInt64
  ) throws {
    // `send` selects the default log, with which this traffic is light. With odd seeds, the others keep talking.
    let text = """
      nodes 5
      latency fixed 50us
      access 1 up \(uplink.kilobits)kbit/s queue \(uplink.queue)kB delay 10ms
      access 4 delay 10ms
      at 0s join 1
      at 1s join
      at 3s send 1
      at 4s broadcast \(seed.isMultiple(of: 2) ? "50 from 5 over 5s" : "330 from 5 over 66s")
      at 10s broadcast \(uplink.kilobits * 18 / 5) from 1 over 60s size 1000
      expect reach 75% within 200ms
      """
    let report = try Shipped.read(Array(text.utf8)).run(seed: seed)
    #expect(report.holds, "\(report.verdicts)")
  }

  @Test(arguments: [
    """
    latency fixed 50us
    access 1 up 10Mbit/s delay 10ms
    access 4 delay 10ms
    at 5s broadcast 1000 from 1 size 1000
    at 25s broadcast 1000 from 1 size 1000
    at 50s broadcast 4000 from 1 over 40s size 100
    expect reach 60% within 25ms
    """,
    """
    latency fixed 5ms
    at 4s broadcast 800 from 5 over 40s size 400
    at 15s latency fixed 150ms
    expect reach 90% within 160ms
    """,
  ])
  func `bursts, and a longer route under light traffic, keep no sender on the tree`(events: String) throws {
    let text = "nodes 5\nat 0s join 1\nat 1s join\nat 3s send 1\n" + events
    let report = try Shipped.read(Array(text.utf8)).run(seed: 1)
    #expect(report.holds, "\(report.verdicts)")
  }

  @Test func `other broadcasts do not count as the load`() throws {
    let text =
      "nodes 2\naccess 1 up 1Mbit/s\nat 0s join 1\nat 1s join\nat 3s broadcast 6 from 1\nat 5s send 1 size 1MB\n"
    #expect(try #require(try report(text).load).seconds > 8)
  }

  @Test("a member reports that its receive buffer limits a flood", arguments: [220_000, 4_000_000])
  func bufferNotice(bytes: Int) throws {
    var model = NetworkModel()
    (model.latency, model.receiveBufferBytes) = (.fixed(.milliseconds(40)), bytes)
    let simulation = try Simulation(seed: 1, configuration: Configuration(), model: model)
    var notices: [Notice.Kind] = []
    simulation.noticeObserver = { notices.append($1.kind) }
    for process in 0..<2 { simulation.start(contacts: process == 0 ? [] : [0]) }
    simulation.run(until: simulation.now + 2_000_000_000)
    let message = OutgoingMessage(ArraySlice(repeating: 7, count: 1_000)) { _ in }
    simulation.enqueue(Array(repeating: message, count: 80_000), from: 0)
    simulation.run(until: simulation.now + 15_000_000_000)
    #expect(notices == (bytes < 1_000_000 ? [.receiveBufferLimits] : []))
  }

  @Test func `members behind one link reach each other without it`() throws {
    let text =
      "nodes 2\nlatency fixed 1ms\naccess 2 shared up 1Mbit/s\nat 0s join 1\nat 1s join\nat 5s send 1000\n"
    #expect(try #require(try report(text).load).goodput > 10 * 125_000)
  }

  @Test func `an upload alone fills its link`() throws {
    var link = AccessLink()
    (link.up, link.delay) = (Bandwidth(bytesPerSecond: 1_250_000, queueBytes: 50_000), 20_000_000)
    let (simulation, end) = (try Simulation(seed: 1), Instant(nanoseconds: 20_000_000_000))
    let upload = CompetingUpload(from: Site(link), until: end, in: simulation)
    simulation.run(until: end)
    #expect((0.93...0.966).contains(Double(upload.bytesDelivered) / 25e6))
  }

  @Test func `behind a small MTU messages arrive only with smaller datagrams`() throws {
    let text = "nodes 2\naccess 1 mtu 900\nat 0s join 1\nat 1s join\nat 5s send 10 size 5kB\n"
    #expect(try !report(text).holds)
    #expect(try report(text + "datagram-size 872\n").holds)
  }
}
