// Long messages on the wire: those of the log that exceed a datagram.
//
//   SLICE     0x1e  header  length(v)  offset(v)  count(2)  bytes
//   SLICES?   0x1f  origin(8)  sequence(v)  ranges(1) x [skip(v) count(v)]
//
// `header` is the `GossipHeader` of one reliable message, `length` the length of its whole payload. A slice may begin and
// end at any byte, so that it fills its datagram: the system sends a batch in one piece only if its datagrams are equally
// long (udp(7), UDP_SEGMENT).

extension MessageKind {
  /// Some bytes of a long message. Only for members with `Extensions.slices` in their handshake, as is `slicesWanted`.
  static let slice: UInt8 = 0x1e
  /// A request for the missing bytes of a long message.
  static let slicesWanted: UInt8 = 0x1f
}

extension Extensions {
  /// `MessageKind.slice`. The longest payload that the member logs follows the extensions.
  static let slices = Extensions(rawValue: 32)
}

/// Some bytes of a long message.
struct Slice {
  var header: GossipHeader
  /// The length of the whole payload, and the offset of `bytes` in it.
  var length: Int
  var offset: Int
  var bytes: UnsafeRawBufferPointer

  /// Whether it ends where the message does.
  var isLast: Bool { offset &+ bytes.count == length }

  /// Reads the slice that follows its kind.
  ///
  /// - Parameters:
  ///   - sender: The member at the other end of the link.
  ///   - limit: The longest payload that this node announced.
  @inline(__always)
  init(sender: UInt64, limit: UInt32, from cursor: inout Cursor) throws(DecodeError) {
    let kind = try cursor.read(UInt8.self)
    header = try GossipHeader(kind: kind, sender: sender, from: &cursor)
    length = Int(try cursor.readVariable(in: 0...UInt64(limit)))
    offset = Int(try cursor.readVariable(in: 0...UInt64(limit)))
    bytes = try cursor.readBytes(UInt64(try cursor.read(UInt16.self)))
    guard kind & MessageKind.gossip != 0, header.level == .reliable, header.count == 1, !bytes.isEmpty,
      offset + bytes.count <= length
    else { throw .outOfRange }
  }

  /// Returns the bytes of a slice besides those of the payload.
  @inline(__always)
  static func overhead(_ header: GossipHeader, length: Int, offset: Int) -> Int {
    (header.hops == 0 ? 4 : 12) &+ variableLength(header.first) &+ variableLength(UInt64(length))
      &+ variableLength(UInt64(offset))
  }

  /// Writes a range of a payload as a slice.
  @inline(__always)
  static func write(
    _ range: Range<Int>, of payload: UnsafeRawBufferPointer, _ header: GossipHeader, to writer: inout Writer
  ) {
    writer.write(MessageKind.slice)
    header.write(to: &writer)
    writer.writeVariable(UInt64(payload.count))
    writer.writeVariable(UInt64(range.lowerBound))
    writer.write(UInt16(truncatingIfNeeded: range.count))
    writer.write(UnsafeRawBufferPointer(rebasing: payload[range]))
  }
}

/// The layout of a request for missing bytes.
enum SlicesWanted {
  /// Ranges in a request at most, and in all requests for one stream at a time. Chosen here: the holes of the longest
  /// message where half of all datagrams are lost.
  static let rangesLimit: Int = 64
  /// The maximum size of a request without its ranges, and of a range, in bytes.
  static let headLimit: Int = 1 + 8 + 10 + 1
  static let rangeLimit: Int = 6
}

/// The payload of a long message, in the parts that an announcement of a large message has.
struct LongPayload {
  /// The topic, order and dependencies as they are encoded; empty without any.
  let head: UnsafeRawBufferPointer
  /// The bytes for the application, and whether they begin with a tag.
  let body: UnsafeRawBufferPointer
  let isTagged: Bool

  /// Splits a payload; returns nil unless it is a message of the application whose head fits into a datagram beside an
  /// announcement.
  init?(_ payload: UnsafeRawBufferPointer, sequence: UInt64, isTagged: Bool, payloadLimit: Int) {
    guard isTagged, payload.first == 0 else {
      (head, body, self.isTagged) = (UnsafeRawBufferPointer(start: nil, count: 0), payload, isTagged)
      return
    }
    guard payload.count > 1, SystemMessage.ordered.contains(payload[1]),
      let message = try? OrderedMessage(payload, sequence: sequence), !message.isLarge,
      message.headLength + Announcement.byteCount <= payloadLimit
    else { return nil }
    head = UnsafeRawBufferPointer(rebasing: payload[..<message.headLength])
    (body, self.isTagged) = (message.body, message.isTagged)
  }
}
