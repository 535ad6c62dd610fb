// The trace: a hash of all that nodes send, tell their applications, and save.

import GrapevineCore

extension Simulation {
  /// Adds the output of a step.
  func mixEffects() {
    for index in 0..<effects.deliveries.count {
      let record: DeliveryBuffer.Record = effects.deliveries.record(index)
      mix(all: record.origin.value, record.sequence, UInt64(record.traits.rawValue))
      mixBytes(effects.deliveries.topic(index))
      mixBytes(effects.deliveries.payload(index))
    }
    for index in 0..<effects.changes.count {
      mixBytes(effects.changes.key(index))
      mixBytes(effects.changes.value(index))
    }
    for index in 0..<effects.direct.count { mixBytes(effects.direct.payload(index)) }
    for case .failed(let id, let failure) in effects.transfers {
      mix(text: "\(id.origin) \(id.sequence) \(failure)")
    }
    for event in effects.events { mix(event) }
    // Without the sentence, so that a better wording changes no trace.
    for notice in effects.notices {
      mix(text: "\(notice.kind) \(notice.member?.value ?? 0) \(notice.count ?? 0)")
    }
  }

  private func mix(_ event: Event) {
    switch event {
    case .gap(let origin, let first, let last, let missing, _):
      mix(all: 1, origin.value, first, last, missing)
    case .orderGap(let origin, let sequence, let other, let missing):
      mix(all: 2, origin.value, sequence, other.value, missing)
    case .neighbourUp(let member, _), .neighbourDown(let member, _, _), .member(_, _, let member, _):
      mix(all: 3, member.value)
    case .lifecycle, .joinFailed, .versionMismatch, .nameConflict: mix(4)
    }
  }

  func mix(saved record: StoredMessages) {
    mix(
      all: record.isComplete ? 1 : 0, record.writtenAt, record.uptime, record.joinedAt,
      record.killedFor ?? .max, record.run)
    for origin in record.taken.origins {
      mix(all: origin.member.value, origin.floor)
      for range in origin.ranges { mix(all: range.lowerBound, range.upperBound) }
    }
  }

  func mix(saved file: [UInt8]?) { file?.withUnsafeBytes(mixBytes) }
  private func mix(text: String) { Array(text.utf8).withUnsafeBytes(mixBytes) }
  private func mix(all values: UInt64...) { for value in values { mix(value) } }

  func mix(_ value: UInt64) { trace = Self.mixed(trace, value) }

  private static func mixed(_ hash: UInt64, _ value: UInt64) -> UInt64 {
    let product: UInt64 = (hash ^ value) &* 0x0000_0100_0000_01b3
    return product ^ product >> 29
  }

  func mixBytes(_ bytes: UnsafeRawBufferPointer) {
    mix(UInt64(bytes.count))
    // Four words at a time, since each step waits for the one before it in its lane.
    var (offset, lanes): (Int, (UInt64, UInt64, UInt64, UInt64)) = (0, (0, 0, 0, 0))
    func step(_ lane: UInt64, _ index: Int) -> UInt64 {
      let word: UInt64 = bytes.loadUnaligned(fromByteOffset: offset &+ 8 &* index, as: UInt64.self)
      return Self.mixed(lane, UInt64(littleEndian: word))
    }
    while bytes.count - offset >= 32 {
      lanes = (step(lanes.0, 0), step(lanes.1, 1), step(lanes.2, 2), step(lanes.3, 3))
      offset += 32
    }
    mix(Self.mixed(Self.mixed(Self.mixed(Self.mixed(0, lanes.0), lanes.1), lanes.2), lanes.3))
    while bytes.count - offset >= 8 {
      mix(UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)))
      offset += 8
    }
    for byte in bytes[offset...] { mix(UInt64(byte)) }
  }
}
