// The help texts of metrics.
//
// A metric that is a stored property, such as a field of `Counters`, is explained by that property's comment,
// which `make reference` copies to MetricHelp+Generated.swift. All other metrics are explained here.

/// Explains metrics, by their names without `grapevine_` and `_total`.
package enum MetricHelp {
  /// The text for a metric that this version does not know.
  package static let unknown: String =
    "Reported by an agent of another version. See Docs/metrics.md of that version."

  /// Returns the help text of a metric.
  package static func text(of name: String) -> String { texts[name] ?? unknown }

  private static let texts: [String: String] = {
    var texts: [String: String] = [:]
    for metric in state + waiting + agent { texts[metric.name] = metric.help.filter { $0 != "`" } }
    for line in generated.split(separator: "\n") {
      let name: Substring = line.prefix { $0 != " " }
      texts[String(name)] = String(line.dropFirst(name.count + 1))
    }
    return texts
  }()

  /// The gauges of a member's state.
  package static let state: [(name: String, help: String)] = [
    ("up", "1 if this member has joined or bootstrapped a cluster, otherwise 0."),
    (
      "ready",
      "1 if this member has joined a cluster and received its tuples, otherwise 0. An agent also reports 0 while it shuts down or its clock is wrong."
    ),
    ("members", "Known members, including this one, by `status`: alive, suspect, failed or left."),
    (
      "local_health",
      "Lifeguard health score, from 0 (good) to 8. It rises when this member's probes fail or it is wrongly suspected, which indicates overload or packet loss."
    ),
    ("neighbours", "Members to which this member currently has a direct link."),
    ("tuples", "Key-value pairs in this member's copy of the map."),
    (
      "slow_members",
      "Members that are slow consumers: publishers are waiting for them, or have stopped waiting."
    ),
    (
      "cut_off",
      "1 if this member is isolated: it has no neighbour, although not all other members left gracefully. Otherwise 0."
    ),
    (
      "paused_roles",
      "Roles that this member has paused because it cannot reach a majority of their hosts, or their fixed quorum."
    ),
    ("kept_bytes", "Size of the messages retained so that offline members can catch up."),
    (
      "kept_seconds",
      "Time span that the retained messages cover. A member that is offline for longer may lose messages."
    ),
    ("unapplied_keys", "Keys for which the most recent `--on tuple:` command failed. Agents only."),
    ("seals", "1 if this member encrypts the traffic that it sends, otherwise 0."),
    ("accepts_plain", "1 if this member accepts unencrypted traffic from hosts without a key, otherwise 0."),
    (
      "open_to_network",
      "1 if this member has no key and other machines can reach it, as with `--insecure`. Otherwise 0."
    ),
    (
      "fill_percent",
      "How full each `table` is that cannot evict entries, such as members or tuples. New entries are refused at 100."
    ),
  ]

  /// The gauges of work that was accepted and is not finished.
  package static let waiting: [(name: String, help: String)] = [
    (
      "waiting_messages_for_neighbours",
      "Broadcast messages not yet sent to every neighbour. If this stays high, a neighbour or its link is too slow."
    ),
    ("waiting_messages_to_confirm", "Direct messages, requests and replies that are not yet acknowledged."),
    ("waiting_large_messages", "Large messages that are currently being transferred. Agents only."),
    ("waiting_messages_for_others", "Ordered messages currently waiting for earlier messages. Agents only."),
    (
      "waiting_neighbours_at_rate_limit",
      "Links on which data is waiting because of a rate limit. Agents only, and omitted while it is 0."
    ),
    (
      "waiting_tuples_for_disk",
      "Tuple changes not yet written to the store. If this stays high, the disk is too slow or failing."
    ),
  ]

  /// The counters of the agent's program, and the histogram of the web program.
  package static let agent: [(name: String, help: String)] = [
    ("messages_sent", "Messages published through this agent, excluding internal broadcasts such as tuples."),
    (
      "lines_dropped",
      "Lines of the agent's output and log that could not be written. A rise means that the disk is full or failing."
    ),
    (
      "round_trip_seconds",
      "Round-trip latency to neighbours, sampled whenever a neighbour's value changes. Only at `/metrics`."
    ),
  ]
}
