// The counters of an actor system.

extension GossipActorSystem {
  /// The counters of the calls in one direction. A watch counts as a call.
  public struct CallCounters: Sendable, Equatable {
    /// Calls that were accepted. A watch counts as a call.
    public var started: UInt64 = 0
    /// Calls refused because `callLimit` or `byteLimit` was reached.
    public var refused: UInt64 = 0
    /// Calls cancelled before their reply. An incoming call is also cancelled when its caller times out or is
    /// gone.
    public var cancelled: UInt64 = 0
    /// Calls that ended with a system error, such as a timeout or an unknown function.
    public var failed: UInt64 = 0
    /// Calls currently in progress.
    public var pending = 0
    /// Bytes of the calls in progress, which count towards `byteLimit`.
    public var pendingBytes = 0
  }

  /// The counters of an actor system.
  public struct Statistics: Sendable, Equatable {
    /// The calls that this system makes.
    public var outgoing = CallCounters()
    /// The calls to this system's actors.
    public var incoming = CallCounters()
    /// Total size of the actor calls and replies sent.
    public var bytesSent: UInt64 = 0
    /// Total size of the actor calls and replies received.
    public var bytesReceived: UInt64 = 0
    /// Actor messages dropped: malformed messages, calls that arrived after they had failed, and replies that
    /// could not be sent.
    public var messagesDropped: UInt64 = 0
    /// Actors that currently live in this actor system.
    public var actors = 0
    /// Names under which actors of this actor system are published.
    public var publications = 0
    /// Entities currently running in this actor system.
    public var entities: Int = 0
    /// Alarms of this member's entities that are due, as last read from the stores: running, queued, or
    /// waiting for a retry.
    public var dueAlarms: Int = 0
    /// How long the oldest due alarm has been due. A rise means that alarms are failing or not keeping up.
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
