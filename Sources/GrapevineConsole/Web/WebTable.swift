// The options of `grapevine web`, a program of its own. `grapevine` has them in manual pages and completions.

extension CommandLineTable {
  /// The minimum length of the page's secret. Chosen here: 16 characters of six bits cannot be guessed by
  /// brute force.
  package static let shortestToken = 16

  package static let web = CommandLineTable(
    name: "web",
    summary:
      "Serves a web page that shows an agent's cluster, and metrics for monitoring. It is read-only.",
    options: [
      Option(
        name: "--http", placeholder: "HOST:PORT", value: .text(default: "127.0.0.1:7980"),
        help:
          "Where to listen; a port alone is one of 127.0.0.1, and port 0 picks a free one. An address that other machines reach requires "
          + "--http-token"),
      Option(
        name: "--http-token", placeholder: "FILE", value: .text(default: ""),
        help:
          "A file with a secret of at least \(shortestToken) characters, which requests must include, and which only its owner may "
          + "read",
        defaultText: "none"),
      .agent,
      Option(name: "--exit-at-end", value: .flag, help: "Exit when standard input ends"),
      Option(
        name: "--playground", value: .flag,
        help: "Show buttons that control a demo, which reads their requests from standard output"),
      Option(
        name: "--json", value: .flag, help: "Print the page's address, or what is wrong, as a JSON object"),
    ],
    notes: """
      The page opens as http://HOST:PORT/, with a token as http://HOST:PORT/?token=SECRET. Monitoring reads /metrics, with
      the header "Authorization: Bearer SECRET". /health and /ready answer with status 200 or 503. Docs/monitoring.md has more.
      """,
    exitCodes: [
      (ExitCode.success, "SIGINT or SIGTERM was received, or standard input ended"),
      (ExitCode.failure, "the address cannot be bound, or the file of the secret cannot be used"),
      (ExitCode.usage, "the command line cannot be understood"),
    ],
    example: """
      grapevine web
      grapevine web --agent 7946 --http 0.0.0.0:7980 --http-token /etc/grapevine/web-token
      """)
}
