// Values that the original fixes when it is compiled, and limits of a peer that remembers more.

import GrapevineCore

/// The options of a `PittacusEngine`.
///
/// The first group has the original's compile-time options with the original's values; change them where all peers
/// have changed theirs. Values outside of a documented range count as its nearest end.
public struct PittacusConfiguration: Sendable {
  /// The longest datagram that this peer originates, in bytes, 64 to 65,507. Originals truncate datagrams that are
  /// longer than their own limit. A `DialectNode` receives 2,048 bytes at most.
  ///
  /// Default: 512 (MESSAGE_MAX_SIZE of the original, 2017).
  public var datagramLimit = PittacusWire.datagramLimit
  /// The longest datagram that it receives and forwards, in bytes; at least 512 and `datagramLimit`, at most 65,507.
  ///
  /// Default: 512 (MESSAGE_MAX_SIZE of the original, 2017).
  public var receiveLimit = PittacusWire.datagramLimit
  /// Members that each receiver of a new message sends it to, and that get a STATUS in each tick; 1 to 64.
  ///
  /// Default: 3 (MESSAGE_RUMOR_FACTOR of the original, 2017).
  public var fanout = 3
  /// How often something is sent until it is acknowledged; 1 to 100.
  ///
  /// Default: 3 (MESSAGE_RETRY_ATTEMPTS of the original, 2017).
  public var attempts = 3
  /// Time between two attempts; at least 1 ms. A member that gave no sign for `attempts` times this is forgotten.
  ///
  /// Default: 10 s (MESSAGE_RETRY_INTERVAL of the original, 2017).
  public var retryInterval = Duration.seconds(10)
  /// Time in which STATUS goes to `fanout` members, one after the other; at least 1 ms.
  ///
  /// Default: 1 s (GOSSIP_TICK_INTERVAL of the original, 2017).
  public var tickInterval = Duration.seconds(1)

  /// Datagrams that wait to be sent or acknowledged; rounded up to a power of two, 16 to 65,536, and more
  /// than `fanout`. When it is full of unsent ones, `broadcast` throws `wouldBlock`; else the oldest is no
  /// longer repeated.
  ///
  /// Default: 4,096. The original's 100 (MAX_OUTPUT_MESSAGES) lose messages in a burst of 40.
  public var outputSlots = 4_096
  /// Messages of all originators that are kept for members that missed them, 1 to 2^20. Unsent messages wait
  /// in this log too: `broadcast` throws `wouldBlock` rather than evict one.
  ///
  /// Default: 4,096. The original keeps the last of each of 25 originators (DATA_LOG_SIZE).
  public var logMessages = 4_096
  /// Bytes of their payloads, at least `receiveLimit`.
  ///
  /// Default: 512 KiB.
  public var logBytes = 512 << 10
  /// Originators with remembered numbers, 20 to 32,768. A new one takes the place of the one that has been silent
  /// longest, if that is at least `originatorIdle`; otherwise its messages are dropped.
  ///
  /// Default: 1,024. The original forgets the 21st.
  public var originators = 1_024
  /// Numbers of each originator among which a message that arrives late is still told from one that was delivered;
  /// rounded up to a multiple of 64, 64 to 65,536.
  ///
  /// Default: 4,096, as many as the log has messages.
  public var window = 4_096
  /// See `originators`.
  ///
  /// Default: 5 min.
  public var originatorIdle = Duration.seconds(300)
  /// Members in the table, 1 to 32,768. When it is full, a peer that contacts us replaces one that we only heard of;
  /// others are not taken in.
  ///
  /// Default: 1,024.
  public var members = 1_024

  /// Time that a message has to arrive by itself before it is asked for or offered.
  ///
  /// Default: 200 ms, twice the time of a push through 64 members with 15 ms a hop.
  public var repairDelay = Duration.milliseconds(200)
  /// Times that a missing message is asked for before it is given up, 1 to 255: peers that keep the last message of
  /// each originator only cannot supply it.
  ///
  /// Default: 16.
  public var repairAttempts = 16
  /// Messages that one member is sent for repair in a second, and at once, 1 to 65,535. A host that is none, or has not
  /// yet shown that it receives, gets 12 at most.
  ///
  /// Default: 256.
  public var repairRate = 256
  /// STATUS datagrams of one member, or of a host that is none, that are compared and answered in a second, and at
  /// once, 1 to 65,535.
  ///
  /// Default: 64.
  public var statusRate = 64
  /// STATUS datagrams that a member gets at its turn when there are more originators than one can name, 1 to 16.
  ///
  /// Default: 4. Then 200 members that all send at once agree in seconds.
  public var statusParts = 4
  /// MEMBER_LIST datagrams that one HELLO is answered with, 0 to 1,024: three members each, other ones each time.
  ///
  /// Default: 32.
  public var listsPerHello = 32
  /// The first pause between two HELLOs to contacts that do not answer; it doubles up to `helloInterval`.
  ///
  /// Default: 2 s.
  public var helloRetry = Duration.seconds(2)
  /// Time between two HELLOs to a member that seems to have forgotten this one.
  ///
  /// Default: 30 s.
  public var helloInterval = Duration.seconds(30)
  /// Whether a peer's numbers begin at a value that follows from its uid, and not at 1. A restarted peer then begins
  /// above the numbers of its predecessor at the same address, which others remember.
  ///
  /// Default: true.
  public var numbersFromUID = true

  /// Creates a configuration with the defaults.
  public init() {}

  /// The longest payload, in bytes.
  public var payloadLimit: Int { bounded.datagramLimit - PittacusWire.dataHeader }

  /// The most memory that an engine with this configuration holds, in bytes. Most of it costs nothing until used.
  public var memoryBound: Int {
    let bounded = bounded
    return OutputQueue.bytes(slots: bounded.outputSlots)
      + MessageLog.bytes(messages: bounded.logMessages, bytes: bounded.logBytes)
      + OriginatorTable.bytes(capacity: bounded.originators, window: bounded.window)
      + MemberTable.bytes(capacity: bounded.members) + SourceLimits.bytes + RepairMemory.bytes
  }

  /// The same with every value in its range.
  var bounded: PittacusConfiguration {
    var result = self
    result.datagramLimit = min(max(datagramLimit, 64), PittacusWire.largestDatagramLimit)
    result.receiveLimit = min(
      max(receiveLimit, result.datagramLimit, PittacusWire.datagramLimit), PittacusWire.largestDatagramLimit)
    result.fanout = min(max(fanout, 1), 64)
    result.attempts = min(max(attempts, 1), 100)
    result.retryInterval = max(retryInterval, .milliseconds(1))
    result.tickInterval = max(tickInterval, .milliseconds(1))
    result.outputSlots = Self.powerOfTwo(min(max(outputSlots, 16, result.fanout + 1), 65_536))
    result.logMessages = min(max(logMessages, 1), 1 << 20)
    result.logBytes = min(max(logBytes, result.receiveLimit), 1 << 31)
    result.originators = min(max(originators, PittacusWire.statusLimit), 32_768)
    result.window = (min(max(window, 64), 65_536) + 63) / 64 * 64
    result.members = min(max(members, 1), 32_768)
    result.repairAttempts = min(max(repairAttempts, 1), 255)
    result.repairRate = min(max(repairRate, 1), 65_535)
    result.statusRate = min(max(statusRate, 1), 65_535)
    result.statusParts = min(max(statusParts, 1), 16)
    result.listsPerHello = min(max(listsPerHello, 0), 1_024)
    result.helloRetry = max(helloRetry, .milliseconds(1))
    result.helloInterval = max(helloInterval, result.helloRetry)
    return result
  }

  private static func powerOfTwo(_ value: Int) -> Int {
    1 << (Int.bitWidth - (value - 1).leadingZeroBitCount)
  }
}
