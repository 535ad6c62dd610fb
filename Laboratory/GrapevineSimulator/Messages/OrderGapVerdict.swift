// Judges whether a member had a reason to deliver a message without its dependencies. "Order" in Docs/faults.md lists the reasons.

import GrapevineCore

/// An `orderGap` that a member reported.
struct ReportedOrderGap {
  var life: Int
  var time: Instant
  /// The message that was delivered, unless the node itself sent it.
  var passing: Int?
  /// A message that was sent no later than the delivered one. An internal message may leave long before the message that it precedes.
  var earliest: Int?
  /// The missing message. It stands for all earlier messages of its sender.
  var missing: MessageID
}

/// The verdict on the `orderGap` events of a history whose faults have ended.
struct OrderGapVerdict {
  /// Seconds for which a member without a timeout waits for a message that no neighbour has announced.
  private static let longestWait: Double = 120

  private let history: MessageHistory
  private let limits: RunLimits
  /// By sender, its messages.
  private var streams: [MemberID: [Int]] = [:]
  /// By sender, the first `orderGap` of each life that named one of its messages.
  private var firstGaps: [MemberID: [Int: ReportedOrderGap]] = [:]

  init(_ history: MessageHistory, _ limits: RunLimits) {
    (self.history, self.limits) = (history, limits)
    for (index, message) in history.messages.enumerated() {
      streams[message.id.origin, default: []].append(index)
    }
    for gap in history.orderGaps.reversed() { firstGaps[gap.missing.origin, default: [:]][gap.life] = gap }
  }

  /// Fails each `orderGap` that has none of the documented reasons.
  func judge(into verdict: inout Verdict) {
    let reasons: [OracleException?] = history.orderGaps.map(reason)
    // A member that stops waiting for one dependency delivers the message, and names all its missing dependencies.
    var released: [[Int]: OracleException] = [:]
    for (gap, reason) in zip(history.orderGaps, reasons) {
      if let reason, let passing = gap.passing { released[[gap.life, passing]] = reason }
    }
    for (gap, reason) in zip(history.orderGaps, reasons) {
      if let exception = reason ?? gap.passing.flatMap({ released[[gap.life, $0]] }) {
        verdict.exceptions.add(exception)
        continue
      }
      let passing: String = gap.passing.map(history.name) ?? "an internal message"
      verdict.failures.add(
        .needlessOrderGap,
        "member \(history.lives[gap.life].member) got \(passing) at \(gap.time.text), "
          + "without number \(gap.missing.sequence) of \(gap.missing.origin)")
    }
  }

  private func reason(for gap: ReportedOrderGap) -> OracleException? {
    let life: MemberLife = history.lives[gap.life]
    if life.firstLosses[gap.missing.origin] ?? .max <= gap.missing.sequence { return .dependencyLost }
    let stream: [Int] = streams[gap.missing.origin] ?? []
    if let first = stream.first, !history.isAfterJoin(first, of: gap.life) { return .dependencyIsHistory }
    let rules: OrderRules = limits.configuration.order
    let isRetaining: Bool = limits.retainingMembers.contains(life.member)
    let hasTimeout: Bool = !isRetaining || rules.patience != OrderRules().patience
    let patience: Double = hasTimeout ? Double(rules.patience.asNanoseconds) / 1e9 : Self.longestWait
    let sentAt: Instant? = (gap.earliest ?? stream.first).map { history.messages[$0].sentAt }
    if gap.time >= (sentAt ?? Instant()).moved(by: patience) { return .patienceExpired }
    if rules.holdBackMessages != OrderRules().holdBackMessages || !isRetaining && mayBeFull(at: gap) {
      return .holdBackFull
    }
    let missedAt: Instant =
      stream.last { history.messages[$0].id.sequence <= gap.missing.sequence }.map {
        history.messages[$0].sentAt
      } ?? .never
    let hasWaited: Bool = gap.time >= missedAt + 2 * limits.configuration.gapPatience.asNanoseconds
    // A member that has joined since then does not wait for the message either.
    if hasWaited, history.lives.contains(where: { $0.joinedAt > missedAt && $0.joinedAt < gap.time }) {
      return .anotherMemberWentOn
    }
    let wentOn: Bool = history.lives.indices.contains { other in
      other != gap.life
        && (firstGaps[gap.missing.origin]?[other]?.time ?? .never < gap.time
          || history.lives[other].firstLosses[gap.missing.origin] ?? .max <= gap.missing.sequence)
    }
    return wentOn ? .anotherMemberWentOn : nil
  }

  /// Whether enough messages were waiting to fill half of a hold-back buffer that has grown to its limit.
  ///
  /// Messages of other topics wait in the buffer too, so all count that were sent after the oldest waiting message.
  private func mayBeFull(at gap: ReportedOrderGap) -> Bool {
    let waiting: Range<Int> = (0..<history.messages.boundary { $0.sentAt > gap.time }).drop {
      history.lives[gap.life][$0].deliveredAt == .never || history.lives[gap.life][$0].deliveredAt < gap.time
    }
    return waiting.count > 4 * limits.configuration.sequenceWindow
      || waiting.reduce(0) { $0 + history.messages[$1].shape.length } > 2 * limits.configuration.logBytes
  }
}
