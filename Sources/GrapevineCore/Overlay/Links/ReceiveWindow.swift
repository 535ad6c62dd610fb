// Divides the receive buffer among the links that are busy.
//
//   WINDOW   0x2a  datagrams(v)  longest(v)  port(2)        behind an ACKNOWLEDGE
//
// The handshake gives each link an equal share, which suffices when all are busy. Mostly one or two are, and these get the whole
// buffer between them. A busy link that pauses keeps a smaller grant, so the grants can add up to twice the buffer until the next survey.
// A WINDOW counts until the next ACKNOWLEDGE, so a lost one needs no repair.

extension MessageKind {
  /// More room than the handshake has announced.
  static let window: UInt8 = 0x2a
}

/// What a busy link may send.
struct WindowGrant: BitwiseCopyable {
  /// The datagrams that the receiver's buffer holds for it; 0 without a grant.
  var datagrams: UInt16 = 0
  /// The longest frame that the receiver accepts from this host; 0 for a sender elsewhere.
  var longest: UInt16 = 0

  /// - Parameter port: That of the receiver's socket. A sender that knows it by another one reaches it through a proxy.
  func write(port: UInt16, to writer: inout Writer) {
    writer.write(MessageKind.window)
    writer.writeVariable(UInt64(datagrams))
    writer.writeVariable(UInt64(longest))
    writer.write(port)
  }
}

extension WindowGrant {
  /// - Parameter port: Where this node sends to; nil unless that is on this host.
  init(from cursor: inout Cursor, port: UInt16?) throws(DecodeError) {
    datagrams = UInt16(min(try cursor.readVariable(), UInt64(SentFrames.greatestWindow)))
    let offered: UInt64 = min(try cursor.readVariable(), UInt64(Frame.longestOnHost))
    longest = try cursor.read(UInt16.self) == port ? UInt16(offered) : 0
  }
}

/// What one link has brought of late.
struct LinkLoad: BitwiseCopyable {
  /// What the other end is told with each acknowledgement.
  fileprivate(set) var grant: WindowGrant = WindowGrant()
  /// The bytes since the last survey, as `add` weighs them.
  fileprivate var bytes: UInt32 = 0
  /// The smoothed share of its grant that it uses.
  fileprivate var use: Float = 0
  /// When it last used a quarter of its share.
  fileprivate var usedAt: Instant?

  init() {}

  /// Counts a frame. From half a datagram on, it counts as a full datagram. Short frames count for little: they hold
  /// acknowledgements and digests, whereas a sender that waits for room fills its frames.
  @inline(__always)
  mutating func add(bytes count: Int) {
    bytes &+= UInt32(truncatingIfNeeded: max(count, min(2 * count, CongestionWindow.datagram)))
  }
}

/// The receive buffer of a node.
struct ReceiveWindow {
  /// The datagrams that a link may use unless it is told more.
  let share: UInt64
  private let size: Int
  private var surveyedAt: Instant = Instant()
  private var hasWarned: Bool = false

  /// The time for which a link counts as busy. Chosen here: longer than the gaps between the bursts of a far sender.
  private static var busyTime: Nanoseconds { 2_000_000_000 }
  /// After this pause plus four round trips, a busy link no longer reduces the grants of others. Chosen here: five surveys.
  private static var pause: Nanoseconds { 5 * SentFrames.readingPause }
  /// The time over which the use of a grant is smoothed, and the use that is reported. Chosen here: a full window after 3 s.
  private static var useTime: Double { 2e9 }
  private static var fullUse: Float { 0.75 }

  init(datagrams: Int, links: Int) {
    (size, share) = (min(max(16, datagrams), SentFrames.greatestWindow), UInt64(max(16, datagrams / links)))
  }

  @inline(__always)
  func isSurveyDue(now: Instant) -> Bool { now >= surveyedAt + SentFrames.readingPause }

  /// Gives the buffer to the links that use a quarter of their share or more.
  ///
  /// At the start of a flood, all neighbours forward copies until the tree has formed. The one link that remains must not share the
  /// buffer with them for all of `busyTime`.
  ///
  /// - Returns: The first link that is found to be limited by the buffer, once.
  mutating func survey(_ links: borrowing LinkTable, up: SlotSet, host: HostFacts, now: Instant) -> Int? {
    let elapsed: Double = Double(now.since(surveyedAt))
    surveyedAt = now
    var (busy, sending, limited): (SlotSet, SlotSet, Int?) = ([], [], nil)
    for slot in up {
      let link: UnsafeMutablePointer<Link> = links.pointer(to: slot)
      var load: LinkLoad = link.pointee.load
      // Full datagrams in a nanosecond.
      let rate: Double = Double(load.bytes) / Double(CongestionWindow.datagram) / elapsed
      if 4 * rate * Double(SentFrames.readingPause) >= Double(share) { load.usedAt = now }
      let allowed: Double = SentFrames.rate(granted: Int(load.grant.datagrams), link.pointee.path.roundTrip)
      let use: Float = load.grant.datagrams > 0 ? Float(rate / allowed) : 0
      load.use += (use - load.use) * Float(min(1, elapsed / Self.useTime))
      if load.use >= Self.fullUse, !hasWarned { (limited, hasWarned) = (slot, true) }
      if let usedAt = load.usedAt, now < usedAt + Self.busyTime {
        busy.insert(slot)
        if now < usedAt + Self.pause + 4 * link.pointee.path.roundTrip.least { sending.insert(slot) }
      }
      (load.bytes, load.grant) = (0, WindowGrant())
      link.pointee.load = load
    }
    for slot in busy {
      let link: UnsafeMutablePointer<Link> = links.pointer(to: slot)
      link.pointee.load.grant = WindowGrant(
        datagrams: UInt16(size / (sending.contains(slot) ? sending : busy).count),
        longest: host.has(link.pointee.endpoint) ? UInt16(Frame.longestOnHost) : 0)
    }
    return limited
  }
}

extension Notice.Kind {
  /// A neighbour could send faster if this member's socket receive buffer were larger. This is reported once
  /// after each start.
  ///
  /// On Linux, raise `net.core.rmem_max`. If `receiveBufferBytes` (4 MiB by default) is the smaller of the
  /// two, raise that setting. Then restart this member.
  public static let receiveBufferLimits: Notice.Kind = Notice.Kind("receiveBufferLimits") { notice in
    """
    the receive buffer limits how fast \(notice.place) can send to this member: raise net.core.rmem_max on \
    Linux, or receiveBufferBytes (4194304 by default) if that is smaller, and restart this member
    """
  }
}
