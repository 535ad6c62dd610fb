// The promise "exactly once, or reported", for one stream.
//
// The floor passes a number in three ways: its message is delivered, a gap event names it, or it is at most the stream's
// start. The state is private, so these methods alone move it.

/// The number up to which a stream is settled, and the messages that were delivered beyond it.
struct StreamFloor: BitwiseCopyable {
  /// Reliable: every message up to here was delivered or skipped. Best effort: the highest number delivered.
  private(set) var value: UInt64 = 0
  /// The messages up to here were sent before this member first joined. All later ones are delivered or reported.
  private(set) var start: UInt64 = 0
  /// The highest number that the floor passed without its message.
  private(set) var skipped: UInt64 = 0
  /// The numbers delivered above the floor; `SequenceWindows` has a bit for each.
  private(set) var ahead: UInt32 = 0

  init() {}

  /// Continues where the stream was when it was evicted, or when an earlier run ended.
  init(resuming record: ForgottenStream) {
    (value, skipped) = (record.floor, record.isSkipped ? record.floor : 0)
  }

  /// Records that the messages up to a number were sent before this member first joined.
  mutating func raiseStart(to number: UInt64) { start = max(start, number) }

  /// Records that this node has sent the next message of its own stream.
  @inline(__always)
  mutating func didSend() { value &+= 1 }

  /// Records the delivery of a reliable message that was judged new.
  @inline(__always)
  mutating func didDeliver(_ sequence: UInt64, _ windows: inout SequenceWindows, at place: Int) {
    if sequence == value &+ 1 {
      value = sequence
      if ahead > 0 { passDelivered(&windows, at: place) }
    } else {
      windows.set(sequence, at: place)
      ahead &+= 1
    }
  }

  /// Records the delivery of a best-effort message that was judged new.
  mutating func didDeliverBestEffort(_ sequence: UInt64, _ windows: inout SequenceWindows, at place: Int) {
    if sequence > value {
      windows.unset(value &+ 1, upTo: sequence, at: place)
      value = sequence
    }
    windows.set(sequence, at: place)
  }

  /// Records that an earlier run delivered a range. Only one that the floor has reached may exceed the window.
  mutating func didDeliver(
    earlier range: ClosedRange<UInt64>, _ windows: inout SequenceWindows, at place: Int
  ) {
    guard range.lowerBound > value &+ 1 else {
      _ = pass(through: range.upperBound, &windows, at: place)
      return
    }
    for sequence in range where !windows.contains(sequence, at: place) {
      didDeliver(sequence, &windows, at: place)
    }
  }

  /// Skips the missing messages up to a number, and reports them. Below the start it stops there, and reports nothing.
  ///
  /// - Parameter last: A number above the floor.
  mutating func skip(
    through last: UInt64, of origin: UInt64, _ windows: inout SequenceWindows, at place: Int,
    reportingTo events: inout [Event]
  ) -> GivenUpMessages {
    let isHistory: Bool = value < start
    let range: ClosedRange<UInt64> = value &+ 1...(isHistory ? min(last, start) : last)
    let missing: UInt64 = pass(through: range.upperBound, &windows, at: place)
    skipped = range.upperBound
    if !isHistory {
      events.append(.gap(origin: MemberID(origin), first: range.lowerBound, last: last, missing: missing))
    }
    return GivenUpMessages(place: place, range: range, missing: missing, isHistory: isHistory)
  }

  /// Returns the record to keep when the stream is evicted. It passes the numbers up to the start.
  func record(of origin: UInt64, _ level: DeliveryLevel) -> ForgottenStream {
    let last: UInt64 = level == .reliable ? max(value, start) : value
    return ForgottenStream(
      origin: origin, floor: last, level: level, isSkipped: last > value || last == skipped)
  }

  /// Moves the floor up to a number, and returns how many numbers were missing.
  private mutating func pass(through last: UInt64, _ windows: inout SequenceWindows, at place: Int)
    -> UInt64
  {
    guard last > value else { return 0 }
    var (missing, sequence): (UInt64, UInt64) = (last &- value, value &+ 1)
    while sequence <= min(last, value &+ windows.width), ahead > 0 {
      if windows.contains(sequence, at: place) {
        windows.unset(sequence, at: place)
        (ahead, missing) = (ahead &- 1, missing &- 1)
      }
      sequence &+= 1
    }
    value = last
    passDelivered(&windows, at: place)
    return missing
  }

  private mutating func passDelivered(_ windows: inout SequenceWindows, at place: Int) {
    while ahead > 0, windows.contains(value &+ 1, at: place) {
      (value, ahead) = (value &+ 1, ahead &- 1)
      windows.unset(value, at: place)
    }
  }
}
