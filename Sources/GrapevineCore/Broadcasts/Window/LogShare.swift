// The room that a stream still has in the log.
//
// The shares of the log move with each message. To look at them for every one costs as much as logging it, so the room for
// the next messages of a stream is found at once.

/// Room in the log for the next messages of one stream. It counts until another stream adds a message.
struct LogShare: BitwiseCopyable {
  /// The index of the stream; -1 when nobody has looked.
  private var place = -1
  private var messages = 0
  private var bytes = 0

  /// No room that is known of.
  init() {}

  /// The room that a part of the log has for a stream.
  ///
  /// - Parameters:
  ///   - needed: The messages of the stream that the log needs already.
  ///   - neededBytes: Their bytes.
  init(
    of place: Int, _ part: LogPart, in log: borrowing MessageLog, needed: UInt32,
    _ neededBytes: UInt32
  ) {
    self.place = place
    messages = Self.room(part, free: log.free.messages, of: log.messageCount, used: needed)
    // Not around the end of the ring, where bytes are left out.
    bytes = min(
      log.bytesToEnd, Self.room(part, free: log.free.bytes, of: log.byteCount, used: neededBytes))
  }

  /// Returns the messages, or bytes, that may be added. Each reduces the free space, and so makes the stream's part smaller.
  private static func room(_ part: LogPart, free: UInt64, of all: Int, used: UInt32) -> Int {
    let (reserve, limit) = (part.reserve &* UInt64(all) / 8 + 1, part.halves &* free)
    guard free > reserve, limit > 2 * UInt64(used) else { return 0 }
    return Int(min(free - reserve, (limit - 2 * UInt64(used)) / (part.halves + 2)))
  }

  /// Whether there is room for another message of a stream.
  @inline(__always)
  func covers(_ length: Int, of place: Int) -> Bool {
    place == self.place && messages > 0 && length <= bytes
  }

  /// Uses the room for a message.
  @inline(__always)
  mutating func use(_ length: Int) {
    messages &-= 1
    bytes &-= length
  }
}

/// The part of the log that a message may use.
struct LogPart {
  /// How many halves of what is free its stream may have there already.
  var halves: UInt64
  /// Eighths of the log that stay free for others.
  var reserve: UInt64
  /// The stream's messages that do not count against its share.
  var exempt: UInt32 = 0

  /// The part for our own messages, for those of others, and for those behind a missing one.
  static var own: LogPart { LogPart(halves: 1, reserve: 2) }
  static var others: LogPart { LogPart(halves: 4, reserve: 1) }
  static var behindHole: LogPart { LogPart(halves: 2, reserve: 2) }

  /// Returns the part for the next message of another member's stream.
  ///
  /// The stream's messages behind a missing one do not count, since neighbours with the same hole cannot confirm them.
  static func next(ahead: UInt32) -> LogPart {
    LogPart(halves: others.halves, reserve: others.reserve, exempt: ahead)
  }
}

extension MessageStore {
  @inline(__always)
  func hasRoom(for length: Int, of place: Int, _ part: LogPart) -> Bool {
    log.hasRoom(for: length) && hasShare(of: place, part)
  }

  @inline(__always)
  func hasShare(of place: Int, _ part: LogPart) -> Bool {
    guard part.reserve > 0 else { return true }
    let free = log.free
    guard free.messages &* 8 >= part.reserve &* UInt64(log.messageCount),
      free.bytes &* 8 >= part.reserve &* UInt64(log.byteCount)
    else { return false }
    let used: (messages: UInt64, bytes: UInt64) = use(of: place, without: part.exempt)
    return used.messages &* 2 <= part.halves &* free.messages && used.bytes &* 2 <= part.halves &* free.bytes
  }

  /// Returns the needed messages of a stream, and their bytes, without some messages of its mean length.
  @inline(__always)
  func use(of place: Int, without exempt: UInt32) -> (messages: UInt64, bytes: UInt64) {
    let (messages, bytes): (UInt64, UInt64) = (UInt64(self[place].needed), UInt64(self[place].neededBytes))
    guard exempt > 0, messages > 0 else { return (messages, bytes) }
    let rest: UInt64 = messages - min(messages, UInt64(exempt))
    return (rest, bytes * rest / messages)
  }

  /// Returns how many next messages of a stream may use the eighth of the log that `LogPart.others` leaves free.
  ///
  /// Half of that reserve is for streams of which neighbours lack few messages, since full logs elsewhere wait for these streams.
  /// With a single message each, they would advance by one in a round trip, whatever the size of the log. The other half keeps room
  /// for one message of each stream. A new neighbour may need the whole log, so that even less is free. The streams with missing
  /// messages then divide what is free, and that grows with each exchange.
  ///
  /// - Parameters:
  ///   - ahead: The stream's messages behind a missing one.
  ///   - incomplete: The number of streams with missing messages.
  @inline(__always)
  func reservedRoom(for length: UInt64, of place: Int, ahead: UInt32, incomplete: Int) -> UInt64 {
    func spare(_ free: UInt64, of all: Int) -> UInt64 {
      let half: UInt64 = UInt64(all) / 16
      return free >= half ? min(free - half, half) : free / UInt64(max(1, incomplete))
    }
    let messages: UInt64 = spare(log.free.messages, of: log.messageCount)
    let share: UInt64 = max(1, min(messages, spare(log.free.bytes, of: log.byteCount) / max(1, length)))
    let unconfirmed: UInt64 = use(of: place, without: ahead).messages
    // Each message counts against the share, and also makes the share smaller.
    return (share - min(share, unconfirmed) + 1) / 2
  }

  /// Whether the log accepts messages behind a stream's first missing one.
  func hasRoomBehindHole(in place: Int) -> Bool { hasShare(of: place, .behindHole) }
}
