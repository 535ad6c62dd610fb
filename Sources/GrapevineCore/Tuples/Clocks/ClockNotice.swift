// Notices about wrong clocks.

extension Notice.Kind {
  /// The clock of `member` is ahead by `amount`, so this member refuses its tuples until the clocks agree. If
  /// `member` is absent, this member's own clock is ahead.
  ///
  /// Correct the clock, for example with NTP. `--clock-skew` sets how much difference is tolerated.
  public static let clockAhead: Notice.Kind = Notice.Kind("clockAhead") { notice in
    if notice.member == nil {
      """
      this member's clock is \(notice.amountText) ahead of its neighbours' clocks: tuples may not replicate \
      until you correct it
      """
    } else {
      """
      the clock of \(notice.label) is \(notice.amountText) ahead of this member's clock: its tuples are \
      refused here until the clocks agree
      """
    }
  }

  /// The clock of `member` is behind by `amount`, so that member refuses new tuples until the clocks agree.
  /// If `member` is absent, this member's own clock is behind.
  ///
  /// Correct the clock, for example with NTP. `--clock-skew` sets how much difference is tolerated.
  public static let clockBehind: Notice.Kind = Notice.Kind("clockBehind") { notice in
    if notice.member == nil {
      """
      this member's clock is \(notice.amountText) behind its neighbours' clocks: tuples may not replicate \
      until you correct it
      """
    } else {
      """
      the clock of \(notice.label) is \(notice.amountText) behind this member's clock: it refuses other \
      members' tuples until the clocks agree
      """
    }
  }

  /// This member's clock was wrong, and now agrees with its neighbours' clocks again.
  ///
  /// No action is needed.
  public static let clockRight: Notice.Kind = Notice.Kind("clockRight") { _ in
    "this member's clock agrees with its neighbours' clocks again"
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
