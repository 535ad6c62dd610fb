// What the router of calls shares with its users: requests to roles, and the actor system of `GrapevineActors`.

import GrapevineCore
import GrapevineTransport

/// The failure of a call, other than an error of its function or handler.
package struct CallFailure: Error {
  /// The values are part of the wire, and are those of `RemoteCallError.Reason`.
  package enum Reason: UInt8, Sendable {
    case unknownActor = 1
    case unknownTarget, unknownType, badArguments, overloaded, tooLarge, badResult, thrown, timedOut
    case memberGone, notConnected
  }

  package let reason: Reason
  package let detail: String
  /// Whether the call has left this node without being refused, so that it may have run.
  package let wasSent: Bool

  package init(_ reason: Reason, _ detail: String = "", wasSent: Bool = false) {
    (self.reason, self.detail, self.wasSent) = (reason, detail, wasSent)
  }

  /// The detail of a call that its callee has given up, so that no timeout would have helped.
  package static let lost: String = "the callee had declared this member failed"

  /// The detail of a call that ended before its own timeout, so that a longer one would not have helped.
  package static let unconfirmed: String =
    "the actor's member has not confirmed the call within direct.patience"

  /// The detail of a call that a member has refused, or would refuse, during its drain.
  package static let leaving: String = "it is leaving"
}

/// The limits of a node's calls. `GossipActorSystem.Configuration` documents and sets them.
package struct CallLimits: Sendable {
  package var callLimit: Int = 10_000
  package var watchLimit: Int = 50_000
  package var byteLimit: Int = 256 << 20
  package var drainTimeout: Duration = .seconds(10)
  package var executor: (any TaskExecutor)?

  package init() {}
}

/// The counters of the calls in one direction; see `GossipActorSystem.CallCounters`.
package struct CallCounts: Sendable {
  package var started: UInt64 = 0
  package var refused: UInt64 = 0
  package var cancelled: UInt64 = 0
  package var failed: UInt64 = 0
  package var pending: Int = 0
  package var pendingBytes: Int = 0
}

/// The counters of a router; see `GossipActorSystem.Statistics`.
package struct CallTotals: Sendable {
  package var outgoing: CallCounts = CallCounts()
  package var incoming: CallCounts = CallCounts()
  package var bytesSent: UInt64 = 0
  package var bytesReceived: UInt64 = 0
  package var messagesDropped: UInt64 = 0
}

/// An actor system, as the router sees it.
package protocol ActorCallee: AnyObject, Sendable {
  /// Runs a call or a watch, and returns its reply.
  func reply(to message: MessageReader, receivedAt: Instant) async -> MessageWriter
  /// Whether other members can find its actors.
  var mayBeCalled: Bool { get }
  /// Removes its actors from the listings. They stay alive for the calls that are running.
  func removePublishedTuples() async
  /// Returns its counters, for `GossipNode.metrics`.
  func metrics(_ totals: CallTotals) -> [(path: [String], value: UInt64, isCounter: Bool)]
  /// Calls `body` for each of its tables that refuses when it is full.
  func forEachFill(watches: Int, _ body: (TableFill) -> Void)
  /// Releases its actors and entities, because the node has left.
  func finish()
}
