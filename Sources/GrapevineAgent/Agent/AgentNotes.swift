// The paragraphs that follow the options in the help of `grapevine agent`.

import GrapevineControl

extension AgentCommand {
  /// Explains the agent's output, its control socket, its handlers and its signals.
  static let notes: String = """
    Each message is printed as its sender, its topic in brackets (if any), and its text. On a terminal,
    the sender is a name or address. Otherwise it is the first 8 digits of the id of the sender's
    process instance.

    In text mode, messages go to standard output and events to standard error. Control characters in a
    message are shown as \\xNN. With --json, everything goes to standard output, one object per line.
    Its "event" is one of:

      listening        the agent has bound its address
      page             the web page of --http is served at "url"
      redis            Redis clients can connect at "address"
      snapshot         members were loaded from --data
      tuples           tuples were loaded from --data; damagedTuple: one was skipped
      lifecycle        the agent is joining, is a member, or is leaving
      broadcast        a line was read from standard input; rejected: it was too long to send
      delivery         a broadcast arrived; direct: a message to this member only
      neighbourUp      a link to a neighbour opened; neighbourDown: it closed
      member           "change" is joined, suspected, recovered, failed, left, updated or merged
      nameConflict     another member uses this member's name
      gap              this agent missed messages; includes their origin and sequence numbers
      orderGap         a message was delivered without its predecessor. If both are the same
                       message, it is a large message whose content did not arrive
      transfer         a large message whose "state" is failed or cancelled
      notice           a warning for the operator, such as a wrong clock; "text" describes it
      joinFailed       no seed responded
      versionMismatch  a datagram with another protocol version arrived
      handler          the "output" of an --on command, or its result ("seconds", and "fault" if it
                       failed); the number of events dropped ("missed") or saved for the next
                       start ("kept")
      reloaded         SIGHUP was received; "changed" lists the options whose new values apply
      counters         the agent's counters, printed at exit and after each SIGUSR1

    "at" is in nanoseconds of CLOCK_MONOTONIC, which all processes on a machine share. "time" is the
    same moment in milliseconds since 1970, for comparing machines. A delivery includes "sentAt", in
    milliseconds since 1970, and its "topic" if it has one. A payload that is not UTF-8 is also given in
    hexadecimal as "bytes". "history": true marks a message sent before this member first joined.
    "repeated": true marks a message that the agent may already have printed before it was killed.

    A line that exceeds one datagram is sent as a large message, up to --message-limit, and always
    reliably. Its broadcast event contains "length" instead of "text".

    The control socket is $XDG_RUNTIME_DIR/grapevine/PORT.sock, where PORT is the bound UDP port, or
    /tmp/grapevine-UID/PORT.sock if that variable is not set. It is DIRECTORY/NUMBER.ctl with --bind
    unix:DIRECTORY, and /run/grapevine/PORT.sock for a service with RuntimeDirectory=grapevine. By
    default, only the agent's user and root can connect. If the agent cannot create the socket and
    --control is not set, it logs a warning and runs without one.

    --on EVENT=COMMAND runs a shell command for each event. EVENT is message, message:TOPIC (subscribes
    to the topic without printing it), tuple:PREFIX (a tuple changed), question (a request from
    'grapevine ask'), or a membership change: joined, failed, left, updated, merged, suspected or
    recovered. Standard input contains the message, the tuple's value, the request, or the member as
    JSON. The command's output and result are logged.

    While a command runs, up to 32 MiB of events are queued, or more after a partition. Beyond that, the
    oldest events are dropped. An event is handled once its command exits, unless the command fails
    while the agent is shutting down. With --data, unhandled events run after the next start. Tuple
    events are not queued: the command runs for each key whose tuple differs from the one that the
    command last received. With --data, this also holds across restarts.

    \(EventVariables.help(EventVariables.ofMessages + EventVariables.ofOthers))

    SIGINT (Ctrl-C) and SIGTERM start a graceful shutdown: the agent sends its neighbours what they are
    missing, leaves the cluster and exits. A second signal makes it exit immediately. Closing the
    agent's terminal also shuts it down, unless it runs under nohup. Any other SIGHUP reloads the --keys
    and --config files, and applies changes to tags, topics, handlers, rate limits, --keep and the log
    level. SIGUSR1 logs the counters.

    The agent notifies systemd when it is ready (Type=notify), and sends heartbeats (WatchdogSec=). In
    the --config file of a service with LoadCredential=, you can set --keys, --identity, --http-token
    and --redis-password to $CREDENTIALS_DIRECTORY/NAME.
    """
}
