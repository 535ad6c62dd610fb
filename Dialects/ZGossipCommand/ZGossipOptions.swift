// `grapevine zgossip`: its options and their help.

import GrapevineConsole
import GrapevineCore
import ZGossip
import ZGossipNode

/// The options of a node, read.
struct ZGossipOptions: Sendable {
  /// A key or path, and its value.
  struct Assignment: Equatable, Sendable {
    var name: String
    var value: String

    /// Reads `NAME=VALUE`; nil without an equals sign or a name.
    init?(_ text: String) {
      guard let sign = text.firstIndex(of: "="), sign > text.startIndex else { return nil }
      name = String(text[..<sign])
      value = String(text[text.index(after: sign)...])
    }
  }

  var binds: [String]
  var connects: [String]
  var config: String?
  var settings: [Assignment]
  var tuples: [Assignment]
  var lifetime: TupleLifetime
  var capacity: Int?
  var valueLimit: Int?
  var isJSON: Bool
  var isQuiet: Bool
  /// Time between reports; nil for none.
  var statusInterval: Duration?
  var exitsAtEnd: Bool
  /// Time for published tuples to go out at the end.
  var linger: Duration
  var curveKeys: String?
  /// The file to write new keys to, which is all that is done then.
  var newKeys: String?
  var curveServer: CurvePublicKey?
  var curveAllowed: [CurvePublicKey]
  /// The cluster of Grapevine to be a bridge to; nil for none.
  var cluster: ClusterOptions?

  init(_ arguments: Arguments) throws(UsageError) {
    binds = arguments.list("--bind")
    connects = arguments.list("--connect")
    config = arguments.has("--config") ? arguments.text("--config") : nil
    settings = try Self.assignments(arguments, "--set", "PATH=VALUE")
    tuples = try Self.assignments(arguments, "--publish", "KEY=VALUE")
    for text in arguments.list("--publish") {
      if let fault = InputLine.fault(ofTuple: Array(text.utf8), inCapitalsOnly: true) {
        throw Self.table.failure("--publish: \(fault), on standard input; there, a tuple may be in quotes")
      }
    }
    lifetime = .permanent
    if arguments.has("--lifetime") {
      let time = Duration.seconds(arguments.seconds("--lifetime"))
      lifetime = arguments.has("--renew") ? .renewed(every: time) : .expires(after: time)
    } else if arguments.has("--renew") {
      throw Self.table.failure("--renew requires --lifetime")
    }
    capacity = arguments.has("--capacity") ? arguments.integer("--capacity") : nil
    valueLimit = arguments.has("--value-limit") ? arguments.integer("--value-limit") : nil
    isJSON = arguments.has("--json")
    isQuiet = arguments.has("--quiet")
    statusInterval = arguments.has("--status") ? .seconds(arguments.seconds("--status")) : nil
    exitsAtEnd = arguments.has("--exit-at-end")
    linger = .seconds(arguments.seconds("--linger"))
    curveKeys = arguments.has("--curve-keys") ? arguments.text("--curve-keys") : nil
    newKeys = arguments.has("--curve-new") ? arguments.text("--curve-new") : nil
    curveServer = try arguments.list("--curve-server").last.map { text throws(UsageError) in
      try Self.key("--curve-server", text)
    }
    curveAllowed = try arguments.list("--curve-allow").map { text throws(UsageError) in
      try Self.key("--curve-allow", text)
    }
    cluster = try ClusterOptions(arguments, Self.table)
  }

  private static func assignments(
    _ arguments: Arguments, _ name: String, _ shape: String
  ) throws(UsageError) -> [Assignment] {
    try arguments.list(name).map { text throws(UsageError) in
      guard let assignment = Assignment(text) else {
        throw table.failure("\(name) is \(quoted(text)); it must be \(shape)")
      }
      return assignment
    }
  }

  private static func key(_ name: String, _ text: String) throws(UsageError) -> CurvePublicKey {
    do {
      return try CurvePublicKey(text)
    } catch {
      throw table.failure("\(name) is \(quoted(text)); it must be a public key: 40 characters of Z85")
    }
  }

  // MARK: The table

  static let table = CommandLineTable(
    name: "zgossip",
    summary: """
      Runs a zgossip node. All connected nodes, including CZMQ's, converge on the same tuples (key-value
      pairs). Lines of standard input publish and query tuples, and every change is printed.
      """,
    options: connectionOptions + ClusterOptions.options + tupleOptions + outputOptions,
    notes: notes,
    exitCodes: [
      (
        ExitCode.success,
        "stopped by a signal, by quit, at the end of input (--exit-at-end), or because the output was "
          + "closed"
      ),
      (ExitCode.failure, "an endpoint, a configuration file or a key is unusable"),
      (ExitCode.usage, "invalid command line"),
      (ExitCode.interrupted, "interrupted by a second signal"),
    ],
    example: """
      grapevine zgossip --bind tcp://127.0.0.1:5670
      grapevine zgossip --connect tcp://127.0.0.1:5670 --publish web-1=http://10.0.0.1:80 --lifetime 10 --renew
      echo 'web-2=http://10.0.0.2:80' | grapevine zgossip --connect tcp://127.0.0.1:5670 --quiet --exit-at-end
      """)

  private static let connectionOptions = [
    Option(
      name: "--bind", placeholder: "ENDPOINT", value: .list,
      help:
        "Listen at tcp://HOST:PORT or ipc://PATH. tcp://*:* picks a free port on all addresses. Repeatable"
    ),
    Option(
      name: "--connect", placeholder: "ENDPOINT", value: .list,
      help: "Connect to a node, and reconnect whenever the connection is lost. Repeatable"),
    Option(
      name: "--config", placeholder: "FILE", value: .text(default: ""),
      help:
        "Read a configuration file in CZMQ's zgossip format. Its endpoints are bound and connected "
        + "before --bind and --connect. A change to its server/timeout applies within about a second",
      defaultText: "none"),
    Option(
      name: "--set", placeholder: "PATH=VALUE", value: .list,
      help: "Set a configuration value, such as server/timeout=3000. Repeatable"),
    Option(
      name: "--curve-keys", placeholder: "FILE", value: .text(default: ""),
      help:
        "This node's CURVE certificate file, or the matching file whose name ends with _secret. "
        + "Encrypts the --bind endpoints, and authenticates --connect together with --curve-server",
      defaultText: "the secret key in GRAPEVINE_CURVE_SECRET, or none"),
    Option(
      name: "--curve-new", placeholder: "FILE", value: .text(default: ""),
      help: "Write a new key pair to a new file, print the public key, and exit",
      defaultText: "none"
    ),
    Option(
      name: "--curve-server", placeholder: "KEY", value: .list,
      help: "The public key of the nodes that --connect reaches, 40 characters",
      defaultText: "the key in GRAPEVINE_CURVE_SERVER, or none"),
    Option(
      name: "--curve-allow", placeholder: "KEY", value: .list,
      help: "With --curve-keys, admit the client with this public key. Repeatable",
      defaultText: "any client that knows the node's public key"),
  ]

  private static let tupleOptions = [
    Option(
      name: "--publish", placeholder: "KEY=VALUE", value: .list,
      help: "Publish this tuple at startup. Repeatable"),
    Option(
      name: "--lifetime", placeholder: "TIME", value: .time(0.001...315_360_000, default: 60),
      help:
        "The TTL of the tuples that this node publishes. They expire on Grapevine nodes only; other "
        + "nodes store them forever",
      defaultText: "no TTL"),
    Option(
      name: "--renew", value: .flag,
      help:
        "Renew the --lifetime of the tuples while this node runs, so that they expire only after it exits"),
    Option(
      name: "--capacity", placeholder: "N", value: .integer(16...1 << 24, default: TupleRules().capacity),
      help:
        "The maximum number of tuples, including tombstones. Overrides server/limit/tuples"),
    Option(
      name: "--value-limit", placeholder: "BYTES",
      value: .integer(1...1 << 24 - 1, default: TupleRules().valueLimit),
      help: "The maximum size of a value. Must be the same on all nodes. Overrides server/limit/value"),
  ]

  private static let outputOptions = [
    Option(name: "--json", value: .flag, help: "Print one JSON object per line"),
    Option(
      name: "--quiet", value: .flag,
      help: "Print only replies and errors, without changes and events"),
    Option(
      name: "--status", placeholder: "TIME", value: .time(0.1...86_400, default: 10),
      help: "Print the number of tuples at this interval", defaultText: "never"),
    Option(
      name: "--exit-at-end", value: .flag, help: "Exit when standard input ends"),
    Option(
      name: "--linger", placeholder: "TIME", value: .time(0...3_600, default: 5),
      help: "How long to wait at exit for published tuples to be sent"),
  ]

  private static let notes = """
    Input, one command per line, in UTF-8:
      KEY=VALUE          Publish a tuple; the key ends at the first equals sign
      publish KEY VALUE  The same; the key ends at the first space, and the value is the rest of the line
      unpublish KEY      Remove a tuple, here and at all nodes of Grapevine; others keep theirs
      get KEY            Print a tuple
      list [PREFIX]      Print all tuples, or those whose keys begin with PREFIX
      status             Print the number of tuples
      port               Print the TCP port of the endpoint bound last
      connect ENDPOINT   Connect, as --connect
      bind ENDPOINT      Listen, as --bind
      configure FILE     Read a file of settings and do what it says, as --config; also load FILE
      set PATH VALUE     Change a setting: server/timeout applies immediately, others only in the file of save
      save FILE          Write the settings to a file
      quit               Exit
    Commands may be in capitals, as zgossip's manual has them. A line whose first word looks like a misspelt command,
    or like one of another store, publishes nothing; in quotes, it is a tuple: "SEND buffer=64". A line that cannot be
    understood or done is answered on standard error, and the node goes on. Keys have 1 to 255 bytes, and neither they
    nor values may contain a NUL byte.

    Output, one event per line: BOUND ENDPOINT for each endpoint bound and then PORT N, the TCP port of the last one (0 where
    there is none, -1 when it could not be bound); DELIVER KEY VALUE, REMOVED KEY and EXPIRED KEY for changes, this
    node's own among them; LOST N when so many changes were not printed because the output was not read in time (list
    has the current tuples). Answers are TUPLE KEY VALUE, NONE KEY where there is no such tuple, END N after a list
    of N tuples, STATUS N, PORT N, BOUND ENDPOINT, CONNECTING ENDPOINT and SAVED FILE. JOINED ADDRESS says where this
    node is in the cluster of --join. Spaces of keys and control characters are shown as \\xNN.

    JSON: {"event": ...}, which is the first word in lower case, with endpoint, port, tuples, count, file or key, value
    and version; an error on standard error is an object here too, with message and, where it has one, the number of
    the line. A key that is not UTF-8 is keyHex, such a value valueBase64.

    SIGINT (Ctrl-C) and SIGTERM start a graceful shutdown: the node sends what other nodes are missing,
    for up to --linger, and exits. A second signal makes it exit immediately.
    """
}
