// The groups in which the help and the manual page list the agent's options.

import GrapevineConsole

extension AgentCommand {
  /// The first group has the options that most people need. The manual's reference has the same groups.
  static let groups: [OptionGroup] = [
    OptionGroup(
      "Common options",
      [
        "--bind", "--join", "--name", "--cluster", "--tag", "--data", "--keys", "--redis", "--http",
        "--topic", "--config", "--json",
      ]),
    OptionGroup(
      "Joining and membership",
      [
        "--join-timeout", "--wait-for-contacts", "--serve-alone-after", "--other-cluster", "--probe-interval",
        "--forget-after", "--coordinates", "--offer",
      ]),
    OptionGroup(
      "Network",
      [
        "--advertise", "--transport", "--region", "--rate-limit", "--link-rate-limit", "--datagram-size",
        "--compress", "--loss",
      ]),
    OptionGroup(
      "Security",
      ["--insecure", "--identity", "--plaintext", "--http-token", "--metrics-only", "--admit-group"]),
    OptionGroup(
      "Messages and memory",
      [
        "--level", "--order", "--history", "--message-limit", "--keep", "--no-saved-log",
        "--leave-slow-after",
        "--memory",
      ]),
    OptionGroup(
      "Tuples",
      [
        "--tuple-limit", "--tuple-bytes", "--value-limit", "--clock-skew", "--tuple-horizon",
        "--tuple-handover",
      ]),
    OptionGroup("Redis", ["--redis-password", "--redis-min-members", "--redis-cut-off-after"]),
    OptionGroup(
      "Handlers", ["--on", "--on-missed", "--on-limit", "--on-timeout", "--answer", "--answer-limit"]),
    OptionGroup(
      "Overlay", ["--overlay", "--view", "--copies", "--lease", "--indirection", "--broadcast", "--fanout"]),
    OptionGroup("Dialects", ["--dialect", "--length-prefix", "--message-max-size", "--heartbeat"]),
    OptionGroup(
      "Control and output",
      ["--control", "--check", "--log-level", "--exit-at-end", "--no-member-events", "--no-deliveries"]),
  ]
}
