// The options of `grapevine web`, a program of its own. `grapevine` has them in manual pages and completions.

extension Option {
  /// The option of the agent and of `grapevine web` that turns off everything but metrics and probes.
  package static let metricsOnly = Option(
    name: "--metrics-only", value: .flag,
    help:
      "Serve only /metrics, /health and /ready at --http, and no web page. Other machines may then reach "
      + "--http without --http-token")
}

extension CommandLineTable {
  /// The minimum length of the page's secret. Chosen here: 16 characters of six bits cannot be guessed by
  /// brute force.
  package static let shortestToken = 16

  package static let web = CommandLineTable(
    name: "web",
    summary:
      "Serves a read-only web page of the local agent's cluster, and metrics for monitoring.",
    options: [
      Option(
        name: "--http", placeholder: "HOST:PORT", value: .text(default: "127.0.0.1:7980"),
        help:
          "The address to listen on. A port alone means 127.0.0.1, and port 0 picks a free port. An "
          + "address that other machines can reach requires --http-token or --metrics-only"),
      Option(
        name: "--http-token", placeholder: "FILE", value: .text(default: ""),
        help:
          "Require the secret in this file, of at least \(shortestToken) characters, in every request. "
          + "The file must be readable only by its owner",
        defaultText: "a generated token for the page, and none for metrics"),
      .metricsOnly, .agent,
      Option(name: "--exit-at-end", value: .flag, help: "Exit when standard input ends"),
      Option(
        name: "--playground", value: .flag,
        help:
          "Show the playground's controls, and write their requests to standard output for 'grapevine demo'"),
      Option(
        name: "--json", value: .flag, help: "Print the page's address, or the error, as a JSON object"),
    ],
    notes: """
      Open the URL that this command prints. Its token is new at each start, and keeps other users of this
      machine out. With --http-token, open http://HOST:PORT/?token=SECRET, and let Prometheus scrape
      /metrics with the header "Authorization: Bearer SECRET". /health and /ready respond with status 200
      or 503. See Docs/monitoring.md.
      """,
    exitCodes: [
      (ExitCode.success, "SIGINT or SIGTERM was received, or standard input ended"),
      (ExitCode.failure, "the address cannot be bound, or the token file is unusable"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine web
      grapevine web --agent 7946 --http 0.0.0.0:7980 --http-token /etc/grapevine/web-token
      """)
}
