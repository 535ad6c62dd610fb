// The limits and times of an actor system.

import Grapevine

extension GossipActorSystem {
  /// The limits and timeouts of an actor system.
  public struct Configuration: Sendable {
    /// How long a remote call waits for its reply before it throws `timedOut`.
    ///
    /// Use `withCallTimeout` to override it for individual calls. Default: 30 s, longer than failure
    /// detection takes, so that a failed member is reported as a failure rather than a timeout.
    public var callTimeout = Duration.seconds(30)

    /// The maximum number of calls in progress, in each direction.
    ///
    /// At the limit, new calls throw `overloaded`, unless their member uses less than an equal share. A slow
    /// member therefore cannot block calls to other members.
    ///
    /// Default: 10,000, one second of calls on a busy server.
    public var callLimit = 10_000

    /// The maximum number of watches on remote actors, in each direction. Further watches wait.
    ///
    /// Default: 50,000, so that all their replies fit into the queue for one member.
    public var watchLimit: Int = 50_000

    /// The maximum number of entities that run on this member. A call that would start another entity throws
    /// `overloaded`.
    ///
    /// Default: 1,000,000, which needs less than a gigabyte.
    public var entityLimit: Int = 1_000_000

    /// How long `GossipNode.leave` waits for running calls during a graceful shutdown; zero disables the
    /// wait.
    ///
    /// Default: 10 s, a third of the time after which Kubernetes kills a pod
    /// (`terminationGracePeriodSeconds`).
    public var drainTimeout: Duration = .seconds(10)

    /// The maximum total size of calls in progress and unsent replies, in bytes, in each direction.
    ///
    /// Members share it in the same way as `callLimit`. Default: 256 MiB, enough for four messages of the
    /// maximum size.
    public var byteLimit = 256 << 20

    /// The maximum number of names under which this system's actors are published.
    ///
    /// Each name is stored as a tuple on every member. Default: 4,096, so 64 members at this limit would fill
    /// the map.
    public var publicationLimit = 4_096

    /// The executor that runs calls from other members.
    ///
    /// `GossipNode.executor` saves two thread switches for each call. Use it only if no distributed function
    /// blocks or computes for long, because the node cannot do anything else meanwhile.
    ///
    /// Default: Swift's global thread pool, so that a slow function cannot delay failure detection.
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
