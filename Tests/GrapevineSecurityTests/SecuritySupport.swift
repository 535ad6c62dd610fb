import TestSupport

import CGrapevineSodium
import Foundation
import GrapevineCore

@testable import GrapevineSecurity

/// The key of 32 bytes that count up from `first`.
func clusterKey(_ first: UInt8) throws -> ClusterKey {
  let bytes = (0..<ClusterKey.length).map { first &+ UInt8($0) }
  return try ClusterKey(bytes: bytes.rawSpan)
}

func keyID(_ first: UInt8) throws -> KeyID {
  let key = try clusterKey(first)
  return key.id
}

/// Another key with the hint of `clusterKey(0)`, as one key in 256 has.
func twinKey() throws -> ClusterKey {
  let wanted = try keyID(0).hint
  for number in 0..<10_000 {
    let bytes = [UInt8(number & 255), UInt8(number >> 8)] + [UInt8](repeating: 3, count: 30)
    let key = try ClusterKey(bytes: bytes.rawSpan)
    if key.id.hint == wanted { return key }
  }
  throw SecurityError(.unknownKey, "none of 10,000 keys has the hint of the first one")
}

/// A keyring of such keys, of which the first one seals.
func keyring(_ firsts: UInt8...) throws -> Keyring {
  var keyring = try Keyring()
  for first in firsts { try keyring.install(clusterKey(first)) }
  return keyring
}

/// A member with arrays for buffers.
final class Member {
  var protection: FrameProtection

  init(_ protection: consuming FrameProtection) { self.protection = protection }

  /// A member of a given identity and counter.
  convenience init(
    keys: consuming Keyring, policy: PlaintextPolicy = .sealedOnly, senders: Int = 64, sender: UInt64,
    counter: UInt64 = 0
  ) throws {
    try self.init(
      FrameProtection(
        keyring: keys, policy: policy, senders: senders, sender: MemberID(sender), counter: counter))
  }

  func seal(_ payload: [UInt8], context: UInt64 = 0) throws -> [UInt8] {
    let frame = UnsafeMutableRawBufferPointer.allocate(
      byteCount: payload.count + SealedFrame.overhead, alignment: 1)
    defer { frame.deallocate() }
    let source = UnsafeMutableRawBufferPointer.allocate(byteCount: payload.count, alignment: 1)
    defer { source.deallocate() }
    source.copyBytes(from: payload)
    let length = try protection.seal(UnsafeRawBufferPointer(source), into: frame, context: context)
    return Array(frame[..<length])
  }

  /// The result of opening a frame, and its payload if there is one.
  func open(_ frame: [UInt8], context: UInt64 = 0) -> (result: OpenedFrame, payload: [UInt8]?) {
    let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: frame.count, alignment: 1)
    defer { buffer.deallocate() }
    buffer.copyBytes(from: frame)
    let result = protection.open(buffer, context: context)
    return switch result {
    case .sealed(let range, _, _): (result, Array(buffer[range]))
    case .plain: (result, Array(buffer))
    case .refused: (result, nil)
    }
  }

  func payload(_ frame: [UInt8], context: UInt64 = 0) -> [UInt8]? { open(frame, context: context).payload }

  func refusal(_ frame: [UInt8], context: UInt64 = 0) -> FrameRefusal? {
    if case .refused(let reason) = open(frame, context: context).result { reason } else { nil }
  }
}

/// The error of a call that must fail.
func securityError(_ body: () throws -> Void) -> SecurityError? {
  do {
    try body()
    return nil
  } catch { return error as? SecurityError }
}
