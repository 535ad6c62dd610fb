// The messages of gossip_python as values.
//
// Everything on that wire is text: numbers are decimal digits of a fixed width. A number is kept as a number and
// not as text. Only a member's uid and address keep their text, since originals write these in their own way. So a
// message that was read is written as it came.

import GrapevineCore
import GrapevineDialect

/// One datagram: its header and its message.
package struct PythonDatagram: Equatable, Sendable {
  /// The second field of the header, 0 to 99; originals write 0 and do not look at it. Other peers tell the age of a
  /// message in it.
  package var reserved = 0
  /// The number in the header, 0 to 9,999.
  package var sequence: Int
  /// The message.
  package var message: PythonMessage

  /// Creates a datagram.
  package init(sequence: Int, _ message: PythonMessage, reserved: Int = 0) {
    (self.sequence, self.message, self.reserved) = (sequence, message, reserved)
  }
}

/// A message.
package enum PythonMessage: Equatable, Sendable {
  /// Asks to be taken in.
  case hello(PythonMember)
  /// Takes a member in; its Hello had the number `echo` in its header.
  case welcome(echo: Int, PythonMember)
  /// The list of members.
  case memberList([PythonMember])
  /// Says that a message came; originals have its number in the header, and 0 here.
  case acknowledgement(Int)
  /// A message of an application.
  case data(PythonRecord, [UInt8])
  /// The messages that the sender has.
  case status(PythonClock)
}

/// The types of messages as the wire numbers them.
package enum PythonMessageType: Int, Sendable, CaseIterable {
  /// A newcomer's.
  case hello = 1
  /// The answer to it.
  case welcome
  /// Members.
  case memberList
  /// An acknowledgement.
  case acknowledgement
  /// An application's message.
  case data
  /// A clock.
  case status
}

/// A member as it is written.
package struct PythonMember: Equatable, Sendable {
  /// Tells runs at one address apart.
  package enum Uid: Hashable, Sendable {
    /// Four digits.
    case number(Int)
    /// The time in seconds with its fraction, longer than its field, as originals write it.
    case fraction([UInt8])
  }

  /// The version of the protocol: 1, and originals do not look at it. In a list of a peer that is none, 2 marks an original
  /// that this peer looks after. With 3, the uid is the number of datagrams of an original that came to this peer instead
  /// of the one that looks after it.
  package var version: Int
  /// Tells it from an earlier run.
  package var uid: Uid
  /// Where it is.
  package var address: PythonMultiaddress

  static let hostedVersion = 2
  static let strayVersion = 3

  /// Creates a member.
  package init(version: Int = 1, uid: Uid, address: PythonMultiaddress) {
    (self.version, self.uid, self.address) = (version, uid, address)
  }
}

/// How many messages of an originator, or which of them.
package struct PythonRecord: Equatable, Sendable {
  /// Its number, 0 to 9,999; 0 from originals, which never get theirs onto the wire.
  package var sequence: Int
  /// The originator: its address and uid; empty from originals.
  package var id: [UInt8]

  /// Creates a record.
  package init(sequence: Int, id: [UInt8]) {
    (self.sequence, self.id) = (sequence, id)
  }
}

/// The messages of each originator that a member has.
package struct PythonClock: Equatable, Sendable {
  /// Always 0 from originals, which do not look at it either. A part of a larger clock has 1, between peers that
  /// are no originals.
  package var index: Int
  /// The records.
  package var records: [PythonRecord]

  /// Creates a clock.
  package init(index: Int = 0, records: [PythonRecord]) {
    (self.index, self.records) = (index, records)
  }
}

/// An address as it is written: `/ip4/127.0.0.1/udp/7070`, or `/ip/127.0.0.1/port/7070` as older ones have it.
package struct PythonMultiaddress: Equatable, Sendable {
  /// The text.
  package let text: [UInt8]
  /// Where that is; nil for anything but a numeric IPv4 address with a port that can be sent to.
  package let endpoint: Endpoint?

  /// The longest text read, in bytes. This is twice the longest IPv4 address.
  package static var textLimit: Int { 64 }

  /// Writes an address; nil for IPv6, to which originals cannot send.
  package init?(_ endpoint: Endpoint) {
    guard let host = endpoint.ipv4Text else { return nil }
    text = Array("/ip4/\(host)/udp/\(endpoint.port)".utf8)
    self.endpoint = endpoint
  }

  /// Reads an address; nil when it does not have exactly five parts. The names of the labels do not matter.
  package init?(reading text: [UInt8]) {
    guard text.count <= Self.textLimit else { return nil }
    let parts = text.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    guard parts.count == 5, parts[0].isEmpty else { return nil }
    self.text = text
    endpoint = Endpoint(ipv4Text: parts[2], port: parts[4])
  }

  /// The address in the name of an originator, `/ip4/127.0.0.1/udp/7070/uid/1234`; nil when it has none.
  init?(originator id: [UInt8]) {
    let parts = id.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    guard parts.count == 7, parts[5].elementsEqual("uid".utf8), parts[6].count == 4 else { return nil }
    self.init(reading: Array(parts[..<5].joined(separator: [UInt8(ascii: "/")])))
  }
}
