// The bytes that wait for a client.

import GrapevineTransport

/// Counts the memory of all clients' output.
final class OutputMeter {
  @exclusivity(unchecked) fileprivate(set) var bytes: Int = 0
  /// An empty buffer for the next long output, so that a flood does not grow one for each write.
  fileprivate var spare: [UInt8] = []
}

/// Bytes that no longer change. All subscribers of a long message share one.
final class OutputBlock {
  fileprivate let bytes: [UInt8]
  private let meter: OutputMeter

  init(_ bytes: [UInt8], _ meter: OutputMeter) {
    (self.bytes, self.meter) = (bytes, meter)
    meter.bytes += bytes.capacity
  }

  deinit { meter.bytes -= bytes.capacity }
}

/// A queue of bytes.
final class ClientOutput {
  /// The size from which appended bytes become a block. Chosen here: worth a system call.
  static let blockBytes: Int = 64 << 10
  /// The capacity that an empty queue keeps, as a part of `RedisRules.clientBytes`.
  private static let keptBytes: Int = 1_024

  private let meter: OutputMeter
  private var blocks: FrontQueue<OutputBlock> = FrontQueue()
  /// The bytes behind the blocks.
  @exclusivity(unchecked) private var tail: [UInt8] = []
  @exclusivity(unchecked) private var tailCharge: Int = 0
  /// The bytes of the first block, or else of the tail, that were sent.
  private var sent: Int = 0
  /// The bytes that are not sent.
  @exclusivity(unchecked) private(set) var count: Int = 0

  init(_ meter: OutputMeter) { self.meter = meter }

  deinit { meter.bytes -= tailCharge }

  func append(_ bytes: UnsafeRawBufferPointer) {
    if tail.count >= Self.blockBytes { seal() }
    if tail.capacity <= Self.keptBytes, tail.count + bytes.count > Self.keptBytes { enlarge() }
    tail.append(contentsOf: bytes)
    count += bytes.count
    chargeTail()
  }

  func append(_ block: OutputBlock) {
    seal()
    blocks.append(block)
    count += block.bytes.count
  }

  /// Moves all bytes of a queue that has sent none to the end of this one.
  func take(from other: ClientOutput) {
    other.seal()
    while let block = other.blocks.popFirst() { append(block) }
    other.count = 0
  }

  /// Sends bytes up to a limit, until `write` accepts fewer than it is offered. Returns false when that returns nil.
  func send(atMost limit: Int, _ write: (UnsafeRawBufferPointer) -> Int?) -> Bool {
    let rest: Int = max(0, count - limit)
    while count > rest {
      let block: OutputBlock? = blocks.popFirst()
      let size: Int = block?.bytes.count ?? tail.count
      let accepted: Int? = (block?.bytes ?? tail).withUnsafeBytes {
        write(UnsafeRawBufferPointer(rebasing: $0[sent..<min(size, sent + count - rest)]))
      }
      guard let accepted else { return false }
      (sent, count) = (sent + accepted, count - accepted)
      guard sent == size else {
        if let block { blocks.putBack(block) }
        return true
      }
      sent = 0
      if block == nil { emptyTail() }
    }
    chargeTail()
    return true
  }

  func removeAll() {
    (blocks, tail, sent, count) = (FrontQueue(), [], 0, 0)
    chargeTail()
  }

  private func enlarge() {
    guard meter.spare.capacity > 0 else { return }
    meter.spare += tail
    tail = exchange(&meter.spare, with: [])
  }

  private func emptyTail() {
    tail.removeAll(keepingCapacity: tail.capacity <= 4 * Self.blockBytes)
    if tail.capacity > Self.keptBytes { meter.spare = exchange(&tail, with: []) }
  }

  private func seal() {
    guard !tail.isEmpty else { return }
    blocks.append(OutputBlock(exchange(&tail, with: []), meter))
    chargeTail()
  }

  private func chargeTail() {
    let charge: Int = tail.capacity <= Self.keptBytes ? 0 : tail.capacity
    if charge != tailCharge { (meter.bytes, tailCharge) = (meter.bytes + charge - tailCharge, charge) }
  }
}
