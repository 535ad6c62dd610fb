// The messages that a member has taken, as bytes: the file `DIR/messages`.
//
// All numbers are unsigned and big-endian.
//
//   bytes   content
//   8       magic: "GVMSGSV2"; after "GVMSGSV1" the third of the following is missing
//   1       1 when the run that wrote it had ended and noted all, else 0
//   8       when it was written, in milliseconds since 1970
//   8       how long the machine had run then, in milliseconds: times of day may jump
//   8       when the member first joined, in milliseconds since 1970; 0 when it has not
//   4       the number of origins
//           for each origin:
//   8         its run
//   8         the number up to which all of its messages were taken
//   2         the number of ranges beyond that
//   16          for each range: its first and its last number
//   4       the number of members that had failed; this and the following may be missing
//           for each of them:
//   8         its id
//   8         since when, in milliseconds since 1970
//   8       milliseconds since the end of a run whose last deliveries are unknown; 100 years or missing when there was none
//   8       the number that ties it to `DIR/marks`; missing in the files of 0.4.0 and earlier
//   8       FNV-1a of all bytes before, as in `SnapshotFormat`
//
// Programs up to 0.3.0 ignore what follows the origins, and 0.4.0 the last number.

import GrapevineCore
import GrapevineTransport

extension MachineTime {
  /// The present.
  static var now: MachineTime {
    MachineTime(
      timeOfDay: WallClock.milliseconds(), uptime: MonotonicClock.now().nanoseconds / 1_000_000)
  }
}

/// Between `StoredMessages` and its bytes; no input traps.
enum TakenFormat {
  static let magic = Array("GVMSGSV2".utf8)
  private static let earlierMagic = Array("GVMSGSV1".utf8)
  /// The ranges in a file: as many as the format holds for one origin, in 1 MiB. A file that omits some counts as
  /// incomplete, so the messages that come again are marked.
  static let rangeLimit = Int(UInt16.max)
  /// Stands for no kill, where a number follows: 0.4.0 marks no message for one that was so long ago.
  private static let century: UInt64 = 100 * 365 * 86_400_000

  static func encode(_ stored: StoredMessages) -> [UInt8] {
    var writer = SnapshotBytes()
    writer.bytes += magic
    let isComplete =
      stored.isComplete && stored.taken.origins.reduce(0) { $0 + $1.ranges.count } <= rangeLimit
    var rangesLeft = rangeLimit
    writer.append(UInt8(isComplete ? 1 : 0))
    writer.append(stored.writtenAt)
    writer.append(stored.uptime)
    writer.append(stored.joinedAt)
    writer.append(UInt32(stored.taken.origins.count))
    for origin in stored.taken.origins {
      writer.append(origin.member.value)
      writer.append(origin.floor)
      let ranges = origin.ranges.prefix(rangesLeft)
      rangesLeft -= ranges.count
      writer.append(UInt16(ranges.count))
      for range in ranges {
        writer.append(range.lowerBound)
        writer.append(range.upperBound)
      }
    }
    writer.append(UInt32(stored.gone.count))
    for member in stored.gone {
      writer.append(member.id)
      writer.append(member.since)
    }
    if stored.killedFor != nil || stored.run != 0 { writer.append(stored.killedFor ?? century) }
    if stored.run != 0 { writer.append(stored.run) }
    writer.append(SnapshotFormat.checksum(writer.bytes[...]))
    return writer.bytes
  }

  /// Reads the output of `encode`.
  ///
  /// - Throws: `SnapshotDamage` for anything else.
  static func decode(_ bytes: [UInt8]) throws(SnapshotDamage) -> StoredMessages {
    let hasUptime = bytes.starts(with: magic)
    guard hasUptime || bytes.starts(with: earlierMagic) else {
      throw SnapshotDamage(
        reason: "it does not begin as a file of messages does", newerVersion: newerVersion(bytes))
    }
    var reader = SnapshotReader(bytes: try SnapshotFormat.withoutChecksum(bytes).dropFirst(magic.count))
    let isComplete: UInt8 = try reader.number()
    var stored = StoredMessages(
      isComplete: isComplete == 1, writtenAt: try reader.number(),
      uptime: hasUptime ? try reader.number() : 0,
      joinedAt: try reader.number())
    let count: UInt32 = try reader.number()
    for _ in 0..<count { stored.taken.origins.append(try origin(from: &reader)) }
    let goneCount: UInt32 = reader.bytes.isEmpty ? 0 : try reader.number()
    for _ in 0..<goneCount {
      stored.gone.append(GoneMember(id: try reader.number(), since: try reader.number()))
    }
    let killedFor: UInt64 = reader.bytes.isEmpty ? century : try reader.number()
    stored.killedFor = killedFor < century ? killedFor : nil
    if !reader.bytes.isEmpty { stored.run = try reader.number() }
    return stored
  }

  /// The version of a file of a later program; nil for others.
  ///
  /// A file that has the right checksum as one of this version is damaged there.
  private static func newerVersion(_ bytes: [UInt8]) -> UInt16? {
    guard bytes.count > magic.count + 8, bytes.starts(with: magic.dropLast()),
      (UInt8(ascii: "3")...UInt8(ascii: "9")).contains(bytes[magic.count - 1]),
      (try? decode(magic + bytes.dropFirst(magic.count))) == nil
    else { return nil }
    return UInt16(bytes[magic.count - 1] - UInt8(ascii: "0"))
  }

  private static func origin(
    from reader: inout SnapshotReader
  ) throws(SnapshotDamage) -> TakenMessages.Origin {
    var origin = TakenMessages.Origin(member: MemberID(try reader.number()), floor: try reader.number())
    let count: UInt16 = try reader.number()
    var last = origin.floor
    for _ in 0..<count {
      let (first, end): (UInt64, UInt64) = (try reader.number(), try reader.number())
      guard first > last, end >= first, end <= .max / 2 else {
        throw SnapshotDamage(reason: "a range of numbers in it makes no sense")
      }
      origin.ranges.append(first...end)
      last = end
    }
    return origin
  }
}
