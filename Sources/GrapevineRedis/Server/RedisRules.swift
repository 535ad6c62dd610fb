// The limits of a server, and its counters.

import GrapevineBacklog
import GrapevineCore

/// Who may use a server, and how much. Docs/limits.md lists the limits.
package struct RedisRules: Sendable {
  /// The memory of all clients.
  package let memory: Int
  /// The longest message, and the longest word of any command.
  package let message: Int
  let password: [UInt8]?
  /// The members that the agent must see, and the time for which it may see fewer and still serve; nil to serve alone.
  package var leastMembers: (count: Int, timeout: Nanoseconds)?

  /// The unsent bytes from which a TCP socket refuses more, so that they wait where they are counted. Chosen here: a stalled
  /// client then holds little, and a reading one leaves nothing unsent.
  static let unsentBytes: Int32 = 16 << 10
  /// The sending buffer of a Unix socket. Chosen here: closing does not free it before the client closes too.
  static let unixBufferBytes: Int32 = 64 << 10
  /// The receiving buffer of a TCP socket under a limit of memory. Chosen here: four reads.
  static let receiveBufferBytes: Int32 = 256 << 10
  /// The longest password. Chosen here: it fits a request that needs no room.
  package static let passwordLimit: Int = 512
  /// The most clients. Source: `maxclients` of Redis.
  static let clients: Int = 10_000
  /// The memory of an idle client. Chosen here: its own, a short request and a short reply.
  static let clientBytes: Int = 4_096
  /// The most words of a command. Chosen here: one SUBSCRIBE for 100,000 channels.
  static let words: Int = 131_072
  /// The most channels that one command counts in the cluster. Chosen here: 64 datagrams at most.
  static let countedChannels: Int = 256
  /// The time and the commands that a client has for its password. Chosen here: several round trips of any network, and more
  /// than client libraries send first.
  static let loginTime: Nanoseconds = 10_000_000_000
  static let loginCommands: Int = 16
  /// The time for which a request waits for memory that other requests hold. Chosen here: below the timeouts of most clients.
  static let roomTime: Nanoseconds = 4_000_000_000

  /// - Parameter message: The longest message that the node accepts.
  package init(memory: Int? = nil, message: Int, password: String? = nil) {
    self.memory = memory ?? BacklogMeter.defaultLimit
    self.message = min(message, self.memory / 10)
    self.password = password.map { Array($0.utf8) }
  }

  /// The longest command, and the longest transaction.
  var request: Int { max(message + RequestParser.allowance, min(4 << 20, memory / 10)) }
  /// The memory for clients and subscriptions, and that for requests. Unread output has the rest.
  var tables: Int { memory / 2 }
  var input: Int { memory / 4 }
  /// The most clients that have not sent the password yet.
  var strangers: Int { min(1_024, tables / Self.clientBytes / 4) }

  /// Compares a password in a time that depends on nothing but its own length.
  func accepts(_ given: UnsafeRawBufferPointer) -> Bool {
    guard let password else { return true }
    var difference: Int = given.count ^ password.count
    for index in given.indices { difference |= Int(given[index] ^ password[index % password.count]) }
    return difference == 0
  }
}

/// What a server holds and has counted.
package struct RedisCounters: Sendable {
  /// Redis clients that are currently connected.
  package var connections: Int = 0
  /// Current subscriptions of Redis clients.
  package var subscriptions: Int = 0
  /// Memory that Redis clients currently use.
  package var memoryBytes: Int = 0
  /// How close the Redis clients and their subscriptions are to their limits, in percent. New ones are
  /// refused at 100.
  package var fillPercent: Int = 0
  /// Messages that Redis clients published through this agent.
  package var published: Int = 0
  /// Messages delivered to Redis subscribers, counted once per subscriber.
  package var delivered: Int = 0
  /// Commands answered with an error, such as the unsupported `GET` and `SET`.
  package var commandsRefused: Int = 0
  /// Connections refused because the agent had reached its limit of clients, memory or open files.
  package var connectionsRefused: Int = 0
  /// Authentication attempts that were answered with an error.
  package var loginsFailed: Int = 0
  /// Gaps and late messages that caused subscribers to be disconnected.
  package var losses: Int = 0
  /// Subscribers disconnected because of a gap or a late message.
  package var closedForLoss: Int = 0
  /// Clients disconnected as slow consumers, because too much of their output was unread.
  package var closedSlow: Int = 0
  /// Clients disconnected because they sent invalid input or did not send the password.
  package var closedInvalid: Int = 0
  /// Subscribers disconnected because fewer members were reachable than `--redis-min-members` requires.
  package var closedCutOff: Int = 0
  /// Replies to `NUMSUB` that omit an agent, because it did not respond and no earlier count was known.
  package var countsIncomplete: Int = 0
  /// Replies to `NUMSUB` that used an agent's earlier count, because it did not respond in time.
  package var countsRemembered: Int = 0
  /// Broadcasts ignored because they use a topic that is reserved for Redis channels, but are not valid
  /// channel messages.
  package var messagesInvalid: Int = 0

  package init() {}

  /// All of them, by name.
  package var fields: KeyValuePairs<String, Int> {
    [
      "connections": connections, "subscriptions": subscriptions, "memoryBytes": memoryBytes,
      "fillPercent": fillPercent,
      "published": published, "delivered": delivered, "commandsRefused": commandsRefused,
      "connectionsRefused": connectionsRefused, "loginsFailed": loginsFailed, "losses": losses,
      "closedForLoss": closedForLoss, "closedSlow": closedSlow, "closedInvalid": closedInvalid,
      "closedCutOff": closedCutOff, "countsIncomplete": countsIncomplete,
      "countsRemembered": countsRemembered,
      "messagesInvalid": messagesInvalid,
    ]
  }
}
