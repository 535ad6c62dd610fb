// A run that announces a name with another identity than the name's. Its neighbours do not list it, and it cannot see that.
//
//   CONFLICT   0 0x44  run(8)        as a broadcast on the system lane

extension SystemMessage {
  /// The sender has refused the identity of a run.
  static let conflict: UInt8 = 0x44
}

/// The runs whose identities this node has refused.
struct IdentityConflicts {
  /// The one that is still to be reported, and the index of the member whose name it uses.
  private var pending: (run: UInt64, place: Int)?
  /// The last one that was reported.
  private var reported: UInt64 = 0
  private var reports: LeakyBucket = LeakyBucket()
  /// Whether this node knows that others refuse its own.
  private var isRefused: Bool = false

  /// The time between further reports, as of a machine that restarts repeatedly. Chosen here: the first ones have said what
  /// to do.
  private static var interval: Nanoseconds { 600_000_000_000 }
  private static var burst: UInt64 { 16 }

  mutating func didRefuse(_ run: UInt64, at place: Int, now: Instant) {
    guard run != reported, pending == nil, reports.pay(interval: Self.interval, burst: Self.burst, now: now)
    else {
      return
    }
    (pending, reported) = ((run, place), run)
  }

  mutating func take() -> (run: UInt64, place: Int)? { pending.take() }

  /// Records that this node's identity is refused, and returns whether that is new.
  mutating func didHearOfOwn() -> Bool {
    defer { isRefused = true }
    return !isRefused
  }
}

extension Node {
  /// Reports a refused identity here, and to its member.
  mutating func reportConflict(_ run: UInt64, at place: Int, now: Instant, into effects: inout Effects) {
    effects.add(Notice(.identityConflict, member: MemberID(run), name: membership.table.member(place)?.name))
    withUnsafeTemporaryAllocation(byteCount: SystemMessage.header + 8, alignment: 8) { bytes in
      var writer = Writer(bytes)
      writer.write(UInt16(SystemMessage.conflict))
      writer.write(run)
      try? broadcast(system: writer.written(from: 0), now: now)
    }
  }

  /// Handles CONFLICT.
  mutating func onConflict(_ payload: UnsafeRawBufferPointer, into effects: inout Effects) {
    var cursor = Cursor(
      RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: payload[SystemMessage.header...])))
    guard let run = try? cursor.read(UInt64.self) else {
      counters.droppedInvalid &+= 1
      return
    }
    if run == identity.value, membership.signing.conflicts.didHearOfOwn() {
      effects.add(Notice(.identityConflict))
    }
  }
}

extension Notice.Kind {
  private static let identityRemedy: String =
    "restore its identity file, or stop it, run 'grapevine forget NAME' on another member, and start it again"

  /// `member` is excluded from the member list, because its name is already known with a different signing
  /// identity. If `member` is absent, the excluded member is this one.
  ///
  /// Restore the member's identity file. If the file is lost, stop the member, run `grapevine forget NAME` on
  /// another member, and start it again.
  public static let identityConflict: Notice.Kind = Notice.Kind("identityConflict") { notice in
    if notice.member == nil {
      """
      other members do not list this member, because they know its name with another identity: \
      \(identityRemedy)
      """
    } else {
      "\(notice.label) is not listed, because its name is known with another identity: \(identityRemedy)"
    }
  }
}
