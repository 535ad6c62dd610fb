// Notices a path that drops long datagrams and passes short ones.
//
// Tunnels and firewalls do that silently (RFC 8899 §4.3). Probes are short, so the link seems healthy.

/// Compares the frames that were lost with the long ones that were sent, each time that all frames have been reported.
struct SizeWatch: BitwiseCopyable {
  /// The longest frame that is known to arrive.
  private var passing: UInt16 = Self.short
  /// Since all frames were last reported: the longer frames, the shortest and the longest of them, and the missing frames.
  private var longer: Int32 = 0
  private var lengths: (least: UInt16, greatest: UInt16) = (.max, 0)
  private var missing: Int32 = 0
  /// The times in a row that exactly the longer frames were missing.
  private var strikes: UInt8 = 0

  /// The length that is assumed to pass: the least `datagramLimit`.
  private static var short: UInt16 { 512 }
  /// The strikes that prove it. Chosen here: where half of all frames are lost, chance gives each one in four.
  private static var strikeLimit: UInt8 { 12 }

  init() {}

  /// Whether the path has proved to drop long frames.
  var hasFound: Bool { strikes == Self.strikeLimit }

  /// Records a frame that was sent.
  @inline(__always)
  mutating func didSend(length: Int) {
    guard length > Int(passing) else { return }
    longer &+= 1
    let length = UInt16(truncatingIfNeeded: length)
    lengths = (min(lengths.least, length), max(lengths.greatest, length))
  }

  /// Handles a report.
  ///
  /// - Parameter isLast: Whether it covers all frames that elicit one.
  /// - Returns: A length that the path drops, when that has just been proven.
  mutating func onReport(missing more: Int, isLast: Bool) -> Int? {
    missing &+= Int32(truncatingIfNeeded: more)
    guard isLast, longer > 0 || missing != 0 else { return nil }
    defer { (longer, lengths, missing) = (0, (.max, 0), 0) }
    guard missing == longer else {
      // After other losses nothing is known: the path may have changed.
      passing = missing > longer ? Self.short : max(passing, missing <= 0 ? lengths.greatest : lengths.least)
      if strikes < Self.strikeLimit { strikes = 0 }
      return nil
    }
    guard strikes < Self.strikeLimit else { return nil }
    strikes += 1
    return strikes == Self.strikeLimit ? Int(lengths.least) : nil
  }
}

extension Notice.Kind {
  /// The network path to a neighbour passes small datagrams but drops large ones, which indicates a small
  /// MTU. `count` is a size in bytes that is dropped.
  ///
  /// Raise the MTU of the path, or set a smaller `datagramLimit` (`--datagram-size`) on all members.
  public static let datagramsTooLong: Notice.Kind = Notice.Kind("datagramsTooLong") { notice in
    """
    datagrams of \(notice.count ?? 0) bytes do not reach \(notice.place), but smaller ones do: raise the MTU \
    of that path, or set a smaller datagramLimit (--datagram-size) on all members
    """
  }
}
