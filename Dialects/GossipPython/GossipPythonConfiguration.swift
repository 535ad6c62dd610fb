// The limits and times of a peer of gossip_python.

import GrapevineCore

/// How a peer of gossip_python is set up.
public struct GossipPythonConfiguration: Sendable {
  /// How often a message of a type is sent at most while it is not acknowledged; each at least 1.
  public struct Attempts: Sendable, Equatable {
    /// Default: 10. With the interval below, 20 s, as three attempts of the original take.
    public var hello = 10
    /// Default: 3 (`MESSAGE_RETRY_ATTEMPTS` of the original, 2020).
    public var memberList = 3
    /// Default: 3 (`MESSAGE_RETRY_ATTEMPTS` of the original, 2020).
    public var data = 3
    /// Default: 1. The next Status says more than a repeated one; the original sends 3.
    public var status = 1

    /// Creates the default attempts.
    public init() {}
  }

  /// The first receivers of our messages: `.random` or `.broadcast`.
  ///
  /// Default: `.random`, as the original sends (2020).
  public var spread = PythonSpread.random
  /// Members that `.random` and each Status are for, at most.
  ///
  /// Default: 3 (`MESSAGE_RUMOR_FACTOR` of the original, 2020).
  public var fanout = 3
  /// How often messages are sent. Default: see `Attempts`. Some values are the original's
  /// (2020).
  public var attempts = Attempts()
  /// The time between two attempts.
  ///
  /// Default: 2 s. The original waits 10 s, which a lost Hello makes a newcomer wait.
  public var retryInterval = Duration.seconds(2)
  /// The time between two rounds of Status. Default: 1 s (`GOSSIP_TICK_INTERVAL` of the original, 2020).
  public var tickInterval = Duration.seconds(1)
  /// The time between two Hellos to a silent peer, and to an original before it has shown that it is connected.
  ///
  /// Default: 20 s, as long as the original repeats its datagrams.
  public var helloInterval = Duration.seconds(20)
  /// The time between the first three Hellos to an original that has fallen silent.
  ///
  /// Default: 1 s, a round of Status.
  public var originalHelloInterval = Duration.seconds(1)
  /// The time after which a member is dropped of which nothing is heard. Default: 70 s, which is three
  /// Hellos.
  public var silenceLimit = Duration.seconds(70)
  /// The time before a peer is greeted that only a list of members names: an original that is joining itself ends
  /// when it is greeted.
  ///
  /// Default: 1500 ms, well over the round trip that joining takes.
  public var introductionDelay = Duration.milliseconds(1_500)
  /// The least time between two answers to the Status of one peer.
  ///
  /// Default: 200 ms, five times per Status round; an original is answered once a round at most.
  public var answerInterval = Duration.milliseconds(200)
  /// Messages that one Status is answered with at most. Default: 64, which needs 32 KiB.
  public var replayLimit = 64
  /// The time after which a message that nobody can supply is given up. Default: 30 s, which is 30 rounds.
  public var gapPatience = Duration.seconds(30)
  /// The time for which a text without a usable number is known after it was last heard.
  ///
  /// Default: 60 s, three times as long as the original repeats one.
  public var textLifetime = Duration.seconds(60)
  /// Texts without a usable number that are remembered. Default: 1,024, which needs 1 MiB at most.
  public var textLimit = 1_024

  /// Peers that are known at most. Default: 128. Rounds of Status scale no further.
  public var memberLimit = 128
  /// Bytes per second to all ports of one IP address, while peers there have not shown that they receive our
  /// datagrams.
  ///
  /// Default: 8,192, enough for 60 peers that join at once behind one address.
  public var strangerRate = 8_192
  /// Other originators that are known at most. Default: 64. Originals know 9.
  public var originLimit = 64
  /// The time after which an originator of which nothing is heard may make room for another.
  ///
  /// Default: 10 min. By then, logs hold messages of others.
  public var originIdle = Duration.seconds(600)
  /// Messages of each originator that are kept for repair. Default: 128. The original keeps one.
  public var logLimit = 128
  /// Datagrams that may wait to be sent or acknowledged; a fourth as many messages wait for originals.
  ///
  /// Default: 4,096, which needs 2 MiB.
  public var outboundLimit = 4_096
  /// The longest datagram that is written, in bytes; 256 to 1,024.
  ///
  /// Default: 512 (`MESSAGE_MAX_SIZE` of the original, 2020).
  public var datagramLimit = 512
  /// Originators in one Status. Default: 9, as many as the 512 bytes of the original's clock hold (2020).
  public var statusRecords = 9
  /// Whether originals are sent lists of members.
  ///
  /// Default: no. Each list makes an original send everything to the last member in it.
  public var listsForOriginals = false
  /// The form of payloads. Default: unchanged.
  public var payload = PythonPayloadRules()

  /// Creates the default configuration.
  public init() {}

  /// Messages that are kept for originals.
  var recentLimit: Int { max(16, outboundLimit / 4) }

  /// The memory that a peer takes at most, in bytes; the actual use depends on the traffic.
  public var memoryBound: Int {
    let origin = PythonOrigin.windowBytes + logLimit * (PythonDatagram.lengthLimit + 48)
    return (originLimit + 1) * origin
      + (outboundLimit + textLimit + PythonFirstHand.limit + recentLimit) * PythonDatagram.lengthLimit
      + memberLimit * (512 + PythonDatagram.lengthLimit + 64 * PythonDatagram.idLimit)
  }
}

/// The first receivers of a message. They pass it on, so every choice reaches all members.
public enum PythonSpread: Equatable, Sendable {
  /// To this member.
  case direct(Endpoint)
  /// To members drawn by lot.
  case random
  /// To all members.
  case broadcast
}
