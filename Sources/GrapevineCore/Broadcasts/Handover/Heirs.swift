// Finds the neighbours that stay when this node leaves.
//
//   LEAVING   0x2d   the sender has begun to leave
//   STAYING   0x2e   the answer of a member that is connected, and has not begun to leave
//
// An heir begins its own leave later than the node that it answered, so no two members hand a message to each other.

extension MessageKind {
  static let leaving: UInt8 = 0x2d
  static let staying: UInt8 = 0x2e
}

/// The neighbours that have said whether they stay.
struct Heirs {
  private var answered: SlotSet = []
  /// The links whose other end has begun to leave.
  private(set) var leaving: SlotSet = []
  /// The links with a LEAVING or a STAYING to send.
  private(set) var pending: SlotSet = []
  private var asked: SlotSet = []
  /// When the neighbours that have not answered are asked again.
  private(set) var askAt: Instant = .never

  /// The links whose other end stays.
  var staying: SlotSet { answered - leaving }

  /// Asks the neighbours that have not answered: new ones at once, and others after a timeout.
  mutating func ask(_ slots: SlotSet, timeout: Nanoseconds, now: Instant) {
    if now >= askAt { (asked, askAt) = ([], .never) }
    let due: SlotSet = slots - answered - asked
    guard !due.isEmpty else { return }
    (pending, asked, askAt) = (pending | due, asked | due, min(askAt, now + timeout))
  }

  /// Handles LEAVING.
  ///
  /// - Parameter stays: Whether this node is connected, has not begun to leave, and needs no history from there.
  mutating func onLeaving(_ slot: Int, stays: Bool) {
    leaving.insert(slot)
    if stays { pending.insert(slot) }
  }

  /// Handles STAYING.
  mutating func onStaying(_ slot: Int) { answered.insert(slot) }

  mutating func linkDown(_ slot: Int) {
    let gone: SlotSet = SlotSet(slot)
    (answered, leaving, pending, asked) = (answered - gone, leaving - gone, pending - gone, asked - gone)
  }

  /// Writes the pending question or answer of a link.
  mutating func write(_ slot: Int, isLeaving: Bool, to writer: inout Writer) {
    guard pending.contains(slot), writer.remaining > 0 else { return }
    writer.write(isLeaving ? MessageKind.leaving : MessageKind.staying)
    pending.remove(slot)
  }
}
