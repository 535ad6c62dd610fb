// The errors of remote calls.

public import Distributed
import Grapevine

/// A remote call has failed, for another reason than a `Codable` error of its function.
public struct RemoteCallError: DistributedActorSystemError, Equatable, CustomStringConvertible {
  /// The cause of a failure. The values are part of the wire.
  @nonexhaustive
  public enum Reason: UInt8, Sendable {
    /// The actor has been released; or an entity could not start, or has been replaced.
    case unknownActor = 1
    /// The actor has no such distributed function.
    case unknownTarget = 2
    /// A generic argument names a type that the callee lacks, or that the function does not accept.
    case unknownType = 3
    /// An argument could not be encoded or decoded.
    case badArguments = 4
    /// The caller or the callee has reached `callLimit` or `byteLimit`.
    case overloaded = 5
    /// The arguments are longer than `GossipNode.largeLimit`.
    case tooLarge = 6
    /// The function has run, but its result is too long or could not be encoded or decoded.
    case badResult = 7
    /// The function has thrown an error that cannot be decoded here; `detail` is its text.
    case thrown = 8
    /// No reply arrived within the timeout, or the member did not confirm the call or has lost it.
    case timedOut = 9
    /// The actor's member has failed, left or restarted, or is leaving.
    case memberGone = 10
    /// This node has not joined, or has left.
    case notConnected = 11
  }

  /// The cause.
  public let reason: Reason
  /// The subject of the cause, such as the name of a function; it may be empty.
  public let detail: String
  /// Whether the function of the failed call may have run. Use ``didNotRun(on:)`` to decide on a retry.
  public let mayHaveRun: Bool
  /// The actor of the failed call; nil when it failed before that was known.
  public private(set) var actor: GossipActorID?
  private var target: String?

  /// The function of the failed call, such as `App.Till.charge(_:)`.
  public var function: String? { target.map { RemoteCallTarget($0).description } }

  /// Returns whether a call to an actor can be repeated: this error is about that actor, and its function has not run.
  ///
  /// A local actor passes on the errors of the calls that it makes, after it has run.
  public func didNotRun<Act: DistributedActor>(on actor: Act) -> Bool where Act.ID == GossipActorID {
    !mayHaveRun && self.actor == actor.id && self.actor?.instance == actor.id.instance
  }

  /// Creates an error, for tests of code that handles them.
  public init(reason: Reason, detail: String = "", mayHaveRun: Bool, actor: GossipActorID? = nil) {
    (self.reason, self.detail, self.mayHaveRun, self.actor) = (reason, detail, mayHaveRun, actor)
  }

  /// Returns the error with the call that it is about.
  func about(_ actor: GossipActorID, _ target: RemoteCallTarget) -> RemoteCallError {
    var error: RemoteCallError = self
    (error.actor, error.target) = (actor, target.identifier)
    return error
  }

  init(_ reason: Reason, _ detail: String = "", wasSent: Bool = false) {
    (self.reason, self.detail) = (reason, detail)
    mayHaveRun = wasSent || reason == .badResult || reason == .thrown
  }

  /// The cause, and the remedy.
  public var description: String {
    let cause: String = ownAdvice ?? (detail.isEmpty ? advice : "\(advice) (\(detail))")
    return (function.map { "\($0): " } ?? "") + cause
  }

  /// The beginning of a detail about a function that exists, but would crash Swift's runtime.
  static let unsupported: String = "Swift cannot call"

  /// The details of limits that have no reason of their own.
  static let manyEntities: String = "the callee has reached entityLimit"
  static let longContext: String = "callContext has more than \(MessageWriter.contextLimit) bytes"

  /// The cause where the usual advice would mislead. Entities are not looked up, and have keys.
  private var ownAdvice: String? {
    if reason == .unknownTarget, detail.hasPrefix(Self.unsupported) { return "\(detail): use concrete types" }
    if detail == CallFailure.lost { return "\(detail), and will not reply: retry if that is harmless" }
    if detail == CallFailure.unconfirmed {
      return "\(detail), and may have failed: retry if that is harmless"
    }
    if detail == Self.manyEntities { return "\(detail): raise it, add hosts, or stop idle entities sooner" }
    if detail == Self.longContext { return "\(detail): pass long values as arguments" }
    guard let key = actor?.entity?.key else { return nil }
    if key.utf8.count > GossipActorSystem.keyLimit || reason == .unknownActor { return detail }
    return reason == .memberGone
      ? "the entity's member has failed or left: the next call starts it on another member" : nil
  }

  private var advice: String {
    switch reason {
    case .unknownActor: "the actor has been released: look up another actor"
    case .unknownTarget:
      "the actor has no such distributed function: build both programs with the same declaration"
    case .unknownType:
      "the callee cannot use a generic argument: use a type that both programs have, not private or deeply nested"
    case .badArguments:
      "an argument could not be encoded or decoded: give its type compatible fields in both programs"
    case .overloaded: "too many calls are in progress: retry later, or raise callLimit and byteLimit"
    case .tooLarge: "the arguments are too long: raise transfers.limit on all members"
    case .badResult:
      "the function has run, but its result could not be transferred: check its type and its length"
    case .thrown: "the function has thrown an error"
    case .timedOut: "no reply came in time: retry if that is harmless, or raise the timeout"
    case .memberGone: "the actor's member has failed, left or restarted: look up another actor"
    case .notConnected: notConnectedText
    }
  }
}
