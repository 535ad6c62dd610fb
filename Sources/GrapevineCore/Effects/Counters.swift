// The counters of a node.
//
// Each comment is also the help text of a metric and a row of Docs/metrics.md, and each mark is a heading
// there. Run `make reference` after you change either.

/// What the protocol has counted since the node was created. Counters wrap around and are never reset.
public struct Counters: Sendable, Equatable {
  // MARK: Traffic

  /// Datagrams that the protocol passed to the transport for sending.
  public var datagramsSent: UInt64 = 0
  /// Total size of the datagrams that the protocol passed to the transport, before encryption.
  public var bytesSent: UInt64 = 0
  /// Datagrams that the transport passed to the protocol.
  public var datagramsReceived: UInt64 = 0
  /// Total size of the datagrams that the transport passed to the protocol, after decryption.
  public var bytesReceived: UInt64 = 0
  /// Original size of the large messages and tuples that were sent compressed.
  public var bytesBeforeCompression: UInt64 = 0
  /// Compressed size of the large messages and tuples that were sent compressed.
  public var bytesAfterCompression: UInt64 = 0

  // MARK: Broadcast messages

  /// Messages that this member broadcast, including internal messages such as tuple updates.
  public var broadcasts: UInt64 = 0
  /// Reliable broadcasts that this member sent directly to every member.
  public var broadcastsInOneHop: UInt64 = 0
  /// Reliable broadcasts of this member that took the tree, including tuple writes. One broadcast does so after each change
  /// of links. If this keeps rising in a small cluster, grapevine info gives the reason.
  public var broadcastsByTree: UInt64 = 0
  /// Broadcast messages delivered to the application.
  public var deliveries: UInt64 = 0
  /// Copies of broadcast messages sent to neighbours, including forwarded and retransmitted messages.
  public var copiesSent: UInt64 = 0
  /// Copies of broadcast messages received from neighbours, including duplicates.
  public var copiesReceived: UInt64 = 0
  /// Copies received of messages that had already arrived or had been reported as lost. A few are normal
  /// after membership changes, and three to four per message with the `eager` strategy.
  public var duplicates: UInt64 = 0
  /// Received copies set aside because a table or the application had no room; they are requested again. A
  /// rise means that the application or a neighbour is not keeping up.
  public var deferred: UInt64 = 0
  /// Messages retransmitted at a neighbour's request. A rise indicates packet loss.
  public var repairs: UInt64 = 0
  /// Requests sent for the retransmission of missing messages. A rise indicates packet loss.
  public var requestsSent: UInt64 = 0
  /// Links removed from the broadcast tree because they carried duplicates. Rises when members join, leave or
  /// lose packets.
  public var prunesSent: UInt64 = 0
  /// Links added to the broadcast tree because messages were missing or took a long path. Rises when members
  /// join, leave or lose packets.
  public var graftsSent: UInt64 = 0
  /// Pull requests sent to other members, when broadcasting by rumour mongering.
  public var rumourQuestions: UInt64 = 0
  /// Rumours evicted early to make room for newer ones, when broadcasting by rumour mongering.
  public var rumoursDisplaced: UInt64 = 0
  /// Urgent messages handled at normal priority, because too many were urgent at once.
  public var urgentCrowded: UInt64 = 0
  /// Messages that this member stopped waiting for and reported as gaps. Any rise means that messages were
  /// lost.
  public var messagesLost: UInt64 = 0
  /// Ordered messages that had to wait for earlier messages before delivery.
  public var heldBack: UInt64 = 0
  /// Ordered messages delivered although an earlier message was still missing. Each is reported as an
  /// `orderGap` event.
  public var orderGaps: UInt64 = 0
  /// Causally ordered messages that depend on messages discarded before this member joined. A few are normal.
  public var orderForgotten: UInt64 = 0
  /// Messages received for topics that this member does not subscribe to.
  public var messagesUnwanted: UInt64 = 0
  /// Bytes of ordering headers in the messages that this member published, excluding topic and body.
  public var orderBytesSent: UInt64 = 0

  // MARK: Dropped datagrams

  /// Datagrams dropped because they were shorter than a header or in an unknown format. A rise suggests that
  /// another program is sending to this port.
  public var droppedMalformed: UInt64 = 0
  /// Datagrams dropped because they exceeded the datagram size limit. Another program may be sending to this
  /// port, or a member uses a larger `datagramLimit`.
  public var droppedOversized: UInt64 = 0
  /// Datagrams dropped because of a wrong checksum: they were corrupted or forged, or the sender uses a
  /// different cluster name.
  public var droppedChecksum: UInt64 = 0
  /// Datagrams dropped because they belong to a link that does not exist here, usually one that has just
  /// closed. A few are normal.
  public var droppedUnlinked: UInt64 = 0
  /// Protocol messages dropped because they were truncated, out of range or of an unknown kind. A rise
  /// suggests that another program is sending to this port.
  public var droppedInvalid: UInt64 = 0
  /// Handshake messages dropped because they were unsolicited or carried an invalid cookie.
  public var droppedUnproven: UInt64 = 0
  /// Handshake messages dropped because this member had sent them to itself.
  public var droppedOwn: UInt64 = 0
  /// Messages dropped because this member was already tracking the maximum number of publishers. If this
  /// rises, raise `streamCapacity`.
  public var droppedStreams: UInt64 = 0
  /// Protocol replies not sent because the send buffer was full.
  public var droppedAnswers: UInt64 = 0
  /// Idle message streams evicted to make room for new publishers; see `streamCapacity`.
  public var streamsForgotten: UInt64 = 0

  // MARK: Overlay

  /// SCAMP overlay: join requests (subscriptions) accepted, each of which creates a link from this member.
  public var subscriptionsKept: UInt64 = 0
  /// SCAMP overlay: copies of join requests forwarded to neighbours.
  public var subscriptionsForwarded: UInt64 = 0
  /// SCAMP overlay: join requests forwarded because this member had no room for another link.
  public var subscriptionsTurnedAway: UInt64 = 0
  /// SCAMP overlay: copies of join requests dropped after too many hops, with no neighbour to forward to, or
  /// without a confirmation.
  public var subscriptionsDropped: UInt64 = 0
  /// SCAMP overlay: hops of join requests on their random walk to a first member.
  public var indirectSteps: UInt64 = 0
  /// Protocol requests dropped because a member sent more than its rate limit allows, or this member had no
  /// room for them.
  public var droppedExcess: UInt64 = 0

  // MARK: Membership and failure detection

  /// Failure detection probes sent, one in each probe interval.
  public var probes: UInt64 = 0
  /// Probes that received neither a direct nor an indirect acknowledgement. Each starts a suspicion, unless
  /// this member doubts its own health.
  public var probesFailed: UInt64 = 0
  /// Requests asking another member to probe a member that did not respond directly. A rise indicates packet
  /// loss, a firewall or a failed member.
  public var indirectProbes: UInt64 = 0
  /// Negative acknowledgements sent because a probe on behalf of another member received no response.
  public var nacksSent: UInt64 = 0
  /// Times this member began to suspect that another member had failed. Frequent suspicions indicate packet
  /// loss, overload or a firewall.
  public var suspicions: UInt64 = 0
  /// Members that this member declared failed because a suspicion, raised by any member, timed out.
  public var failuresDeclared: UInt64 = 0
  /// Times this member had to announce that it is alive, because another member suspected it or declared it
  /// failed.
  public var refutations: UInt64 = 0
  /// Failure verdicts discarded because this member had itself been paused, or was receiving nothing from any
  /// member.
  public var verdictsDiscarded: UInt64 = 0
  /// Membership updates sent to other members.
  public var newsSent: UInt64 = 0
  /// Total size of the membership updates sent to other members.
  public var newsBytesSent: UInt64 = 0
  /// Membership updates received, including updates that were already known.
  public var newsReceived: UInt64 = 0
  /// Membership updates dropped because their incarnation number was implausibly far ahead.
  public var newsIncredible: UInt64 = 0
  /// Signed membership records that were new and had a valid signature.
  public var factsVerified: UInt64 = 0
  /// Membership records rejected because a required signature was missing, invalid, or made with another
  /// member's key.
  public var factsRefused: UInt64 = 0
  /// Signed membership records dropped without verification, because the queue was full or their source had
  /// sent too many invalid records.
  public var factsDropped: UInt64 = 0
  /// Times a link fell so far behind that some membership updates were not sent on it.
  public var newsSkipped: UInt64 = 0
  /// Times this member synchronized its member list with a neighbour whose list differed.
  public var syncs: UInt64 = 0
  /// Members not added to the member list because it was full of live members. If this rises, raise
  /// `membership.capacity`.
  public var membersRefused: UInt64 = 0
  /// Failed or departed members evicted from the member list to make room.
  public var membersForgotten: UInt64 = 0
  /// Membership updates dropped because two live members claimed the same name.
  public var nameConflicts: UInt64 = 0

  /// Invalid round-trip times and network coordinates that were ignored.
  public var coordinatesRefused: UInt64 = 0

  // MARK: Tuples

  /// Writes and removals of tuples (key-value pairs) made on this member.
  public var tuplesWritten: UInt64 = 0
  /// Tuples from other members that were applied because they were newer than the local version.
  public var tuplesAccepted: UInt64 = 0
  /// Tuples from other members that were ignored because they were not newer than the local version.
  public var tuplesStale: UInt64 = 0
  /// Tuples refused because their key or value was too large, or they were malformed. Check that all members
  /// use the same `valueLimit`.
  public var tuplesRefusedSize: UInt64 = 0
  /// Tuples refused because their timestamp was too far in the future. A rise means that a member's clock is
  /// wrong.
  public var tuplesRefusedClock: UInt64 = 0
  /// Tuples refused because the map was full. Remove tuples, or raise the limits on all members.
  public var tuplesRefusedFull: UInt64 = 0
  /// Tuples removed because their TTL ran out.
  public var tuplesExpired: UInt64 = 0
  /// Tombstones of removed tuples that were discarded, because all members had received them or
  /// `tuples.horizon` had passed.
  public var tombstonesDropped: UInt64 = 0
  /// Tuples dropped after a long time offline because a neighbour did not store them. Applies only to
  /// a member whose store has no hashes of removed keys.
  public var tuplesYielded: UInt64 = 0
  /// Tuples sent to neighbours that were missing them, excluding broadcasts and updates between replicas. A
  /// few are normal after membership changes; many mean that a member refuses tuples.
  public var tuplesRepaired: UInt64 = 0
  /// Anti-entropy rounds that this member led because its map differed from a neighbour's. A few are normal
  /// after membership changes; many mean that a member refuses tuples.
  public var tupleSyncs: UInt64 = 0
  /// Anti-entropy rounds in which the maps differed too much to compute the difference, so the whole map was
  /// sent.
  public var tupleSyncsFailed: UInt64 = 0
  /// Coded symbols received during anti-entropy, from which the difference between two maps is computed.
  public var symbolsReceived: UInt64 = 0
  /// Times the whole map was sent to a neighbour with few or no tuples, such as a new member.
  public var tupleStreams: UInt64 = 0

  // MARK: Direct messages, requests and replies

  /// Direct messages, requests and replies sent to individual members, excluding retries.
  public var directSent: UInt64 = 0
  /// Direct messages retransmitted because no acknowledgement arrived. A rise indicates packet loss or an
  /// unreachable member.
  public var directResent: UInt64 = 0
  /// Direct messages relayed by broadcast because the recipient did not acknowledge them directly.
  public var directLetters: UInt64 = 0
  /// Direct messages whose sending ended in an error, such as a timeout.
  public var directFailed: UInt64 = 0
  /// Direct messages, requests and replies delivered to the application.
  public var directReceived: UInt64 = 0
  /// Direct messages, or fragments of large ones, that were received more than once.
  public var directDuplicates: UInt64 = 0
  /// Direct messages dropped because they were relayed by broadcast and arrived after the timeout,
  /// `DirectRules.patience`.
  public var directExpired: UInt64 = 0
  /// Fragments of large direct messages sent, including retransmissions.
  public var directPiecesSent: UInt64 = 0
  /// Fragments of large direct messages that this member had to request again. A rise indicates packet loss.
  public var directPiecesLost: UInt64 = 0
  /// Incoming large direct messages refused because they exceeded `TransferRules.limit`, or no memory was
  /// free for them yet.
  public var directRefused: UInt64 = 0
  /// Incoming large direct messages dropped before delivery, because they were cancelled or stalled, or their
  /// sender is gone.
  public var directIncomplete: UInt64 = 0
  /// Direct datagrams dropped because their sender is not a known member at that address, or this member was
  /// already talking to the maximum number of peers.
  public var droppedStrangers: UInt64 = 0
  /// Incoming requests dropped because the application does not accept requests, or too many were open.
  public var questionsDropped: UInt64 = 0
  /// Replies dropped because they arrived after the request had timed out.
  public var answersLate: UInt64 = 0

  // MARK: Large messages

  /// Large messages that this member published.
  public var transfersSent: UInt64 = 0
  /// Large messages from other members that were received completely.
  public var transfersReceived: UInt64 = 0
  /// Incoming large messages that exceeded the size limit, or for which no memory was free when they were
  /// announced.
  public var transfersRefused: UInt64 = 0
  /// Large messages that could not be transferred completely.
  public var transfersFailed: UInt64 = 0
  /// Large messages that were cancelled on this member.
  public var transfersCancelled: UInt64 = 0
  /// Large messages that arrived with a wrong checksum and were fetched again.
  public var transfersDamaged: UInt64 = 0
  /// Requests sent to neighbours for fragments of large messages.
  public var transferRequests: UInt64 = 0
  /// Fragments sent of messages that do not fit in one datagram.
  public var fragmentsSent: UInt64 = 0
  /// Fragments sent because a neighbour requested them.
  public var fragmentsRepaired: UInt64 = 0
  /// Fragments received of messages that do not fit in one datagram.
  public var fragmentsReceived: UInt64 = 0
  /// Fragments that were received more than once.
  public var fragmentsDuplicate: UInt64 = 0
  /// Fragments received for messages that were already complete, abandoned or refused.
  public var fragmentsUnwanted: UInt64 = 0
  /// Missing fragments reconstructed from parity data, without a retransmission.
  public var fragmentsRecovered: UInt64 = 0
  /// Parity fragments sent for forward error correction of large messages.
  public var paritySent: UInt64 = 0
  /// Parity fragments received for forward error correction of large messages.
  public var parityReceived: UInt64 = 0

  // MARK: Links

  /// Links to neighbours that were established.
  public var linksUp: UInt64 = 0
  /// Links to neighbours that were closed or lost, for any reason. A steady rise without membership changes
  /// suggests an unstable network.
  public var linksDown: UInt64 = 0

  /// Creates counters at zero.
  public init() {}
}
