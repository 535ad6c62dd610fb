// Notices about wrong clocks.

extension Notice.Kind {
  /// A clock is ahead by `amount`: that of `member`, whose tuples are refused here, or this node's own.
  public static let clockAhead = Notice.Kind("clockAhead") { notice in
    notice.member == nil
      ? "this node's clock is \(notice.amountText) ahead of its neighbours' clocks: tuples may wait until it is "
        + "set right"
      : "the clock of \(notice.label) is \(notice.amountText) ahead of this one's: its tuples are accepted here once both agree"
  }

  /// A clock is behind by `amount`: that of `member`, which refuses the tuples of others, or this node's own.
  public static let clockBehind = Notice.Kind("clockBehind") { notice in
    notice.member == nil
      ? "this node's clock is \(notice.amountText) behind its neighbours' clocks: tuples may wait until it is "
        + "set right"
      : "the clock of \(notice.label) is \(notice.amountText) behind this one's: tuples of others are accepted there once both agree"
  }

  /// This node's clock was wrong and agrees with its neighbours' clocks again.
  public static let clockRight = Notice.Kind("clockRight") { _ in
    "this node's clock agrees with its neighbours' clocks again"
  }
}

extension Notice {
  /// Returns the notice for a clock that is off by `lead` milliseconds; positive means ahead.
  static func clock(of run: UInt64? = nil, lead: Int64) -> Notice {
    Notice(
      lead > 0 ? .clockAhead : .clockBehind, member: run.map { MemberID($0) },
      amount: .seconds(Int64(clamping: (lead.magnitude + 500) / 1_000)))
  }
}
