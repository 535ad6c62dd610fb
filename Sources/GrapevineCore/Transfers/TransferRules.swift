// The limits and times of large messages.

/// The settings for transfers: messages that are too large for the message log and are sent in fragments.
public struct TransferRules: Sendable, Equatable {
  /// The maximum size of a message, including a direct message, in bytes; 64 KiB to 1 GiB.
  ///
  /// Use the same value on all members, because a member refuses messages above its own limit. Default:
  /// 64 MiB. For larger files, it is better to broadcast their location.
  public var limit = 64 << 20

  /// The memory limit for transfers, in bytes; at least `limit`.
  ///
  /// It covers this node's own messages, incoming messages, and messages retained for neighbours that are
  /// behind. One sender may use half of this memory, or one message of `limit` bytes. Memory becomes resident
  /// as fragments arrive. Large direct messages may use the same amount again in each direction.
  ///
  /// At the limit, the node first discards messages that no neighbour is fetching, oldest first. If that is
  /// not enough, it refuses its own new messages with `wouldBlock`. Messages from other members wait for free
  /// memory, and are counted in `Counters.transfersRefused`.
  ///
  /// Default: 256 MiB, enough for four messages of the maximum size.
  public var memory = 256 << 20

  /// How long the node retains a completed transfer for neighbours that are behind.
  ///
  /// Messages of up to 16 KiB are retained four times as long. `Configuration.keptBytes` extends the
  /// retention further. Default: 30 s, longer than it takes to detect and replace a failed link.
  public var linger = Duration.seconds(30)

  /// How long a transfer may stall before the node drops it and reports it as failed.
  ///
  /// The timer restarts with each new fragment of the message, or of a message that it may be queued behind.
  /// The node also stops waiting for a neighbour that makes no progress for this long.
  ///
  /// With `Configuration.keptBytes`, a message fails after four times this timeout, or sooner if the process
  /// that sent it has exited. That longer timeout then applies to small messages too.
  ///
  /// Default: 30 s, as long as neighbours without `keptBytes` retain a message.
  public var patience = Duration.seconds(30)

  /// Creates the default rules.
  public init() {}
}

extension TransferRules {
  /// Checks every value against its limits.
  func validate() throws(ConfigurationError) {
    guard 64 << 10...1 << 30 ~= limit else {
      throw ConfigurationError(description: "transfers.limit is \(limit); it must be from 65536 to 2^30")
    }
    guard limit...1 << 40 ~= memory else {
      throw ConfigurationError(
        description: "transfers.memory is \(memory); it must be from transfers.limit, \(limit), to 2^40")
    }
    for (name, value) in [("transfers.linger", linger), ("transfers.patience", patience)]
    where value < .milliseconds(100) || value > .seconds(1_000_000) {
      throw ConfigurationError(
        description: "\(name) is \(value); it must be between 100 ms and 10^6 s")
    }
  }
}
