// The counters of an actor system.

extension GossipActorSystem {
  /// The counters of the calls in one direction. A watch counts as a call.
  public struct CallCounters: Sendable, Equatable {
    /// Calls that were accepted, in total.
    public var started: UInt64 = 0
    /// Calls refused because of `callLimit` or `byteLimit`.
    public var refused: UInt64 = 0
    /// Calls cancelled before their reply. Incoming calls are also cancelled when their caller times out or is gone.
    public var cancelled: UInt64 = 0
    /// Calls that ended with an error of the system, such as a timeout or an unknown function.
    public var failed: UInt64 = 0
    /// Calls in progress.
    public var pending = 0
    /// The bytes that count towards `byteLimit`.
    public var pendingBytes = 0
  }

  /// The counters of an actor system.
  public struct Statistics: Sendable, Equatable {
    /// The calls that this system makes.
    public var outgoing = CallCounters()
    /// The calls to this system's actors.
    public var incoming = CallCounters()
    /// The bytes of calls and replies sent.
    public var bytesSent: UInt64 = 0
    /// The bytes of calls and replies received.
    public var bytesReceived: UInt64 = 0
    /// Messages dropped: malformed ones, calls that arrived after they had failed, and replies that could not be sent.
    public var messagesDropped: UInt64 = 0
    /// The actors that live in this system.
    public var actors = 0
    /// The names that they are published under.
    public var publications = 0
    /// The entities among the actors.
    public var entities: Int = 0
    /// The due alarms of this member's keys, as last read from the stores: running, waiting for their turn, or waiting for a retry.
    public var dueAlarms: Int = 0
    /// For how long the oldest of these alarms has been due.
    public var oldestAlarmAge: Duration = .zero
  }
}

extension GossipActorSystem.Statistics {
  /// The counters under their names in `GossipNode.metrics`.
  var metrics: [(path: [String], value: UInt64, isCounter: Bool)] {
    var counters: [([String], UInt64)] = [
      (["bytesSent"], bytesSent), (["bytesReceived"], bytesReceived), (["messagesDropped"], messagesDropped),
    ]
    var gauges: [([String], Int)] = [
      (["local"], actors), (["publications"], publications), (["entities"], entities),
      (["dueAlarms"], dueAlarms),
      (["oldestAlarmAgeSeconds"], Int(clamping: oldestAlarmAge.components.seconds)),
    ]
    for (way, calls) in [("outgoing", outgoing), ("incoming", incoming)] {
      counters += [([way, "started"], calls.started), ([way, "refused"], calls.refused)]
      counters += [([way, "cancelled"], calls.cancelled), ([way, "failed"], calls.failed)]
      gauges += [([way, "pending"], calls.pending), ([way, "pendingBytes"], calls.pendingBytes)]
    }
    return counters.map { (["actors"] + $0, $1, true) }
      + gauges.map { (["actors"] + $0, UInt64(clamping: $1), false) }
  }
}
