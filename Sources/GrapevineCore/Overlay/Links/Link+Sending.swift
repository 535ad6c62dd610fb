// Sending on a link: when frames may leave, which of them carry a probe, and what reports and their absence mean.

/// The wait for a report on a link.
struct ReportWatch: BitwiseCopyable {
  /// Whether the other end may delay reports for long, because it expects more frames.
  var expectsLateReports: Bool = false
  /// Whether the next frame must carry a probe: a report is overdue, or `QueueCheck` asks.
  var needsProbe: Bool = false
  /// Whether the next sample is passed on to the node's other parts.
  fileprivate var isSampleWanted: Bool = false
  /// When the wait began.
  fileprivate var since: Instant = Instant()
  /// When the last frame with a probe was sent, and when the last sample was requested for the other parts.
  fileprivate var probedAt: Instant = Instant()
  fileprivate var wantedAt: Instant = Instant()

  /// Begins the wait anew.
  mutating func restart(now: Instant) { since = now }
}

/// What the node's other parts learn from a report.
struct LinkFindings {
  /// Whether the round trip was measured.
  var isMeasured: Bool = false
  /// Whether the report had any sample, also one that only the path has asked for.
  var hasSample: Bool = false
  /// Whether the other end lacks a frame.
  var hasHole: Bool = false
  /// A length of datagrams that the path drops.
  var tooLong: Int?
}

// The window.
extension Link {
  /// Frames with urgent messages that may be in flight beyond the window. Chosen here: half of the least receive buffer.
  private static var urgentFrames: Int { 8 }

  /// Whether a frame with urgent messages may leave now.
  var mayHurry: Bool {
    sent.hasRoom(extra: Self.urgentFrames, on: path)
      && path.room > -Self.urgentFrames * CongestionWindow.datagram
  }

  /// Returns the part of an agenda that may be sent now, and sets `resumeAt` for payload that waits for pacing.
  ///
  /// Fragments leave an eighth of the window to messages, unless it is their turn to go first.
  @inline(__always)
  mutating func admit(_ agenda: Agenda, isFragmentFirst: Bool = false, now: Instant) -> Agenda {
    resumeAt = .never
    guard agenda.has(.payload) else { return agenda }
    guard path.room > 0, sent.hasRoom(on: path) else { return agenda - .payload }
    let hasShare =
      path.inFlight < path.windowSize - path.windowSize / 8
      && sent.hasRoom(extra: -sent.inFlight / 8, on: path)
    let allowed = hasShare || isFragmentFirst ? agenda : agenda - .fragments
    guard allowed.has(.payload), !path.isPaced(now: now) else { return allowed }
    resumeAt = path.resumesAt
    return agenda - .payload
  }
}

// The length of frames.
extension Link {
  /// Whether datagrams leave so fast that the system gets several at once.
  @inline(__always)
  var sendsTrains: Bool { path.allowsTrains }

  /// The length of the next frame with payload to a member of this host; 0 for others. Four fit into each window.
  @inline(__always)
  var longFrame: Int {
    guard sent.grant.longest > 0, !sizes.hasFound else { return 0 }
    return min(Int(sent.grant.longest), min(path.windowSize, sent.nearLimit &* CongestionWindow.datagram) / 4)
  }
}

// Probes that ride along.
extension Link {
  /// The time after which a busy link is measured for the other parts. Idle ones are probed anyway. Chosen here: one
  /// acknowledgement more in so long a time costs nothing.
  private static var sampleInterval: Nanoseconds { 5_000_000_000 }

  private func isSampleDue(now: Instant) -> Bool {
    watch.wantedAt == Instant()
      || now >= watch.wantedAt + (path.roundTrip.isMeasured ? Self.sampleInterval : path.timeout)
  }

  /// Whether the next frame that elicits a report should carry a probe.
  @inline(__always)
  func wantsProbe(now: Instant) -> Bool { sent.needsProbe(on: path) || isSampleDue(now: now) }

  /// Whether a request should carry a probe. A node that only receives learns no other way that a queue delays its answers.
  func isUnmeasured(now: Instant) -> Bool { now >= watch.probedAt + path.roundTrip.mean }

  /// Records a frame that elicits a report.
  @inline(__always)
  mutating func didSend(length: Int, hasProbe: Bool, now: Instant) {
    if !sent.isWaiting { watch.since = now }
    if hasProbe {
      (watch.needsProbe, watch.probedAt) = (false, now)
      if probes.count > 0 || isSampleDue(now: now) { (watch.isSampleWanted, watch.wantedAt) = (true, now) }
    }
    sent.didSend(bytes: length &+ Path.headers, hasProbe: hasProbe, now: now)
    path.didSend(bytes: length &+ Path.headers, now: now)
    sizes.didSend(length: length)
  }

  /// Records a frame that elicits none.
  mutating func didSendSilent(length: Int) {
    sent.didSendSilent()
    sizes.didSend(length: length)
  }
}

// Reports.
extension Link {
  /// Handles the other end's report: the highest number and the count of the frames that it received, both modulo 2^16.
  ///
  /// - Parameter sharers: The links of this node whose queues are probably one, this one included.
  mutating func onAcknowledge(highest: UInt16, count: UInt16, sharers: Int = 1, now: Instant) -> LinkFindings
  {
    var findings = LinkFindings()
    guard let report = sent.onReport(highest: highest, count: count, on: path, now: now) else {
      return findings
    }
    sent.grant = WindowGrant()
    if let sample = report.sample {
      path.measure(sample, now: now)
      findings.hasSample = true
      (findings.isMeasured, watch.isSampleWanted) = (watch.isSampleWanted, false)
    }
    path.didResolve(report.outcome, sharers: sharers, now: now)
    if report.frames > 0 { watch.since = now }
    findings.hasHole = report.missing > 0
    findings.tooLong = sizes.onReport(missing: report.missing, isLast: !sent.isWaiting)
    return findings
  }

  /// Returns when a report is overdue; `never` while none is awaited, or probes are under way.
  ///
  /// - Parameter delay: The time for which the other end usually delays a report.
  @inline(__always)
  func reportDeadline(delay: Nanoseconds) -> Instant {
    guard sent.isWaiting, probes.count == 0, !probes.isPending, !watch.needsProbe else { return .never }
    // The probes of a silent link follow each other at `probeTime`, so the backoff ends there.
    guard !sent.awaitsProbe || path.inFlight < path.windowSize / 2 else {
      return watch.since + min(path.timeout, probeTime)
    }
    let late = watch.expectsLateReports && !sent.awaitsProbe ? DigestPace.longestAcknowledgeDelay : 0
    return watch.since + max(probeTime, path.roundTrip.timeout + delay) + late
  }

  /// Schedules a probe, because a report is overdue (RFC 9002 §6.2.4). Its answer shows which frames were lost.
  mutating func didTimeOut(now: Instant) {
    path.didTimeOut()
    watch.since = now
    // Nothing was received for long: the peer may be down.
    if now >= lastHeard + probeTime { suspect(now: now) } else { watch.needsProbe = true }
  }
}

extension Links {
  /// Returns how many links fill a queue, if the one in a slot does: neighbours whose delays rise together are probably behind
  /// one bottleneck (RFC 8382 §1.1).
  @inline(__always)
  func sharers(with slot: Int, now: Instant) -> Int {
    guard self[slot].path.isQueueing(now: now) else { return 1 }
    var count = 0
    for other in up where self[other].path.isQueueing(now: now) { count += 1 }
    return max(1, count)
  }

  /// The longest round trip of any link; 0 without a link.
  var longestRoundTrip: Nanoseconds { up.reduce(0) { max($0, self[$1].path.roundTrip.mean) } }

  /// The longest timeout of any link; 0 without a link.
  var longestTimeout: Nanoseconds { up.reduce(0) { max($0, self[$1].path.roundTrip.timeout) } }
}
