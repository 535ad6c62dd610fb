// The messages between zgossip nodes: a head of four bytes, and only PUBLISH has more.
//
// zgossip has no specification: these are the messages between nodes of CZMQ 4.2.1 and of Debian's build of it. Such
// a node ends when it gets a malformed message, so none may leave this file.

import GrapevineCore

/// The kind of a message: its third byte.
package enum ZGossipKind: UInt8, Sendable, CaseIterable {
  /// Asks the other node for its tuples.
  case hello = 1
  /// A tuple.
  case publish = 2
  /// Are you there?
  case ping = 3
  /// I am.
  case pong = 4
  /// I do not know you, or did not expect that.
  case invalid = 5
  /// Not theirs: a message between nodes of Grapevine. A node of theirs must never get one, since it would end.
  case native = 0x10
}

/// A message; keys, values and payloads are views of the bytes it was read from, which they must not outlive.
package enum ZGossipMessage {
  /// Asks the other node for its tuples.
  case hello
  /// A tuple. No node of theirs reads `timeToLive`, and none means anything by it; send 0.
  case publish(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, timeToLive: UInt32 = 0)
  /// Are you there?
  case ping
  /// I am.
  case pong
  /// I do not know you, or did not expect that.
  case invalid
  /// A message between nodes of Grapevine; never for a node of theirs.
  case native(UnsafeRawBufferPointer)

  /// Bytes that every message begins with: the signature `AA A0`, the kind, the version.
  package static let headSize = 4
  /// Bytes of a PUBLISH beside its key and value.
  package static let publishOverhead = headSize + 1 + 4 + 4
  /// The longest key, in bytes: its length has one byte.
  package static let keyLimit = 255

  static let signature: UInt16 = 0xaaa0
  static let version: UInt8 = 1

  /// Its kind.
  package var kind: ZGossipKind {
    switch self {
    case .hello: .hello
    case .publish: .publish
    case .ping: .ping
    case .pong: .pong
    case .invalid: .invalid
    case .native: .native
    }
  }
}

// MARK: Reading

extension ZGossipMessage {
  /// Reads one message, which must outlive the value. Total, and nothing is copied or allocated.
  ///
  /// Bytes after the last field are ignored, as theirs do. They hold keys and values as C strings, so a zero byte ends
  /// one there, and here too: the bytes behind it are ignored. Any other bytes are taken as they are; a key may be
  /// empty.
  ///
  /// - Throws: `unknownKind` for another signature or kind, `outOfRange` for another version than 1, `truncated` for
  ///   a message that ends too early.
  package init(decoding bytes: UnsafeRawBufferPointer) throws(DecodeError) {
    guard bytes.count >= Self.headSize else { throw .truncated }
    guard bytes.integer(UInt16.self, at: 0) == Self.signature, let kind = ZGossipKind(rawValue: bytes[2])
    else { throw .unknownKind }
    guard bytes[3] == Self.version else { throw .outOfRange }
    switch kind {
    case .hello: self = .hello
    case .ping: self = .ping
    case .pong: self = .pong
    case .invalid: self = .invalid
    case .native: self = .native(UnsafeRawBufferPointer(rebasing: bytes[Self.headSize...]))
    case .publish: self = try Self.publish(in: bytes)
    }
  }

  private static func publish(in bytes: UnsafeRawBufferPointer) throws(DecodeError) -> ZGossipMessage {
    let size = bytes.count &- publishOverhead
    guard size >= 0 else { throw .truncated }
    let keySize = Int(bytes[headSize])
    guard keySize <= size else { throw .truncated }
    let keyStart = headSize &+ 1
    let valueSize = UInt64(bytes.integer(UInt32.self, at: keyStart &+ keySize))
    guard valueSize <= UInt64(size &- keySize) else { throw .truncated }
    let valueStart = keyStart &+ keySize &+ 4
    let valueEnd = valueStart &+ Int(truncatingIfNeeded: valueSize)
    return .publish(
      key: bytes.string(keyStart, to: keyStart &+ keySize), value: bytes.string(valueStart, to: valueEnd),
      timeToLive: bytes.integer(UInt32.self, at: valueEnd))
  }
}

// MARK: Writing

extension ZGossipMessage {
  /// Its length in bytes, or nil for a PUBLISH that cannot be sent: with a key of more than `keyLimit` bytes, a value
  /// of 4 GiB or more, or a zero byte in one of them, which would not arrive.
  ///
  /// Looks at every byte of key and value.
  package var encodedSize: Int? {
    switch self {
    case .hello, .ping, .pong, .invalid: return Self.headSize
    case .native(let payload): return Self.headSize &+ payload.count
    case .publish(let key, let value, _):
      guard key.count <= Self.keyLimit, UInt64(value.count) <= UInt64(UInt32.max), !key.contains(0),
        !value.contains(0)
      else { return nil }
      return Self.publishOverhead &+ key.count &+ value.count
    }
  }

  /// Writes it to the start of `buffer`, which must not overlap the message's own bytes.
  ///
  /// - Returns: the bytes written; 0, with `buffer` as it was, when they do not fit or `encodedSize` is nil.
  package func write(into buffer: UnsafeMutableRawBufferPointer) -> Int {
    guard let size = encodedSize, size <= buffer.count, Self.writeHead(kind, into: buffer) else { return 0 }
    switch self {
    case .hello, .ping, .pong, .invalid: break
    case .native(let payload): buffer.put(payload, at: Self.headSize)
    case .publish(let key, let value, let timeToLive):
      let valueStart = Self.headSize &+ 1 &+ key.count &+ 4
      buffer[Self.headSize] = UInt8(truncatingIfNeeded: key.count)
      buffer.put(key, at: Self.headSize &+ 1)
      buffer.put(UInt32(truncatingIfNeeded: value.count), at: valueStart &- 4)
      buffer.put(value, at: valueStart)
      buffer.put(timeToLive, at: valueStart &+ value.count)
    }
    return size
  }

  /// Writes the `headSize` bytes that a message of this kind begins with; for a native one, the caller then writes
  /// the payload behind them without a copy.
  ///
  /// - Returns: false, with `buffer` as it was, when they do not fit.
  package static func writeHead(_ kind: ZGossipKind, into buffer: UnsafeMutableRawBufferPointer) -> Bool {
    guard buffer.count >= headSize else { return false }
    buffer.put(signature, at: 0)
    buffer[2] = kind.rawValue
    buffer[3] = version
    return true
  }
}

// MARK: Bytes

extension UnsafeRawBufferPointer {
  /// The big-endian integer at `offset`, which the caller has checked.
  fileprivate func integer<T: FixedWidthInteger & BitwiseCopyable>(_: T.Type, at offset: Int) -> T {
    T(bigEndian: loadUnaligned(fromByteOffset: offset, as: T.self))
  }

  /// The bytes from `start` to `end`, which the caller has checked, or to the first zero byte between them.
  fileprivate func string(_ start: Int, to end: Int) -> UnsafeRawBufferPointer {
    let bytes = self[start..<end]
    return UnsafeRawBufferPointer(rebasing: bytes[start..<(bytes.firstIndex(of: 0) ?? end)])
  }
}

extension UnsafeMutableRawBufferPointer {
  fileprivate func put<T: FixedWidthInteger & BitwiseCopyable>(_ value: T, at offset: Int) {
    storeBytes(of: value.bigEndian, toByteOffset: offset, as: T.self)
  }

  fileprivate func put(_ bytes: UnsafeRawBufferPointer, at offset: Int) {
    UnsafeMutableRawBufferPointer(rebasing: self[offset...]).copyMemory(from: bytes)
  }
}
