// `grapevine agent`: its options, and the thread that waits for signals.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineSecurity
import GrapevineTransport
import Synchronization

/// Runs one member of a cluster.
package enum AgentCommand {
  package static let table = CommandLineTable(
    name: "agent",
    summary: """
      Runs one member of a cluster. It broadcasts each line of standard input, and prints the messages of other members.
      """,
    options: [
      Option(
        name: "--bind", placeholder: "HOST:PORT", value: .text(default: "0.0.0.0:0"),
        help:
          "The UDP address to bind to, or a network interface such as eth0:7946, whose address it follows; port 0 picks a free one. Or unix:DIRECTORY[/NUMBER]: Unix sockets in a directory, "
          + "for agents of one machine that share it; without a number, the lowest that is free"),
      Option(
        name: "--join", placeholder: "ADDR", value: .list,
        help:
          "A member to join through, HOST:PORT, a multiaddress, or unix:DIRECTORY/NUMBER; srv:NAME, whose SRV records name "
          + "members; or \"lan\", which finds members with the same --cluster on the local network, by multicast; may be "
          + "given several times",
        defaultText: "none: found a cluster, or with --data return to it"),
      Option(
        name: "--join-timeout", placeholder: "TIME", value: .time(0.1...3_600, default: 15, isEndless: true),
        help:
          "Time after which joining fails when no contact answers, or forever; until then names are looked up again",
        defaultText: "15 s; with --dialect and --exit-at-end 5 s"
      ),
      Option(
        name: "--wait-for-contacts", value: .flag,
        help:
          "A new cluster is ready only once every contact of --join is a member. Then all machines can have the same options, and "
          + "none begins an empty cluster while the others are silent"),
      Option(
        name: "--serve-alone-after", placeholder: "TIME", value: .time(15...3_600, default: 15),
        help:
          "When contacts have not answered for so long, the agent begins without them, warns, and keeps asking. It never does when a "
          + "contact has refused its keys, or with --data that lacks the cluster's tuples",
        defaultText: "never: joining fails after --join-timeout"),
      Option(
        name: "--dialect", placeholder: "SYSTEM",
        value: .choice(["grapevine"] + AgentDialect.all.map(\.name), default: "grapevine"),
        help:
          "The protocol to use: \((["grapevine"] + AgentDialect.all.map(\.name)).joined(separator: ", ")); with any other than "
          + "grapevine, --bind must be one address, and only --advertise, --join, --join-timeout, --exit-at-end, --json and "
          + "the options of that system are accepted"
      ),
    ] + DialectTuning.options.map(\.option) + [
      Option(
        name: "--cluster", placeholder: "NAME", value: .text(default: ""),
        help: "The cluster's name; agents with different cluster names ignore each other", defaultText: "none"
      ),
      Option(
        name: "--other-cluster", placeholder: "NAME", value: .text(default: ""),
        help: "A second name to accept while the cluster's name changes; - stands for a cluster without one",
        defaultText: "none"),
      Option(
        name: "--name", placeholder: "NAME", value: .text(default: ""),
        help:
          "The member's name, at most \(Member.nameLimit) bytes, which no other member may have; it stays the same "
          + "when the address changes. In a file of --config, $HOSTNAME is the machine's",
        defaultText: "none: the address stands for it"),
      Option(
        name: "--tag", placeholder: "KEY=VALUE", value: .list,
        help:
          "A tag that all other members see, at most \(Member.tagLimit) bytes in all; may be given several times",
        defaultText: "none"),
      Option(
        name: "--advertise", placeholder: "HOST:PORT", value: .text(default: ""),
        help:
          "The address at which others reach the agent, where it is not the bound one; port 0 is the bound port",
        defaultText: "the bound one, or what contacts see"),
      Option(
        name: "--data", placeholder: "DIR", value: .text(default: ""),
        help:
          "A directory that keeps the members, the tuples, queued commands, the kept messages and which of them were delivered, "
          + "for the next start",
        defaultText: "none: nothing is remembered"),
      Option(
        name: "--no-saved-log", value: .flag,
        help:
          "Do not write the kept messages to --data when stopping; the file has their payloads, unencrypted"),
      Option(
        name: "--keep", placeholder: "BYTES", value: .integer(0...1 << 40, default: 0),
        help:
          "The messages to keep for members that are away, such as 256MiB. The last 4 MiB are always kept; the others are released after five minutes, "
          + "and yield to all other uses of --memory",
        defaultText: "up to half of --memory, 256 MiB at most; 64 MiB without a limit"),
      Option(
        name: "--control", placeholder: "PATH", value: .text(default: ""),
        help: "The socket at which to answer `grapevine members`, `tuples`, `send` and `ask`, or none",
        defaultText: "PORT.sock in a directory of the user's; with --bind unix:DIRECTORY, NUMBER.ctl in that"),
      .admitGroup,
      Option(
        name: "--http", placeholder: "[HOST:PORT]", value: .text(default: ""),
        help:
          "Show the cluster on a web page there, or alone at \(WebCommand.address), and metrics for monitoring at /metrics, "
          + "/health and /ready. The page is read-only",
        defaultText: "none", alone: WebCommand.address),
      Option(
        name: "--http-token", placeholder: "FILE", value: .text(default: ""),
        help:
          "A file, readable only by its owner, with a secret that requests for the page must include; required when other "
          + "machines can reach the page",
        defaultText: "none"),
      Option(
        name: "--answer", placeholder: "COMMAND", value: .text(default: ""),
        help:
          "Answer questions of other members with what this shell command prints; it gets the question on standard input. "
          + "Output beyond --answer-limit is truncated, with a warning on standard error; more than 1 MiB gives no answer",
        defaultText: "answer nothing"),
      Option(
        name: "--probe-interval", placeholder: "TIME", value: .time(0.1...60, default: 1),
        help: "Time between probes, each of one member; a longer time detects failures later"),
      Option(
        name: "--coordinates", placeholder: "MODE", value: .choice(["on", "fast", "off"], default: "on"),
        help:
          "Whether to estimate round trips for 'grapevine rtt'. In a large cluster, fast settles sooner and sends more"
      ),
      Option(
        name: "--forget-after", placeholder: "TIME", value: .time(1...31_536_000, default: 259_200),
        help:
          "Time for which members that have failed or left are listed and looked for; 'grapevine forget' is faster"
      ),
      Option(
        name: "--identity", placeholder: "FILE", value: .text(default: ""),
        help:
          "The file of this member's identity, of 'grapevine keygen --identity': sign this member's announcements, and accept "
          + "another member's only with its signature. Either all agents of a cluster have an identity, or none",
        defaultText: "none: nothing is signed"),
      Option(
        name: "--keys", placeholder: "FILE", value: .text(default: ""),
        help:
          "The file of the cluster's keys, of 'grapevine keygen': seal what is sent, and accept what others sealed. "
          + "'grapevine keys' changes them while the agent runs, and the file with them",
        defaultText: "none: nothing is sealed"),
      Option(
        name: "--plaintext", placeholder: "STEP",
        value: .choice(PlaintextPolicy.allCases.map(\.name), default: PlaintextPolicy.sealedOnly.name),
        help:
          "What is sent and accepted with --keys: require-plain, send-plain (accepts both), send-sealed (accepts both) or "
          + "require-sealed. A running cluster moves from plain to sealed step by step, each on all members before the next"
      ),
    ] + RedisOptions.options + tupleOptions + handlerOptions + [
      Option(
        name: "--topic", placeholder: "NAME", value: .list,
        help:
          "Subscribe to this topic, which `grapevine send --topic` and programs send to; may be given several times. The lines of "
          + "standard input have no topic",
        defaultText: "only messages without a topic"),
      Option(
        name: "--history", placeholder: "WHAT",
        value: .choice(["deliver", "skip", "handle"], default: "deliver"),
        help:
          "What to do with messages that were sent before this member first joined, the last 4 MiB at most: "
          + "deliver, skip, or handle, which also runs the commands of --on for messages from before this run joined. With "
          + "--redis, those that have an order are skipped"
      ),
      Option(
        name: "--level", placeholder: "LEVEL",
        value: .choice(["reliable", "best-effort"], default: "reliable"),
        help: "The delivery guarantee for the lines: reliable or best-effort"),
      Option(
        name: "--overlay", placeholder: "KIND",
        value: .choice(["hyparview", "scamp", "full"], default: "hyparview"),
        help:
          "How the agent chooses its neighbours: hyparview, scamp or full; all agents of a cluster choose the same"
      ),
      Option(
        name: "--region", placeholder: "NAME", value: .text(default: ""),
        help:
          "Where the agent is: a message then crosses once to each region of the cluster. Set a region on all agents, "
          + "or auto on all: they then measure who is near. Members see it as the tag region",
        defaultText: "none: neighbours are chosen at random"),
      Option(
        name: "--view", placeholder: "N", value: .integer(1...56, default: Configuration().viewTarget),
        help: "Neighbours, 1 to 56", defaultText: "5; with scamp and full 56"),
      Option(
        name: "--broadcast", placeholder: "WAY",
        value: .choice(["plumtree", "eager", "rumour"], default: "plumtree"),
        help: "How messages travel: plumtree (along a tree), eager (forwarded at once) or rumour (in cycles)"),
      Option(
        name: "--fanout", placeholder: "N", value: .integer(1...56, default: 56),
        help:
          "The most neighbours to which --broadcast eager pushes a message; without --broadcast, it implies eager",
        defaultText: "all neighbours"),
      Option(
        name: "--transport", placeholder: "KIND",
        value: .choice(["udp", "tcp", "auto", "unix"], default: "udp"),
        help:
          "What carries datagrams: udp, tcp, auto: udp, and tcp at the same port to those that udp does not reach; or unix, "
          + "which --bind unix:DIRECTORY means anyway",
        defaultText: "udp, or unix where --bind is"
      ),
      Option(
        name: "--rate-limit", placeholder: "RATE", value: .rate(SendingRules.allowed),
        help:
          "Bytes that the agent may send in a second, IP headers included, such as 500KB/s; the excess is queued, "
          + "and large messages wait longest",
        defaultText: "no limit"),
      Option(
        name: "--link-rate-limit", placeholder: "RATE", value: .rate(SendingRules.allowed),
        help: "The same for the link to each neighbour", defaultText: "no limit"),
      Option(
        name: "--leave-slow-after", placeholder: "TIME",
        value: .time(1...1_000_000, default: 1, isEndless: true),
        help:
          "Stop waiting for a member that is behind the others' messages for so long, or wait forever. It then catches up from --keep, "
          + "and has gaps beyond that. For all members",
        defaultText: "1 s with --redis, else forever"),
      Option(
        name: "--datagram-size", placeholder: "BYTES",
        value: .integer(512...2_048, default: Configuration().datagramLimit),
        help: "The longest UDP payload, 512 to 2048, for paths that drop longer ones; the same at all members"
      ),
      Option(
        name: "--compress", value: .flag,
        help:
          "Compress large messages and tuples for neighbours that have this option too: fewer bytes, more work"
      ),
      Option(
        name: "--loss", placeholder: "P", value: .real(0...0.95, default: 0),
        help: "The share of arriving datagrams to drop, 0 to 0.95, to see repair at work"),
      Option(
        name: "--config", placeholder: "FILE", value: .list,
        help:
          "Read options from this file too, one a line as NAME VALUE, such as: tag role=web. For a single-valued option or "
          + "a tag's key, the command line wins. SIGHUP reloads the file",
        defaultText: "none"),
      Option(
        name: "--check", value: .flag,
        help: "Read the options and the files that they name, print what the agent would do, and exit"),
      Option(
        name: "--log-level", placeholder: "LEVEL",
        value: .choice(LogLevel.allCases.map { "\($0)" }, default: "info"),
        help:
          "The lowest level that is logged: error, warning, info or debug. Where standard error is no terminal, "
          + "each line then begins with the date, the time and the level",
        defaultText: "info, and the text alone where standard error is no terminal"),
      Option(name: "--exit-at-end", value: .flag, help: "Leave when standard input ends; otherwise stay"),
      Option(name: "--json", value: .flag, help: "Print one JSON object a line"),
      Option(
        name: "--no-member-events", value: .flag,
        help: "Print no member events, which are frequent in large clusters"),
      Option(
        name: "--no-deliveries", value: .flag,
        help: "Print no messages, where the output is a log; 'grapevine listen' and --on still get them"),
    ],
    notes: """
      A message is printed as its sender (its name or address on a terminal, elsewhere the first 8 digits of its
      run), its topic in brackets if it has one, and its text.

      Text: deliveries go to standard output, events to standard error; control characters of a message are shown as
      \\xNN. With --json everything goes to standard output, one object a line, whose "event" says what it is:

        listening      the agent has its address
        page           the web page of --http is served at "url"
        redis          Redis clients can connect at "address"
        snapshot       the members that were in the directory of --data
        tuples         the tuples that were there; damagedTuple is one that was left out
        lifecycle      the agent joins, is a member, leaves
        broadcast      a line was read from standard input; rejected: it was too long to send
        delivery       a message to all; direct: one to this member alone
        neighbourUp    a link to a neighbour began; neighbourDown: it ended
        member         "change" is joined, suspected, recovered, failed, left, updated or merged
        nameConflict   another member has this member's name
        gap            messages that this agent missed, with their origin and numbers
        orderGap       a message was delivered without one that belongs before it. If both are the same message, it is a
                       large one whose content did not arrive
        transfer       a large message whose "state" is failed or cancelled
        notice         a problem that an operator should fix, such as a wrong clock; "text" describes it
        joinFailed     no contact answered
        versionMismatch  a datagram of another protocol version was received
        handler        what a command of --on printed ("output"), or how it ended ("seconds", and "fault" if it failed);
                       how many events were dropped ("missed"), or are handled after the next start ("kept")
        reloaded       SIGHUP was received; "changed" names the options whose new values apply
        counters       what was counted: the last line, and after each SIGUSR1

      "at" is in nanoseconds of CLOCK_MONOTONIC, which all processes of a machine share; "time" is the same moment in
      milliseconds since 1970, to compare machines. A payload that is not UTF-8 has
      its bytes in hexadecimal as "bytes" besides. A delivery with a topic has it as "topic"; "sentAt" is when it was
      sent, in milliseconds since 1970. It has "history": true when that was before this member first joined, and
      "repeated": true when a run that was killed may have printed it already.

      A line that is longer than a datagram, up to --message-limit, travels in several, always at the reliable level; its event
      broadcast has its "length" and not its "text".

      The control socket is $XDG_RUNTIME_DIR/grapevine/PORT.sock, or /tmp/grapevine-UID/PORT.sock without that variable,
      where PORT is the bound UDP port, or DIRECTORY/NUMBER.ctl with --bind unix:DIRECTORY; only its user may use it. For
      a service whose unit says RuntimeDirectory=grapevine it is /run/grapevine/PORT.sock.
      Without --control, an agent that cannot create the socket warns and runs without it.

      --on EVENT=COMMAND runs a shell command for each message, message:TOPIC (which it subscribes to, and does not print), tuple:PREFIX
      (a change of a tuple), question, and for each member that joined, failed, left, updated, merged, suspected or
      recovered. It gets the message, the tuple's value, the question or the member in JSON on its standard input. What it
      prints and how it ended goes to the log. While it runs, up to 32 MiB of events are queued, and more after a cut;
      then the oldest are dropped. An event is handled when its command has exited, unless that fails while the agent stops.
      With --data, the others are handled after the next start. Tuples need no queue: the command runs for each key whose tuple
      differs from the input of its last command, with --data also across restarts.

      \(EventVariables.help(EventVariables.ofMessages + EventVariables.ofOthers))

      SIGINT (Ctrl-C) and SIGTERM make the agent hand over what its neighbours lack, leave the cluster and exit; a second one
      ends it at once. So does SIGHUP when its terminal was closed, unless it runs under nohup. Any other SIGHUP reloads
      the files of --keys and --config: tags, topics, handlers, rate limits, --keep and the log level change at once. SIGUSR1 writes the
      counters to the log.

      The agent notifies systemd when it is ready (Type=notify), and sends heartbeats (WatchdogSec=). For a service with
      LoadCredential=, --keys, --identity, --http-token and --redis-password may be $CREDENTIALS_DIRECTORY/NAME in a file of --config.
      """,
    exitCodes: [
      (
        ExitCode.success,
        "left after a signal, at the end of input (--exit-at-end), or when nobody reads the output"
      ),
      (
        ExitCode.failure,
        "the address cannot be bound, no contact answered, another member has the name, or --control, --http, --redis or --keys is unusable; "
          + "with --exit-at-end also when other members may lack a line"
      ),
      (
        ExitCode.usage,
        "the command line or a file of --config cannot be understood, or a file, directory, port or name in it is "
          + "unusable: a restart would fail in the same way"
      ),
      (ExitCode.interrupted, "ended at once by a second signal"),
    ],
    example: """
      grapevine agent --join lan --cluster shop
      grapevine agent --join lan --redis 127.0.0.1:6379
      grapevine agent --join srv:_grapevine._udp.example.org --join-timeout forever
      grapevine agent --bind unix:/run/user/1000/cluster --join unix:/run/user/1000/cluster/1
      grapevine agent --dialect gossip-python --bind 127.0.0.1:7070 --join 127.0.0.1:8080
      grapevine agent --bind 0.0.0.0:7946 --name web-1 --tag role=web --data /var/lib/grapevine
      """,
    firstExample: """
      # Start two agents in two terminals, then type a line into either.
      grapevine agent --name a --bind 127.0.0.1:7946
      grapevine agent --name b --bind 127.0.0.1:0 --join 127.0.0.1:7946
      """,
    groups: groups)

  private static let tupleOptions = [
    Option(
      name: "--memory", placeholder: "BYTES",
      value: .integer(AgentProfile.reserve...1 << 50, default: 1 << 50),
      help:
        "The agent's memory, such as 32MiB or 128Mi. Tuples and large messages that do not fit are refused",
      defaultText: "the limit of its control group, in which kept messages yield to other programs"),
    Option(
      name: "--offer", placeholder: "ROLE", value: .list,
      help: "Own a share of the keys of this role, see 'grapevine owner'; may be given several times",
      defaultText: "none"),
    Option(
      name: "--answer-limit", placeholder: "BYTES", value: .integer(1...1 << 20, default: 1),
      help:
        "The length at which --answer cuts its output; agents before 0.3.0 ignore answers above a datagram",
      defaultText: "one datagram"),
    Option(
      name: "--message-limit", placeholder: "BYTES",
      value: .integer(64 << 10...1 << 30, default: TransferRules().limit),
      help: "The longest message to send or to receive"),
    Option(
      name: "--tuple-limit", placeholder: "N", value: .integer(16...1 << 24, default: TupleRules().capacity),
      help: "The most tuples to hold, including the tombstones of removed ones; further ones are refused"),
    Option(
      name: "--tuple-bytes", placeholder: "BYTES",
      value: .integer(64 << 10...4 << 30, default: TupleRules().bytes),
      help: "The most bytes of keys and values to hold"),
    Option(
      name: "--value-limit", placeholder: "BYTES",
      value: .integer(1...1 << 24 - 1, default: TupleRules().valueLimit),
      help: "The longest value of a tuple; all agents of a cluster choose the same"),
    Option(
      name: "--clock-skew", placeholder: "TIME", value: .time(0...86_400, default: 60),
      help: "Time by which other machines' clocks may be ahead; tuples that are dated later wait"),
    Option(
      name: "--tuple-horizon", placeholder: "TIME", value: .time(1...10_000_000, default: 86_400),
      help: "Time for which tombstones of removed tuples wait for agents that are away"),
    Option(
      name: "--tuple-handover", placeholder: "TIME", value: .time(0.001...3_600, default: 10),
      help: "Timeout for leaving while no other agent has all tuples written here"),
  ]

  private static let handlerOptions = [
    Option(
      name: "--on", placeholder: "EVENT=COMMAND", value: .list,
      help: "Run a shell command for each event; may be given several times. See below", defaultText: "none"),
    Option(
      name: "--on-missed", placeholder: "WHAT", value: .choice(["skip", "run"], default: "skip"),
      help:
        "Whether --on message runs for the messages that an agent with --data has missed during its restart: run, or skip, "
        + "which logs their number"),
    Option(
      name: "--on-limit", placeholder: "N", value: .integer(1...64, default: 1),
      help: "Commands of each --on that run at once; with more than one, events may overtake each other"),
    Option(
      name: "--on-timeout", placeholder: "TIME", value: .time(0.1...86_400, default: 60),
      help: "Time after which a command of --on is killed, with what it has started"),
  ]

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    SystemCalls.giveBackMemory()
    let lines = try SettingsFile.lines(namedIn: list)
    guard let arguments = try table.parse(try SettingsFile.joined(lines, list)) else {
      return Standard.output(table.help)
    }
    if let dialect = AgentDialect.named(arguments.text("--dialect")) {
      Standard.allowClosedOutput()
      return try DialectCommand.main(dialect, arguments)
    }
    guard !arguments.has("--check") else {
      let sandbox: ServiceSandbox? = .ofService(with: arguments.list("--config"))
      return AgentCheck(try read(arguments, lines, within: sandbox?.memory), in: sandbox).run()
    }
    let options = try read(arguments, lines)
    Standard.allowClosedOutput()
    let manager = ServiceManager.ofThisProcess()
    let signals = AgentSignals(pulse: manager.pulse)
    OpenFiles.raiseLimit()
    let loop: EventLoop
    do {
      loop = try EventLoop(name: "console")
    } catch {
      Standard.fault("grapevine agent: \(error)\n")
      return ExitCode.failure
    }
    let agent = Agent(options, manager, on: loop)
    Task(executorPreference: loop) { await agent.run() }
    while true {
      let request = signals.next()
      if request == .leave { break }
      if request == .count { agent.tellCounters() }
      if request == .reload { reload(agent, list) }
      if request == .pulse { agent.showLife() }
    }
    manager.tell(.leaving)
    agent.partNow()
    Task(executorPreference: loop) { await agent.end(ExitCode.success) }
    // Leaving needs at most two timeouts, after running commands and rate-limited messages. Beyond that, only
    // an unread output can block it.
    let handover = agent.isLimited.withLock { $0 } ? Agent.longestHandover : .zero
    let tuples = options.node.core.tuples?.handoverTimeout ?? .zero
    let limit = options.node.core.leaveTimeout * 2 + .seconds(2) + handover + tuples + Handlers.stopLimit
    let isInterrupted =
      Signals.waitForSecond(limit: limit) != nil || waitForHandover(of: agent, options.node.core.leaveLimit)
    agent.removeSockets()
    _exit(isInterrupted ? ExitCode.interrupted : ExitCode.success)
  }

  /// Waits while the node still hands over messages, and two seconds more for the last output.
  ///
  /// - Returns: Whether a second signal arrived.
  private static func waitForHandover(of agent: Agent, _ limit: Duration) -> Bool {
    let end = ContinuousClock.now + limit
    var wasLeaving = agent.isLeaving.withLock { $0 }
    while wasLeaving, .now < end {
      wasLeaving = agent.isLeaving.withLock { $0 }
      if Signals.waitForSecond(limit: .seconds(2)) != nil { return true }
    }
    return false
  }

  /// Returns the options from a command line and the lines of its files.
  private static func read(
    _ arguments: Arguments, _ lines: [SettingsFile.Line], within group: AgentMemory? = nil
  ) throws(UsageError) -> AgentOptions {
    do throws(UsageError) {
      return try AgentOptions(arguments, within: group)
    } catch {
      throw SettingsFile.located(error, in: lines)
    }
  }

  /// Reloads the files that the command line names.
  private static func reload(_ agent: Agent, _ list: [String]) {
    let options: Result<AgentOptions, UsageError>
    do throws(UsageError) {
      let lines = try SettingsFile.lines(namedIn: list)
      guard let arguments = try table.parse(try SettingsFile.joined(lines, list)) else { return }
      options = .success(try read(arguments, lines))
    } catch {
      options = .failure(error)
    }
    Task(executorPreference: agent.loop) { await agent.reload(options) }
  }
}
