// The state of one connection.

import GrapevineBacklog
import GrapevineCore

/// A client of a server.
final class RedisClient {
  /// What its next request waits for. Only a ready client is read.
  enum Phase {
    case ready
    /// Its next turn, after others had theirs.
    case yielded
    /// Memory that other requests hold.
    case awaitingRoom
    /// The node, which has not accepted its message or an earlier one.
    case publishing
    /// The replies to its counts, which the request must not pass.
    case counting
    /// It receives its last replies.
    case closing
    case closed
  }

  /// The commands since MULTI.
  struct Transaction {
    var commands: RequestParser = RequestParser()
    var count: Int = 0
    var hasFailed: Bool = false
    /// Messages that arrive while EXEC runs. They must not stand between its replies.
    var messages: ClientOutput?
  }

  /// Its number, which no other client has had.
  let id: Int
  /// Its address, for people.
  let peer: String
  let output: ClientOutput
  @exclusivity(unchecked) var input: RequestParser = RequestParser()
  @exclusivity(unchecked) var phase: Phase = .ready
  @exclusivity(unchecked) var subscriptions: ClientSubscriptions = ClientSubscriptions()
  @exclusivity(unchecked) var transaction: Transaction?
  var name: String = ""
  /// When it last sent something, or its wait ended.
  var heardAt: Instant = Instant()
  @exclusivity(unchecked) var isVersion3: Bool = false
  /// The commands that it may still send without the password; nil when it needs none.
  @exclusivity(unchecked) var loginCommands: Int?
  @exclusivity(unchecked) var counts: PendingCounts = PendingCounts()
  @exclusivity(unchecked) var catchUp = CatchUp()

  /// For `RedisClients`: the memory of its requests when that was last counted, and what the host watches.
  var inputCharge: Int = 0
  /// For `RedisClients`: the most that the system's buffers of its connection can hold at present.
  @exclusivity(unchecked) var socketCharge: Int = 0
  @exclusivity(unchecked) var watched: (reading: Bool, writing: Bool) = (true, false)
  @exclusivity(unchecked) var isTouched: Bool = false

  init(id: Int, peer: String, _ meter: OutputMeter) {
    (self.id, self.peer, output) = (id, peer, ClientOutput(meter))
  }

  var isOpen: Bool { phase != .closing && phase != .closed }

  /// Whether its connection has not accepted all of its output.
  var isBehind: Bool { watched.writing }

  /// Whether EXEC runs.
  var isExecuting: Bool { transaction?.messages != nil }

  /// The queue for its messages.
  var messages: ClientOutput { transaction?.messages ?? output }

  var unread: Int { output.count + counts.heldBytes + (transaction?.messages?.count ?? 0) }

  /// The memory of its requests.
  var footprint: Int { input.footprint + (transaction?.commands.footprint ?? 0) + counts.footprint }

  /// What logs call it.
  var label: String { "Redis client \(id) (\(peer)\(name.isEmpty ? "" : ", named \(name)"))" }
}
