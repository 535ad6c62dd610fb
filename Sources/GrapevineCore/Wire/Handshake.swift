// The handshake: how two members establish a link, and how it verifies an address.
//
//   HELLO      version(1)  nonce(8)  sender(8)
//   CHALLENGE  nonce(8)  sender(8)  cookie(8)  [affiliation]
//   CONNECT    version(1)  nonce(8)  cookie(8)  sender(8)  need(1)  window(v)  extensions(1)  [longest(v)]  level(1)
//   ACCEPT     nonce(8)  sender(8)  window(v)  records  extensions(1)  [longest(v)]  level(1)
//   REFUSE     nonce(8)  sender(8)  reason(v)  records
//
// A HELLO leaves no state behind and its reply is at most three times as long, so a forged source gains little.
// The cookie is a keyed hash over the initiator's address, id and nonce: a node that returns it receives at
// that address. Both ends derive the link's keys from nonce and cookie.

/// HELLO: requests a cookie, as the first step to a link.
struct Hello: Equatable {
  var version: UInt8
  var nonce: UInt64
  var sender: UInt64

  /// Bytes of the message, its kind included.
  static var length: Int { 18 }

  init(version: UInt8 = Frame.version, nonce: UInt64, sender: UInt64) {
    self.version = version
    self.nonce = nonce
    self.sender = sender
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    version = try cursor.read(UInt8.self)
    nonce = try cursor.read(UInt64.self)
    sender = try cursor.read(UInt64.self)
  }

  func write(to writer: inout Writer) {
    writer.write(MessageKind.hello)
    writer.write(version)
    writer.write(nonce)
    writer.write(sender)
  }
}

/// CHALLENGE: sends the cookie, with which the initiator proves that it receives at its address.
struct Challenge: Equatable {
  var nonce: UInt64
  var sender: UInt64
  var cookie: UInt64
  /// Nil if the sender keeps no member list, or runs 0.9.0.
  var affiliation: Affiliation?

  init(nonce: UInt64, sender: UInt64, cookie: UInt64, affiliation: Affiliation? = nil) {
    self.affiliation = affiliation
    self.nonce = nonce
    self.sender = sender
    self.cookie = cookie
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    nonce = try cursor.read(UInt64.self)
    sender = try cursor.read(UInt64.self)
    cookie = try cursor.read(UInt64.self)
    if cursor.remaining > 0 { affiliation = try Affiliation(from: &cursor) }
    guard sender != 0 else { throw .outOfRange }
  }

  func write(to writer: inout Writer) {
    writer.write(MessageKind.challenge)
    writer.write(nonce)
    writer.write(sender)
    writer.write(cookie)
    affiliation?.write(to: &writer)
  }
}

/// How urgently the initiator needs the link.
enum LinkNeed: UInt8 {
  /// HyParView's NEIGHBOR of low priority: it may be refused for lack of room.
  case low = 0
  /// HyParView's NEIGHBOR of high priority: the sender has no other neighbour, so a full view makes room.
  case high = 1
  /// HyParView's JOIN: as high, and others are notified of the sender.
  case join = 2
  /// An arc of SCAMP, or a link of a full view: no view decides, only whether a slot is free.
  case arc = 3
  /// SCAMP: the sender offers itself as contact. The receiver, which sent it a subscription, holds it.
  case contact = 4
  /// HyParView: the sender wants no link here, but one with the member at the end of a random walk. It can
  /// reach few members, and may soon be isolated.
  case rescue = 5
}

/// CONNECT: returns the cookie, and requests the link.
struct Connect: Equatable {
  var version: UInt8
  var nonce: UInt64
  var cookie: UInt64
  var sender: UInt64
  /// How much the sender needs the link.
  var need: LinkNeed
  /// Datagrams that the sender's receive buffer holds.
  var window: UInt64
  var features: PeerFeatures

  init(
    nonce: UInt64, cookie: UInt64, sender: UInt64, need: LinkNeed, window: UInt64,
    features: PeerFeatures = PeerFeatures()
  ) {
    self.features = features
    version = Frame.version
    self.nonce = nonce
    self.cookie = cookie
    self.sender = sender
    self.need = need
    self.window = window
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    version = try cursor.read(UInt8.self)
    nonce = try cursor.read(UInt64.self)
    cookie = try cursor.read(UInt64.self)
    sender = try cursor.read(UInt64.self)
    guard let need = LinkNeed(rawValue: try cursor.read(UInt8.self)) else { throw .outOfRange }
    self.need = need
    window = try cursor.readVariable()
    features = try PeerFeatures(from: &cursor)
    guard sender != 0 else { throw .outOfRange }
  }

  func write(to writer: inout Writer) {
    writer.write(MessageKind.connect)
    writer.write(version)
    writer.write(nonce)
    writer.write(cookie)
    writer.write(sender)
    writer.write(need.rawValue)
    writer.writeVariable(window)
    features.write(to: &writer)
  }
}

/// Why a member does not become a neighbour.
package enum RefusalReason: UInt8, Sendable {
  /// Its view is full; it names others.
  case full = 1
  /// It is leaving.
  case leaving = 2
  /// It uses another version of the protocol.
  case version = 3
  /// Its view is full, and it is probing neighbours from which it has received nothing for a while. Retry
  /// soon.
  case checking = 4
}

/// The head of ACCEPT and REFUSE; a list of peer records follows in the same message.
struct Answer: Equatable {
  var nonce: UInt64
  var sender: UInt64
  /// ACCEPT: datagrams that the sender's receive buffer holds. REFUSE: the raw value of a `RefusalReason`.
  var detail: UInt64

  init(nonce: UInt64, sender: UInt64, detail: UInt64) {
    self.nonce = nonce
    self.sender = sender
    self.detail = detail
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    nonce = try cursor.read(UInt64.self)
    sender = try cursor.read(UInt64.self)
    detail = try cursor.readVariable()
    guard sender != 0 else { throw .outOfRange }
  }

  func write(_ kind: UInt8, to writer: inout Writer) {
    writer.write(kind)
    writer.write(nonce)
    writer.write(sender)
    writer.writeVariable(detail)
  }
}

/// The end of CONNECT and ACCEPT, which says what the sender understands.
struct PeerFeatures: Equatable {
  var extensions: Extensions = .required
  /// The longest payload that the sender accepts in slices; 0 when it accepts none.
  var slicedLimit: UInt32 = 0
  var level: UInt8 = Frame.level
}

extension PeerFeatures {
  /// Reads missing fields as 0, so that an outdated peer is reported and not dropped as invalid.
  init(from cursor: inout Cursor) throws(DecodeError) {
    extensions = Extensions(rawValue: cursor.remaining > 0 ? try cursor.read(UInt8.self) : 0)
    slicedLimit = extensions.contains(.slices) ? UInt32(clamping: try cursor.readVariable()) : 0
    level = cursor.remaining > 0 ? try cursor.read(UInt8.self) : 0
  }

  var isOutdated: Bool { level < Frame.level }

  func write(to writer: inout Writer) {
    writer.write(extensions.rawValue)
    if extensions.contains(.slices) { writer.writeVariable(UInt64(slicedLimit)) }
    writer.write(level)
  }
}
