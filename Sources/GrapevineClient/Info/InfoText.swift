// The state of an agent, as text for people.

import GrapevineControl
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// The text of `grapevine info`.
enum InfoText {
  /// Formats the state of an agent and a table of its neighbours.
  static func state(_ info: JSONValue, _ neighbours: [JSONValue], now: UInt64) -> String {
    var rows: [(name: String, value: String)] = []
    func add(_ name: String, _ value: String?) {
      if let value, !value.isEmpty { rows.append((name, Terminal.printable(value))) }
    }
    add("name", info["name"]?.text)
    add("address", info["address"]?.text)
    if info["bound"] != info["address"] { add("bound to", info["bound"]?.text) }
    add("cluster", info["cluster"]?.text)
    add("other cluster", info["otherCluster"]?.text)
    if let seals = info["seals"]?.truth, let acceptsPlain = info["acceptsPlain"]?.truth {
      add(
        "traffic",
        (seals ? "encrypted" : "unencrypted") + (acceptsPlain ? "; hosts without a key are accepted" : ""))
    }
    if case .object(let tags)? = info["tags"] {
      add("tags", Tags.text(tags.compactMapValues(\.text), separator: " "))
    }
    add("state", state(info, now: now))
    add("problem", info["problem"]?.text)
    add("health", health(info["localHealth"]?.count ?? 0))
    add("members", members(info["counts"]))
    add(
      "isolated",
      info["cutOff"]?.truth == true
        ? "no other member responds: check the network, unless they have all failed" : nil)
    add(
      "slow",
      names(info["slow"]).map { "\($0): publishers are slowed by back pressure; see --leave-slow-after" })
    add(
      "left behind",
      names(info["leftBehind"]).map {
        "\($0): too slow or not responding, and no longer waited for, so messages arrive late there or are lost"
      })
    add("path", path(info))
    add("regions", regions(info))
    add("gateway", info["gateway"]?.text.map { "\($0) forwards messages between this region and others" })
    add("tuples", number(info["tuples"]))
    add("tombstones", removals(info["removals"]))
    add("retained", retention(info))
    add("redis", info["redis"].map { "\($0["address"]?.text ?? ""): \(pairs($0) ?? "")" })
    add("web page", info["page"]?.text)
    add("data", info["data"]?.text)
    add(
      "member", [info["id"]?.text, info["member"]?.text].compactMap { $0 }.joined(separator: ", instance "))
    add(
      "process",
      [number(info["process"]), info["version"]?.text].compactMap { $0 }.joined(separator: ", version "))
    add("waiting", pairs(info["waiting"]) ?? "nothing")
    add("limits", limits(info["limits"]))
    return table(rows) + "\n" + neighbourTable(neighbours)
  }

  private static func state(_ info: JSONValue, now: UInt64) -> String? {
    guard let lifecycle = info["lifecycle"]?.text else { return nil }
    guard lifecycle == "connected", let since = info["since"]?.count else { return lifecycle }
    let time = "connected for \(MemberRecord.age(since: since, at: now))"
    return progress(info).map { "\(time), not ready: \($0)" } ?? time
  }

  private static let treeReasons: [String: String] = [
    "strategy": "--broadcast is not plumtree",
    "unlinkedMembers": "this agent has no link to some members",
    "unlistedNeighbour": "a neighbour is not in the list of members",
    "rateLimit": "a rate limit is set",
    "regions": "a neighbour is in another region",
    "slowUplink": "this agent's uplink is too slow for a copy to every member",
    "load": "the traffic is too heavy for a copy to every member",
  ]

  private static func path(_ info: JSONValue) -> String? {
    guard let reason = info["treeReason"]?.text else {
      return info["path"].map { _ in "one hop: messages go directly to every member" }
    }
    return "tree: members forward messages, because \(treeReasons[reason] ?? reason)"
  }

  private static func retention(_ info: JSONValue) -> String? {
    guard let seconds = info["keptSeconds"]?.count, let bytes = info["keptBytes"]?.count,
      let budget = info["limits"]?["keptBytes"]?.count
    else { return nil }
    let tenths: Int = Int((Double(bytes) * 10 / 1_048_576).rounded())
    return "the last \(seconds) s of messages, \(tenths / 10).\(tenths % 10)MiB of "
      + "\(ByteText.text(Int(clamping: budget))) (--keep)"
  }

  /// Returns how many tuples were received; nil when none are missing.
  static func progress(_ info: JSONValue) -> String? {
    guard let present = info["tupleProgress"]?["present"]?.count,
      let expected = info["tupleProgress"]?["expected"]?.count
    else { return nil }
    guard present < expected else {
      return "it is synchronizing its tuples, or waiting for a seed or a suspected member"
    }
    return "it has \(present) of \(expected) tuples"
  }

  /// Returns how many removals are remembered, and their expiry.
  static func removals(_ value: JSONValue?) -> String? {
    guard let count = value?["count"]?.count, let until = value?["until"]?.count else { return nil }
    return "\(count) retained until \(WallClock.date(until)) at the latest"
  }

  static func health(_ value: UInt64) -> String {
    value == 0
      ? "good (0 of 8)" : "degraded (\(value) of 8): its probes fail, or other members wrongly suspect it"
  }

  static func members(_ counts: JSONValue?) -> String {
    MemberRecord.statuses.compactMap { (status: String) -> String? in
      let count = counts?[status]?.count ?? 0
      return count > 0 || status == "alive" ? "\(count) \(status)" : nil
    }.joined(separator: ", ")
  }

  private static func number(_ value: JSONValue?) -> String? { value?.count.map { "\($0)" } }

  /// Returns the numbers of an object that are not 0, in the order of their names; nil when there is none.
  private static func pairs(_ value: JSONValue?) -> String? {
    guard case .object(let fields)? = value else { return nil }
    let numbers = fields.compactMapValues(\.count).filter { $0.value > 0 }.sorted { $0.key < $1.key }
    return numbers.isEmpty ? nil : numbers.map { "\(words($0.key)) \($0.value)" }.joined(separator: ", ")
  }

  /// The most names in a row. Chosen here.
  private static let namesAtOnce = 5

  /// Returns the regions with their member counts, and the members without a region; nil when no member has
  /// one.
  private static func regions(_ info: JSONValue) -> String? {
    guard case .object(let regions)? = info["regions"] else { return nil }
    let counts = regions.compactMapValues(\.count).sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
    guard case .array(let strays)? = info["withoutRegion"] else { return list(counts) }
    return list(counts) + "; --region is missing on " + list(strays.compactMap(\.text))
  }

  /// Returns the first names of a list; nil without a list.
  static func names(_ value: JSONValue?) -> String? {
    guard case .array(let names)? = value else { return nil }
    return list(names.compactMap(\.text))
  }

  private static func list(_ names: [String]) -> String {
    let rest = names.count - namesAtOnce
    return names.prefix(namesAtOnce).joined(separator: ", ") + (rest > 0 ? " and \(rest) more" : "")
  }

  private static func limits(_ limits: JSONValue?) -> String {
    let counts = ["members", "neighbours", "tuples"].compactMap { name in
      limits?[name]?.count.map { "\($0) \(name)" }
    }
    let sizes = [
      ("messageBytes", "per message"), ("rate", "per second"), ("linkRate", "per second and neighbour"),
    ].compactMap { key, name in limits?[key]?.count.map { "\(ByteText.text(Int(clamping: $0))) \(name)" } }
    return (counts + sizes).joined(separator: ", ")
  }

  /// `tupleBytes` as `tuple bytes`.
  private static func words(_ name: String) -> String {
    name.reduce(into: "") { text, letter in
      text += letter.isUppercase ? " \(letter.lowercased())" : "\(letter)"
    }
  }

  private static func neighbourTable(_ neighbours: [JSONValue]) -> String {
    guard !neighbours.isEmpty else { return "no neighbours\n" }
    let columns = TextColumns(header: ["NEIGHBOUR", "ADDRESS", "ROUND TRIP"], widths: [64, 64, 12])
    return columns.text(
      neighbours.map { neighbour in
        let run = neighbour["neighbour"]?.text ?? "-"
        return [
          Terminal.printable(neighbour["name"]?.text ?? String(run.prefix(8))),
          Terminal.printable(neighbour["address"]?.text ?? "-"),
          neighbour["roundTrip"]?.count.map(roundTrip) ?? "-",
        ]
      })
  }

  /// Formats a round trip in nanoseconds.
  static func roundTrip(_ nanoseconds: UInt64) -> String {
    Fixed.text(Double(nanoseconds) / 1e6, decimals: nanoseconds < 10_000_000 ? 2 : 0) + " ms"
  }

  /// Returns a line for each counter. Nested counters are prefixed with the name of their group.
  static func counters(_ line: JSONValue) -> String {
    let rows = OpenMetrics.numbers(of: line).map {
      (name: $0.path.joined(separator: "."), value: "\($0.value)")
    }
    return table(rows)
  }
}
