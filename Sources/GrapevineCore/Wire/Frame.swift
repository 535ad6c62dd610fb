// The envelope of every datagram.
//
//   open frame   'G'  checksum(4)             one handshake message
//   link frame   'g'  checksum(4)  number(2)  messages, until the datagram ends
//
// Two more forms need no link: member frames (MembershipMessages.swift) and direct frames
// (DirectFrame.swift). The checksum covers everything after it. On an open frame its key is derived from the
// cluster's name, so that clusters do not mix by accident. On a link frame its key was agreed in the
// handshake, per direction, so that only a node that receives at a member's address can send as that member.
// The number counts the frames of a link.

/// The first byte of a frame, and the layout of its header.
enum Frame {
  /// The first byte of a frame that needs no link.
  static let open: UInt8 = 0x47
  /// The first byte of a frame on a link.
  static let link: UInt8 = 0x67
  /// The bytes before the message of an open frame.
  static let openHeader = 5
  /// The bytes before the messages of a link frame.
  static let linkHeader = 7
  /// The longest frame of any member on a network.
  static let longest = 2_048
  /// The longest frame between members of one host. Chosen here: two fit into a train, and longer ones gain little.
  static let longestOnHost = HostFacts.longestDatagram - 500
  /// The version of the protocol that a handshake announces.
  static let version: UInt8 = 1
  /// The level of that version. A peer with a lower level is refused; a peer with a higher level must use this one.
  static let level: UInt8 = 4

  /// Starts a frame; `finish` will fill in its checksum.
  static func begin(_ form: UInt8, in writer: inout Writer) {
    writer.write(form)
    writer.write(UInt32(0))
  }

  /// Completes the frame with its checksum.
  ///
  /// - Parameter isOnHost: Whether it is for a member of this host that accepts long frames.
  static func finish(_ writer: inout Writer, key: UInt64, isOnHost: Bool = false) {
    writer.overwrite(at: 1, with: sum(writer.written(from: openHeader), key: key, isOnHost: isOnHost))
  }

  /// Whether `datagram`, which must hold at least an open header, carries the checksum of `key`.
  static func isIntact(_ datagram: RawSpan, key: UInt64, isOnHost: Bool = false) -> Bool {
    datagram.withUnsafeBytes { bytes in
      let claimed = UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: 1, as: UInt32.self))
      return claimed
        == sum(UnsafeRawBufferPointer(rebasing: bytes[openHeader...]), key: key, isOnHost: isOnHost)
    }
  }

  /// A long frame never leaves the memory of its host, so its checksum only has to prove its link and its length.
  @inline(__always)
  private static func sum(_ body: UnsafeRawBufferPointer, key: UInt64, isOnHost: Bool) -> UInt32 {
    guard isOnHost, body.count > longest else { return checksum(body, key: key) }
    return checksum(UnsafeRawBufferPointer(rebasing: body[..<64]), key: key ^ UInt64(body.count))
  }
}

/// The optional features of a member, which it states in its handshake. Each is defined with its feature: 8 is `coordinates`,
/// 16 `compression`, and 32 `slices`.
struct Extensions: OptionSet, BitwiseCopyable {
  let rawValue: UInt8

  /// The features that every member has. 0.9.0 uses them only with a member that states them.
  static let required: Extensions = Extensions(rawValue: 1 | 2 | 4 | 64)
}

/// The kinds of messages, by their first byte.
///
/// Handshakes are sent in open frames, most others in link frames; some also in member and direct frames. A
/// byte with the high bit set is a gossip message, and its other bits are flags: see `GossipHeader`.
enum MessageKind {
  static let hello: UInt8 = 0x01
  static let challenge: UInt8 = 0x02
  static let connect: UInt8 = 0x03
  static let accept: UInt8 = 0x04
  static let refuse: UInt8 = 0x05
  static let shuffleReply: UInt8 = 0x06
  /// The reply to datagrams that cannot be read; see `Stranger`.
  static let stranger: UInt8 = 0x07

  /// The rest of the frame means nothing.
  static let padding: UInt8 = 0x00
  static let acknowledge: UInt8 = 0x10
  static let digest: UInt8 = 0x11
  /// A digest that also requests the receiver's state of the same streams.
  static let digestAsking: UInt8 = 0x12
  static let request: UInt8 = 0x13
  // 0x14: `lane`, 0x15: `waiting`; each is defined with its feature.
  static let disconnect: UInt8 = 0x16
  /// Requests an immediate acknowledgement.
  static let probe: UInt8 = 0x17

  /// The age of the messages of the next run.
  static let age: UInt8 = 0x1a

  /// The message of the next run is urgent.
  static let urgent: UInt8 = 0x1b
  // 0x1c: `coordinates`, 0x1d: `compressed`, 0x1e: `slice`, 0x1f: `slicesWanted`; each is defined with its feature.

  /// Plumtree: push no more on this link.
  static let prune: UInt8 = 0x18
  /// Plumtree: push on this link.
  static let graft: UInt8 = 0x19

  // Overlays; see `OverlayMessages.swift`.
  static let overlay: ClosedRange<UInt8> = 0x30...0x3f
  static let forwardJoin: UInt8 = 0x30
  static let shuffle: UInt8 = 0x31
  // 0x32: `detour`; see `DetourSearch.swift`.

  /// Notifies the sender of rumours which of them the receiver needed.
  static let rumourFeedback: UInt8 = 0x20
  /// A request for rumours.
  static let rumourPull: UInt8 = 0x21
  // 0x22: `historyWanted`, 0x23: `historyPiece`, 0x24: `requestEarlier`; see `HistoryMessages.swift`.
  // 0x25: `lowestWanted`, 0x26: `lowest`; see `GapPolls.swift`.
  // 0x27: `oneHop`; see `OneHopMark.swift`.
  // 0x2b: `dropped`, 0x2c: `droppedSeen`, 0x2d: `leaving`, 0x2e: `staying`; each is defined with its feature.

  static let gossip: UInt8 = 0x80
}
