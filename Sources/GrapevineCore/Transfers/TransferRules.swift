// The limits and times of large messages.

/// The parameters of transfers: messages that are too long for the log, which travel as fragments.
public struct TransferRules: Sendable, Equatable {
  /// The longest message, direct ones included, in bytes; 64 KiB to 1 GiB. Members refuse longer ones, so all should
  /// have the same.
  ///
  /// Default: 64 MiB, chosen here: larger things are files, and better announced than sent.
  public var limit = 64 << 20

  /// Bytes of messages held at most, own ones, those under way and those kept for late neighbours; no less than `limit`.
  ///
  /// When they are used up, messages that no neighbour still fetches are forgotten, oldest first. When that is not
  /// enough, an own message is refused with `wouldBlock`, and one of another member waits until there is room, counted in
  /// `Counters.transfersRefused`. One origin uses at most half of them, or one message of `limit`. Memory becomes
  /// resident as fragments arrive. Long direct messages may use as much again in each direction.
  ///
  /// Default: 256 MiB, chosen here: four of the longest messages.
  public var memory = 256 << 20

  /// Time for which a message is kept after it was complete, for neighbours that were late; one of up to 16 KiB is kept
  /// four times as long. Within `Configuration.keptBytes` it is kept for longer.
  ///
  /// Default: 30 s, chosen here: longer than links need to notice a failure and to be replaced.
  public var linger = Duration.seconds(30)

  /// Time without any new fragment after which a message is dropped and reported as failed. It starts again with
  /// each fragment of a message that this one may be queued behind. A neighbour that makes no progress for so long is no longer
  /// waited for. With `Configuration.keptBytes`, a message fails after four times as long, or sooner when its sender's run has ended.
  /// That time then applies to short messages too.
  ///
  /// Default: 30 s, chosen here: as long as neighbours without that budget keep a message.
  public var patience = Duration.seconds(30)

  /// Creates the default parameters.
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
