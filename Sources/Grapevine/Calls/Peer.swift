// One run of a member that this node exchanges calls with, and the messages that wait for it.

import GrapevineCore
import GrapevineTransport

/// A message that the node has not accepted yet.
enum QueuedMessage {
  /// The bytes are those of the outgoing call, so that they are freed when it ends.
  case call(UInt64)
  case cancel(UInt64)
  case reply(UInt64, Packet)
  /// Calls up to a number may get no reply.
  case lost(UInt64)
}

/// The state of one run of a member. The node's thread uses it.
final class Peer {
  /// Replies that wait for one peer at most. Chosen here: several times the default of `callLimit`.
  static let queueLimit = 65_536
  /// The time for which calls wait for news of an unknown run. Chosen here: as `GossipNode.send` does.
  private static let introductionTime: Nanoseconds = 1_000_000_000

  let run: MemberID
  /// The member; nil while the node has not heard of the run.
  var id: StableID?
  /// When an unknown run counts as gone.
  let unknownUntil: Instant
  /// Short and long messages wait apart, so that short ones do not wait for memory.
  var short: FrontQueue<QueuedMessage> = FrontQueue()
  var long: FrontQueue<QueuedMessage> = FrontQueue()
  /// Whether the peer is in the router's list of those with messages.
  var isBusy = false
  /// Whether it has refused a call because it is leaving.
  var isLeaving: Bool = false
  /// The greatest number of its calls.
  var lastCall: UInt64 = 0
  /// The last call that may have lost its reply while the peer counted as failed. It is told when it returns; 0 for none.
  var lastLostCall: UInt64 = 0

  init(run: MemberID, now: Instant) { (self.run, unknownUntil) = (run, now + Self.introductionTime) }

  var queuedCount: Int { short.count + long.count }
}
