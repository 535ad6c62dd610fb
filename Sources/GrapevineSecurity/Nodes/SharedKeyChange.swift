// A change of keys that one member requests from all others.
//
// It is sealed with the current sealing key, even where datagrams are plain, so that only holders of a key
// can learn new ones or change any:
//
//   0          list the keys
//   1 key...   install these, 32 bytes each
//   2 name(4)  seal with that key
//   3 name(4)  retire that key

import GrapevineCore

/// A request about the keys of all members.
package enum SharedKeyChange: Equatable, Sendable {
  case list
  case install([KeyID])
  case use(KeyID)
  case retire(KeyID)
}

extension ClusterKeys {
  /// Seals a change for all members that have this member's sealing key.
  ///
  /// - Parameter run: The run of the requesting member; the change opens only with that run.
  /// - Throws: `unknownKey` when a key to install is not here, `memory`.
  package func seal(_ change: SharedKeyChange, by run: MemberID) throws(SecurityError) -> [UInt8] {
    let plain = try plain(change)
    var protection = try makeProtection()
    let frame = try SecretMemory(count: plain.count + SealedFrame.overhead)
    let length = try protection.seal(
      UnsafeRawBufferPointer(plain.bytes), into: frame.bytes, context: run.value)
    return Array(frame.bytes[..<length])
  }

  private func plain(_ change: SharedKeyChange) throws(SecurityError) -> SecretMemory {
    switch change {
    case .list: return try SecretMemory(count: 1)
    case .use(let id): return try plain(2, id)
    case .retire(let id): return try plain(3, id)
    case .install(let ids):
      let keyring = try presentKeyring()
      let plain = try SecretMemory(count: 1 + ids.count * ClusterKey.length)
      plain.bytes[0] = 1
      for (index, id) in ids.enumerated() {
        let place = 1 + index * ClusterKey.length
        let room = UnsafeMutableRawBufferPointer(rebasing: plain.bytes[place..<place + ClusterKey.length])
        room.copyMemory(from: keyring.clusterKey(at: try keyring.slot(of: id)))
      }
      return plain
    }
  }

  private func plain(_ kind: UInt8, _ id: KeyID) throws(SecurityError) -> SecretMemory {
    let plain = try SecretMemory(count: 5)
    plain.bytes[0] = kind
    plain.bytes.storeBytes(of: id.value.bigEndian, toByteOffset: 1, as: UInt32.self)
    return plain
  }

  /// Applies a change that another member has sealed.
  ///
  /// - Parameters:
  ///   - run: The run of the requesting member.
  ///   - isNew: Returns whether no change of this sealer was applied before: each change has a sealer of its
  ///     own.
  /// - Throws: `badKey` for a frame that no member has sealed, or that was applied before; and errors of the
  ///   change itself.
  package func carryOut(
    _ frame: [UInt8], of run: MemberID, isNew: (MemberID) -> Bool
  ) throws(SecurityError) {
    let memory = try SecretMemory(count: max(1, frame.count))
    var protection = try makeProtection()
    protection.policy = .sealedOnly
    let opened = frame.withUnsafeBytes { protection.open($0, into: memory.bytes, context: run.value) }
    guard case .sealed(let payload, let sealer, _) = opened, isNew(sealer), payload.count > 0 else {
      throw SecurityError(.badKey, "the request is not encrypted with any of this member's keys")
    }
    let plain = UnsafeRawBufferPointer(rebasing: memory.bytes[payload])
    switch (plain[0], plain.count) {
    case (0, 1): return
    case (1, let count) where (count - 1) % ClusterKey.length == 0:
      for start in stride(from: 1, to: count, by: ClusterKey.length) {
        let key = UnsafeRawBufferPointer(rebasing: plain[start..<start + ClusterKey.length])
        try install(ClusterKey(bytes: key.bytes))
      }
    case (2, 5): try use(Self.name(plain))
    case (3, 5): try retire(Self.name(plain))
    default: throw SecurityError(.badKey, "the request is unknown here: update this member")
    }
  }

  private static func name(_ plain: UnsafeRawBufferPointer) -> KeyID {
    KeyID(UInt32(bigEndian: plain.loadUnaligned(fromByteOffset: 1, as: UInt32.self)))
  }
}
