// A node's counters by name, and as metrics under the names that agents use.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// A node's state and counters at one moment. The names are those of agents, so their alerts and dashboard apply.
  public struct Metrics: Sendable {
    /// One number.
    public struct Sample: Sendable {
      /// Its name, such as `grapevine_deliveries_total`.
      public let name: String
      /// Its labels, such as `status` of `grapevine_members`.
      public let labels: [(name: String, value: String)]
      /// Whether it only grows. The others are gauges.
      public let isCounter: Bool
      /// Its value.
      public let value: UInt64
    }

    fileprivate var writer = OpenMetrics()

    /// All numbers.
    public var samples: [Sample] {
      writer.families.flatMap { family in family.samples.map { Sample(family, $0.suffix, $0.value) } }
    }

    /// The text for `application/openmetrics-text; version=1.0.0; charset=utf-8`.
    public var openMetrics: String { writer.text(.openMetrics) }

    /// The text for `text/plain; version=0.0.4; charset=utf-8`, the format of Prometheus.
    public var prometheus: String { writer.text(.prometheus) }
  }

  /// The tables that refuse when they are full.
  package var fills: [TableFill] {
    var fills: [TableFill] = []
    client.driver.forEachFill { fills.append($0) }
    return fills
  }

  /// The node's state and counters, for a monitoring system.
  public var metrics: Metrics {
    let (driver, counts) = (client.driver, client.driver.node.memberCounts)
    let members: [MemberStatus: Int] = [
      .alive: counts.alive + (lonelyMember == nil ? 0 : 1), .suspect: counts.suspect, .failed: counts.failed,
      .left: counts.left,
    ]
    let numbers = [
      "localHealth": driver.node.localHealth, "neighbours": driver.node.neighbourCount,
      "tuples": driver.node.tupleCount, "slowMembers": slowMembers.count,
      "seals": sealing.seals ? 1 : 0, "acceptsPlain": sealing.acceptsPlain ? 1 : 0,
      "openToNetwork": isOpenToNetwork ? 1 : 0,
      "cutOff": isCutOff ? 1 : 0, "pausedRoles": pausedRoles.count, "keptBytes": kept.bytes,
      "keptSeconds": kept.seconds,
    ]
    var metrics = Metrics()
    metrics.writer.addState(
      isUp: lifecycle == .connected, isReady: isReady, members: { UInt64(clamping: members[$0] ?? 0) },
      number: { numbers[$0].map(UInt64.init(clamping:)) })
    let (backlog, statistics) = (backlog, statistics)
    let waiting = [
      ("messagesForNeighbours", backlog.forNeighbours), ("messagesToConfirm", backlog.unconfirmed),
      ("tuplesForDisk", Int(clamping: statistics.tupleStore?.pending ?? 0)),
    ]
    for (name, count) in waiting { metrics.writer.addGauge(["waiting", name], UInt64(clamping: count)) }
    metrics.writer.addFills(fills.map { ($0.table, UInt64(clamping: $0.percent)) })
    statistics.add(to: &metrics.writer)
    for (path, value, isCounter) in client.directInbox.router?.metrics ?? [] {
      if isCounter { metrics.writer.addCounter(path, value) } else { metrics.writer.addGauge(path, value) }
    }
    return metrics
  }
}

extension GossipNode.Metrics.Sample {
  /// Reads a sample of a family, whose suffix is empty, `_total`, or one label as in `{status="alive"}`.
  fileprivate init(_ family: OpenMetrics.Family, _ suffix: String, _ value: String) {
    let label = suffix.split { "{=\"}".contains($0) }.map(String.init)
    isCounter = family.type == "counter"
    name = "grapevine_" + family.name + (isCounter ? suffix : "")
    labels = label.count == 2 ? [(label[0], label[1])] : []
    self.value = UInt64(value) ?? 0
  }
}

extension GossipNode.Statistics: CustomStringConvertible {
  /// All counters, under the names that `grapevine info` shows, such as `deliveries` and `transport.bytesSent`.
  public var values: [(name: String, value: UInt64)] {
    let groups: [(String, Any?)] = [
      ("", core), ("", self), ("transport.", transport), ("sealing.", transport.layer),
      ("streams.", transport.streams), ("tupleStore.", tupleStore),
    ]
    return groups.flatMap { prefix, group in group.map { Self.numbers(in: $0, prefix) } ?? [] }
  }

  /// The counter of a name in ``values``; nil when there is none.
  public subscript(name: String) -> UInt64? { values.first { $0.name == name }?.value }

  /// The counters in the text format of OpenMetrics. `GossipNode.metrics` also has the node's state.
  public var openMetrics: String {
    var writer = OpenMetrics()
    add(to: &writer)
    return writer.text()
  }

  /// The counters that are not 0, such as `broadcasts=2 deliveries=5`.
  public var description: String {
    values.filter { $0.value != 0 }.map { "\($0.name)=\($0.value)" }.joined(separator: " ")
  }

  fileprivate func add(to writer: inout OpenMetrics) {
    for (name, value) in values { writer.addCounter(name.split(separator: ".").map(String.init), value) }
  }

  /// Every stored number of a structure, under its own name.
  private static func numbers(in group: Any, _ prefix: String) -> [(name: String, value: UInt64)] {
    Mirror(reflecting: group).children.compactMap { label, value in
      let number = value as? UInt64 ?? (value as? Int).map(UInt64.init(clamping:))
      return number.map { (prefix + (label ?? ""), $0) }
    }
  }
}
