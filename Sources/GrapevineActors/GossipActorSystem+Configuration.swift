// The limits and times of an actor system.

import Grapevine

extension GossipActorSystem {
  /// The limits and times of an actor system.
  public struct Configuration: Sendable {
    /// The time after which a remote call throws `timedOut`; `withCallTimeout` sets another for some calls.
    ///
    /// Default: 30 s, chosen here: longer than the cluster needs to detect a failure, which is reported as
    /// such.
    public var callTimeout = Duration.seconds(30)

    /// The most calls in progress, in each direction. Further calls throw `overloaded`, unless their member has less than an
    /// equal share: a slow member cannot take the room of others.
    ///
    /// Default: 10,000, chosen here: a second's calls of a busy server.
    public var callLimit = 10_000

    /// The most watches of remote actors, in each direction. Further watches wait.
    ///
    /// Default: 50,000, chosen here: their replies fit into the queue of one member.
    public var watchLimit: Int = 50_000

    /// The most entities that run on this member. Calls that would start another throw `overloaded`.
    ///
    /// Default: 1,000,000, chosen here: under a gigabyte.
    public var entityLimit: Int = 1_000_000

    /// How long `GossipNode.leave` waits for running calls; zero for not at all.
    ///
    /// Default: 10 s, chosen here: a third of the time until Kubernetes kills a pod (`terminationGracePeriodSeconds`).
    public var drainTimeout: Duration = .seconds(10)

    /// The most bytes of calls in progress and of unsent replies, in each direction. It is shared as `callLimit` is.
    ///
    /// Default: 256 MiB, chosen here: four of the longest messages.
    public var byteLimit = 256 << 20

    /// The most names that this system's actors are published under; each is a tuple at every member.
    ///
    /// Default: 4,096, chosen here: 64 such members fill the map of tuples.
    public var publicationLimit = 4_096

    /// The executor on which calls from other members run.
    ///
    /// `GossipNode.executor` saves two changes of thread for each call. Use it only when no function blocks or computes
    /// for long: the node does nothing else meanwhile.
    ///
    /// Default: Swift's global pool, chosen here: a slow function must not delay the detection of failures.
    public var executor: (any TaskExecutor)?

    /// Creates the default configuration.
    public init() {}

    func validate() throws(ConfigurationError) {
      let limits = [
        ("callLimit", callLimit), ("byteLimit", byteLimit), ("publicationLimit", publicationLimit),
        ("watchLimit", watchLimit), ("entityLimit", entityLimit),
      ]
      for (name, value) in limits where value < 1 {
        throw ConfigurationError(description: "\(name) is \(value); it must be at least 1")
      }
      guard callTimeout > .zero else {
        throw ConfigurationError(description: "callTimeout is \(callTimeout); it must be greater than 0")
      }
    }
  }
}
