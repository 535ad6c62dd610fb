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
      Runs one member of a cluster. The agent broadcasts each line of standard input, and prints the
      messages that it receives.
      """,
    options: [
      Option(
        name: "--bind", placeholder: "HOST:PORT", value: .text(default: "0.0.0.0:0"),
        help:
          "Listen on this UDP address. Port 0 picks a free port. With a network interface, such as "
          + "eth0:7946, the agent follows changes of its address. unix:DIRECTORY[/NUMBER] uses Unix "
          + "sockets in a directory that agents on one machine share; NUMBER defaults to the lowest free "
          + "one. An address that other machines can reach requires --keys",
        defaultText: "127.0.0.1:0, or 0.0.0.0:0 with --keys or --insecure"),
      Option(
        name: "--join", placeholder: "ADDR", value: .list,
        help:
          "Join the cluster through this seed: HOST:PORT, a multiaddress, unix:DIRECTORY/NUMBER, "
          + "srv:NAME for DNS SRV records, or \"lan\" for multicast discovery of local members with the "
          + "same --cluster. Repeatable. A new cluster becomes ready once all its seeds have joined",
        defaultText: "start a new cluster, or rejoin the one saved in --data"),
      Option(
        name: "--join-timeout", placeholder: "TIME", value: .time(0.1...3_600, default: 15, isEndless: true),
        help:
          "Fail if no seed responds within TIME. 'forever' keeps trying. Host names are resolved again "
          + "while the agent waits",
        defaultText: "15 s, or 5 s with --dialect and --exit-at-end"
      ),
      Option(
        name: "--wait-for-contacts", value: .flag,
        help: "Has no effect: a new cluster always waits for all --join seeds"),
      Option(
        name: "--serve-alone-after", placeholder: "TIME", value: .time(15...3_600, default: 15),
        help:
          "Start serving alone if no seed has responded for TIME. The agent logs a warning and keeps "
          + "trying. Does not apply if a seed rejected the agent's keys, or if --data is missing the "
          + "cluster's tuples",
        defaultText: "never: joining fails after --join-timeout"),
      Option(
        name: "--dialect", placeholder: "SYSTEM",
        value: .choice(["grapevine"] + AgentDialect.all.map(\.name), default: "grapevine"),
        help:
          "The wire protocol: \((["grapevine"] + AgentDialect.all.map(\.name)).joined(separator: ", ")). "
          + "With another system's protocol, --bind must be a specific address, and the only other options "
          + "are --advertise, --join, --join-timeout, --exit-at-end, --json and that system's own"
      ),
    ] + DialectTuning.options.map(\.option) + [
      Option(
        name: "--cluster", placeholder: "NAME", value: .text(default: ""),
        help: "The cluster's name. Agents with different cluster names ignore each other", defaultText: "none"
      ),
      Option(
        name: "--other-cluster", placeholder: "NAME", value: .text(default: ""),
        help: "Also accept this cluster name while you rename the cluster. Use - for an unnamed cluster",
        defaultText: "none"),
      Option(
        name: "--name", placeholder: "NAME", value: .text(default: ""),
        help:
          "The member's unique name, at most \(Member.nameLimit) bytes. It identifies the member even if "
          + "its address changes. The name $HOSTNAME stands for the host name",
        defaultText: "none; the address is used"),
      Option(
        name: "--tag", placeholder: "KEY=VALUE", value: .list,
        help:
          "Set a tag that all members can see. Tags are limited to \(Member.tagLimit) bytes in total. "
          + "Repeatable",
        defaultText: "none"),
      Option(
        name: "--advertise", placeholder: "HOST:PORT", value: .text(default: ""),
        help:
          "Advertise this address to other members, for example behind NAT. Port 0 means the bound port",
        defaultText: "the bound address, or the address that the seeds see"),
      Option(
        name: "--data", placeholder: "DIR", value: .text(default: ""),
        help:
          "Persist state across restarts in DIR: members, tuples, queued commands, retained messages, "
          + "and which messages were delivered",
        defaultText: "nothing is persisted"),
      Option(
        name: "--no-saved-log", value: .flag,
        help:
          "Do not save retained messages to --data at shutdown. That file contains their payloads unencrypted"
      ),
      Option(
        name: "--keep", placeholder: "BYTES", value: .integer(0...1 << 40, default: 0),
        help:
          "Retain this many bytes of messages, such as 256MiB, so that offline members can catch up. The "
          + "latest 4 MiB of messages up to 256 KiB each are always retained. Older messages are released "
          + "after five minutes, or earlier if anything else needs the --memory",
        defaultText: "half of --memory, up to 256 MiB; 64 MiB without a memory limit"),
      Option(
        name: "--control", placeholder: "PATH", value: .text(default: ""),
        help: "The path of the control socket, which commands such as 'grapevine members' connect to. 'none' "
          + "disables it",
        defaultText:
          "PORT.sock in the user's runtime directory, or NUMBER.ctl in the directory of --bind unix:DIRECTORY"
      ),
      .admitGroup,
      Option(
        name: "--http", placeholder: "[HOST:PORT]", value: .text(default: ""),
        help:
          "Serve a read-only web page of the cluster, and the endpoints /metrics, /health and /ready. "
          + "Without a value, listens at \(WebCommand.address). 'grapevine info' prints the page's URL",
        defaultText: "none", alone: WebCommand.address),
      Option(
        name: "--http-token", placeholder: "FILE", value: .text(default: ""),
        help:
          "Require the secret in FILE for web requests. Mandatory if other machines can reach --http, "
          + "unless you set --metrics-only. The file must be readable only by its owner",
        defaultText: "a generated token for the page, and none for metrics"),
      .metricsOnly,
      Option(
        name: "--answer", placeholder: "COMMAND", value: .text(default: ""),
        help:
          "Reply to requests from 'grapevine ask' with the output of this shell command, which reads the "
          + "request from standard input. Output beyond --answer-limit is truncated, and the "
          + "requester is told so. If the command fails, the requester receives the reason. --on-limit and "
          + "--on-timeout apply",
        defaultText: "no replies"),
      Option(
        name: "--probe-interval", placeholder: "TIME", value: .time(0.1...60, default: 1),
        help: "Interval between failure-detection probes, each to one member. A longer interval detects "
          + "failures later"),
      Option(
        name: "--coordinates", placeholder: "MODE", value: .choice(["on", "fast", "off"], default: "on"),
        help:
          "Estimate latency between members for 'grapevine rtt': on, fast or off. In a large cluster, "
          + "fast converges sooner but sends more traffic"
      ),
      Option(
        name: "--forget-after", placeholder: "TIME", value: .time(1...31_536_000, default: 259_200),
        help:
          "How long to list failed and departed members, and to try reconnecting to them. 'grapevine "
          + "forget' removes a member immediately"
      ),
      Option(
        name: "--identity", placeholder: "FILE", value: .text(default: ""),
        help:
          "Sign this member's announcements with the identity in FILE, and require signatures from other "
          + "members. Create it with 'grapevine keygen --identity'. Use it on all agents of a cluster, or "
          + "on none",
        defaultText: "no signatures"),
      Option(
        name: "--keys", placeholder: "FILE", value: .text(default: ""),
        help:
          "Encrypt and authenticate traffic with the keys in FILE. Create it with 'grapevine keygen'. "
          + "'grapevine keys' rotates the keys of a running agent, and updates the file",
        defaultText: "no encryption, and only loopback or Unix sockets"),
      .insecure,
      Option(
        name: "--plaintext", placeholder: "STEP",
        value: .choice(PlaintextPolicy.allCases.map(\.name), default: PlaintextPolicy.sealedOnly.name),
        help:
          "The encryption policy with --keys: require-plain, send-plain (accepts both), send-sealed "
          + "(accepts both) or require-sealed. \"Sealed\" means encrypted. To encrypt a running cluster, "
          + "apply each step on all members before the next"
      ),
    ] + RedisOptions.options + tupleOptions + handlerOptions + [
      Option(
        name: "--topic", placeholder: "NAME", value: .list,
        help:
          "Subscribe to this topic. Repeatable. Publish to it with 'grapevine send --topic' or from a "
          + "program; lines of standard input have no topic",
        defaultText: "only messages without a topic"),
      Option(
        name: "--history", placeholder: "WHAT",
        value: .choice(["deliver", "skip", "handle"], default: "deliver"),
        help:
          "How to treat messages sent before this member first joined (the last 4 MiB at most): deliver, "
          + "skip or handle. handle also runs --on commands for messages sent before this process joined. "
          + "With --redis, ordered history is skipped"
      ),
      Option(
        name: "--level", placeholder: "LEVEL",
        value: .choice(["reliable", "best-effort"], default: "reliable"),
        help: "The delivery guarantee for lines of standard input: reliable or best-effort"),
      Option(
        name: "--order", placeholder: "ORDER", value: .choice(["fifo", "causal", "none"], default: "fifo"),
        help: "The delivery order for reliable lines of standard input, as for 'grapevine send'"),
      Option(
        name: "--overlay", placeholder: "KIND",
        value: .choice(["hyparview", "scamp", "full"], default: "hyparview"),
        help:
          "The protocol that selects neighbours: hyparview, scamp or full. Must be the same on all agents"
      ),
      Option(
        name: "--region", placeholder: "NAME", value: .text(default: ""),
        help:
          "The agent's region, so that each message crosses to each region only once. Name a region on "
          + "all agents, or use auto on all agents to group them by measured latency. Members see it as "
          + "the tag region",
        defaultText: "none; neighbours are chosen at random"),
      Option(
        name: "--view", placeholder: "N", value: .integer(1...56, default: Configuration().viewTarget),
        help: "Number of neighbours, 1 to 56",
        defaultText: "all others among up to 16 members, and 5 above 20; 56 with scamp and full"),
      Option(
        name: "--broadcast", placeholder: "WAY",
        value: .choice(["plumtree", "eager", "rumour"], default: "plumtree"),
        help: "The broadcast protocol: plumtree (along a tree), eager (forward immediately) or rumour "
          + "(forward in rounds)"),
      Option(
        name: "--fanout", placeholder: "N", value: .integer(1...56, default: 56),
        help:
          "Push each message to at most N neighbours with --broadcast eager. Implies eager if "
          + "--broadcast is not set",
        defaultText: "all neighbours"),
      Option(
        name: "--transport", placeholder: "KIND",
        value: .choice(["udp", "tcp", "auto", "unix"], default: "udp"),
        help:
          "The transport: udp, tcp, auto or unix. auto uses UDP, and falls back to TCP on the same port "
          + "for members that UDP cannot reach. --bind unix:DIRECTORY implies unix",
        defaultText: "udp, or unix with --bind unix:DIRECTORY"
      ),
      Option(
        name: "--rate-limit", placeholder: "RATE", value: .rate(SendingRules.allowed),
        help:
          "Limit outgoing bandwidth, including IP headers, for example to 500KB/s. Excess traffic is "
          + "queued, and large messages wait longest",
        defaultText: "no limit"),
      Option(
        name: "--link-rate-limit", placeholder: "RATE", value: .rate(SendingRules.allowed),
        help: "Limit outgoing bandwidth to each neighbour, in the same way as --rate-limit",
        defaultText: "no limit"),
      Option(
        name: "--leave-slow-after", placeholder: "TIME",
        value: .time(1...1_000_000, default: 1, isEndless: true),
        help:
          "Stop slowing publishers for a member that has lagged for TIME. 'forever' always waits. The "
          + "slow consumer then catches up from retained messages (--keep), and reports older ones as "
          + "gaps. Set it on all members",
        defaultText: "1 s with --redis, otherwise forever"),
      Option(
        name: "--datagram-size", placeholder: "BYTES",
        value: .integer(512...2_048, default: Configuration().datagramLimit),
        help: "The maximum UDP payload, 512 to 2048. Lower it for paths with a small MTU. Must be the same "
          + "on all members"
      ),
      Option(
        name: "--compress", value: .flag,
        help:
          "Compress large messages and tuples for neighbours that also use --compress. Saves bandwidth, "
          + "but costs CPU"
      ),
      Option(
        name: "--loss", placeholder: "P", value: .real(0...0.95, default: 0),
        help: "Simulate packet loss by dropping this fraction of incoming datagrams, 0 to 0.95"),
      Option(
        name: "--config", placeholder: "FILE", value: .list,
        help:
          "Read options from FILE, one NAME VALUE per line, such as: tag role=web. The command line "
          + "overrides single-valued options and tags with the same key. SIGHUP reloads the file",
        defaultText: "none"),
      Option(
        name: "--check", value: .flag,
        help: "Validate the options and the files that they name, print the resulting configuration, and exit"
      ),
      Option(
        name: "--log-level", placeholder: "LEVEL",
        value: .choice(LogLevel.allCases.map { "\($0)" }, default: "info"),
        help: "The minimum log level: error, warning, info or debug"),
      Option(
        name: "--exit-at-end", value: .flag, help: "Leave the cluster and exit when standard input ends"),
      Option(name: "--json", value: .flag, help: "Print one JSON object per line"),
      Option(
        name: "--no-member-events", value: .flag,
        help: "Do not print membership events, which are frequent in large clusters"),
      Option(
        name: "--no-deliveries", value: .flag,
        help: "Do not print messages, for example when the output goes to a log. 'grapevine listen' and --on "
          + "still receive them"),
    ],
    notes: notes,
    exitCodes: [
      (
        ExitCode.success,
        "graceful shutdown after a signal, at the end of input (--exit-at-end), or because the output "
          + "was closed"
      ),
      (
        ExitCode.failure,
        "the address cannot be bound, no seed responded, the name is taken, or --control, --http, "
          + "--redis or --keys is unusable; with --exit-at-end, also if other members may have missed a "
          + "line"
      ),
      (
        ExitCode.usage,
        "invalid command line or --config file, a network address without a key, or an unusable file, directory, port or name in it: "
          + "restarting will not help"
      ),
      (ExitCode.interrupted, "interrupted by a second signal"),
    ],
    example: """
      grapevine agent --keys keys --join lan --cluster shop
      grapevine agent --keys keys --join lan --redis 127.0.0.1:6379
      grapevine agent --keys keys --join srv:_grapevine._udp.example.org --join-timeout forever
      grapevine agent --bind unix:/run/user/1000/cluster --join unix:/run/user/1000/cluster/1
      grapevine agent --dialect gossip-python --bind 127.0.0.1:7070 --join 127.0.0.1:8080
      grapevine agent --keys keys --bind 0.0.0.0:7946 --name web-1 --data /var/lib/grapevine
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
        "The agent's memory limit, such as 32MiB or 128Mi. Tuples and large messages that do not fit "
        + "are rejected",
      defaultText:
        "the cgroup's limit; retained messages are released when other programs in the cgroup need memory"),
    Option(
      name: "--offer", placeholder: "ROLE", value: .list,
      help: "Own a share of this role's keys; see 'grapevine owner'. Repeatable",
      defaultText: "none"),
    Option(
      name: "--answer-limit", placeholder: "BYTES",
      value: .integer(1...AnswerProgram.outputLimit, default: AnswerProgram.outputLimit),
      help: "Truncate the output of --answer to this size. The default is also the maximum",
      defaultText: "1 MiB"),
    Option(
      name: "--message-limit", placeholder: "BYTES",
      value: .integer(64 << 10...1 << 30, default: TransferRules().limit),
      help: "The maximum size of a message to send or receive"),
    Option(
      name: "--tuple-limit", placeholder: "N", value: .integer(16...1 << 24, default: TupleRules().capacity),
      help: "The maximum number of tuples. Further tuples are rejected"),
    Option(
      name: "--tuple-bytes", placeholder: "BYTES",
      value: .integer(64 << 10...4 << 30, default: TupleRules().bytes),
      help: "The maximum total size of keys and values"),
    Option(
      name: "--value-limit", placeholder: "BYTES",
      value: .integer(1...1 << 24 - 1, default: TupleRules().valueLimit),
      help: "The maximum size of a tuple's value. Must be the same on all agents"),
    Option(
      name: "--clock-skew", placeholder: "TIME", value: .time(0...86_400, default: 60),
      help: "How far other machines' clocks may be ahead. Tuples with later timestamps are deferred"),
    Option(
      name: "--tuple-horizon", placeholder: "TIME", value: .time(1...10_000_000, default: 86_400),
      help: "How long to retain tombstones of removed tuples for offline members"),
    Option(
      name: "--tuple-handover", placeholder: "TIME", value: .time(0.001...3_600, default: 10),
      help: "How long shutdown waits for another agent to receive all tuples written here"),
  ]

  private static let handlerOptions = [
    Option(
      name: "--on", placeholder: "EVENT=COMMAND", value: .list,
      help: "Run a shell command for each event, as described below. Repeatable", defaultText: "none"),
    Option(
      name: "--on-missed", placeholder: "WHAT", value: .choice(["run", "skip"], default: "run"),
      help:
        "Whether --on message commands run for messages that an agent with --data missed while "
        + "restarting: run or skip. skip logs their number"),
    Option(
      name: "--on-limit", placeholder: "N", value: .integer(1...64, default: 1),
      help: "The maximum number of concurrent commands for each --on, and for --answer. Above 1, "
        + "events may be handled out of order"),
    Option(
      name: "--on-timeout", placeholder: "TIME", value: .time(0.1...86_400, default: 60),
      help: "Kill an --on or --answer command and its child processes after TIME"),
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
      sandbox?.adoptEnvironment()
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
    let running: Duration = RoleRequests.stopLimit + Handlers.stopLimit
    let limit = options.node.core.leaveTimeout * 2 + .seconds(2) + handover + tuples + running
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
