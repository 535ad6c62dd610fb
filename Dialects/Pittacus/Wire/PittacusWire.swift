// The numbers of Pittacus' wire format.
//
// Pittacus has no specification: these are the values of its sources (izeigerman/pittacus, commit dde7e62, 2017)
// and of datagrams that its nodes exchanged.

/// Limits and constants of the wire.
package enum PittacusWire {
  /// The longest datagram either way, in bytes, unless a cluster was built with another `MESSAGE_MAX_SIZE`.
  package static let datagramLimit = 512
  /// The longest datagram that a cluster can be built for, in bytes: the most that UDP carries over IPv4.
  package static let largestDatagramLimit = 65_507
  /// The longest payload of one message, in bytes: the rest of a datagram behind the head of DATA.
  package static let payloadLimit = 486
  /// Clock records that one STATUS may hold: peers decode into an array of this size, without a check.
  package static let statusLimit = 20
  /// Member records that peers put into one MEMBER_LIST; they take more, but nobody sends them more.
  package static let memberListLimit = 3
  /// The version that a member record says.
  package static let version: UInt16 = 1

  /// Bytes that every message begins with: the protocol, the type, two reserved bytes, the sequence number.
  static let header = 12
  /// Where the two reserved bytes lie, which originals do not read (messages.c).
  static let reservedOffset = 6
  /// Bytes before the payload of DATA.
  static let dataHeader = 26
  /// Bytes of one record of STATUS.
  static let clockRecord = 12
  /// Bytes of a member record before the address.
  static let memberHeader = 10
  /// "ptcs" and a zero byte, and then the type: the first six bytes as a big-endian number without its type.
  static let magic: UInt64 = 0x7074_6373_0000
}

/// The types of messages.
package enum PittacusKind: UInt8, Sendable, CaseIterable {
  /// I want in. Answered by `welcome`.
  case hello = 1
  /// You are in.
  case welcome = 2
  /// These are members. Acknowledged.
  case memberList = 3
  /// Acknowledges a datagram by its number.
  case acknowledgement = 4
  /// A message of an application. Acknowledged.
  case data = 5
  /// The newest number that I have of each originator. Acknowledged.
  case status = 6
}
