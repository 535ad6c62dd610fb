// The bytes that wait for a client.

import GrapevineBacklog
import GrapevineCore
import GrapevineTransport

/// Counts the memory of all clients' output.
final class OutputMeter {
  @exclusivity(unchecked) var bytes: Int = 0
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
  private enum Part {
    case block(OutputBlock)
    /// Messages that each begin with the same bytes. The first part in a page is charged for it.
    case messages(head: [UInt8], SharedRecords, holdsPage: Bool)
  }

  /// The memory of a part. Chosen here: its place in a queue that doubles, and a short head.
  private static let partBytes: Int = 96
  /// The size from which appended bytes become a block. Chosen here: worth a system call.
  static let blockBytes: Int = 64 << 10
  /// The capacity that an empty queue keeps, as a part of `RedisRules.clientBytes`.
  private static let keptBytes: Int = 1_024

  private let meter: OutputMeter
  /// The block that is being sent, the parts behind it, and the number of the last part.
  @exclusivity(unchecked) private var front: OutputBlock?
  @exclusivity(unchecked) private var parts: FrontQueue<Part> = FrontQueue()
  private var last: Int = 0
  /// The bytes of the shared pages that its parts keep alive.
  private(set) var pageBytes: Int = 0
  private var lastPage: ObjectIdentifier?
  /// The bytes behind the parts.
  @exclusivity(unchecked) private var tail: [UInt8] = []
  @exclusivity(unchecked) private var ownCharge: Int = 0
  /// The bytes of the first block, or else of the tail, that were sent.
  private var sent: Int = 0
  /// The bytes that are not sent.
  @exclusivity(unchecked) private(set) var count: Int = 0

  init(_ meter: OutputMeter) { self.meter = meter }

  deinit { meter.bytes -= ownCharge }

  func append(_ bytes: UnsafeRawBufferPointer) {
    if tail.count >= Self.blockBytes { seal() }
    if tail.capacity <= Self.keptBytes, tail.count + bytes.count > Self.keptBytes { enlarge() }
    tail.append(contentsOf: bytes)
    count += bytes.count
    updateCharge()
  }

  func append(_ block: OutputBlock) {
    seal()
    last = parts.append(.block(block))
    count += block.bytes.count
  }

  /// Whether sharing still pays. Chosen here: a subscriber of a quiet channel would otherwise hold a page for each message.
  var mayShare: Bool { pageBytes <= 8 * count + SharedBacklog.pageBytes }

  /// Appends a message of `length` bytes, whose body is shared.
  func append(head: UnsafeRawBufferPointer, _ record: SharedRecords, length: Int) {
    seal()
    count += length
    let holdsPage: Bool =
      exchange(&lastPage, with: ObjectIdentifier(record.page)) != ObjectIdentifier(record.page)
    var known: [UInt8]?
    if case .messages(let before, var records, let held) = parts[last] {
      known = before.withUnsafeBytes(head.hasBytes) ? before : nil
      if known != nil, records.join(record) {
        parts[last] = .messages(head: before, records, holdsPage: held)
        return
      }
    }
    if holdsPage { pageBytes += SharedBacklog.pageBytes }
    last = parts.append(.messages(head: known ?? Array(head), record, holdsPage: holdsPage))
    updateCharge()
  }

  /// Removes the first block. Shared messages become a block of about a length.
  private func takeBlock(of length: Int) -> OutputBlock? {
    var bytes: [UInt8] = []
    while bytes.count < length, let part = parts.popFirst() {
      guard case .messages(let head, var records, let holdsPage) = part else {
        if case .block(let block) = part, bytes.isEmpty { return block }
        parts.putBack(part)
        break
      }
      while !records.isEmpty, bytes.count < length {
        bytes += head
        records.removeFirst().withFirst { bytes += $0 }
      }
      if !records.isEmpty {
        parts.putBack(.messages(head: head, records, holdsPage: holdsPage))
      } else if holdsPage {
        pageBytes -= SharedBacklog.pageBytes
      }
    }
    return bytes.isEmpty ? nil : OutputBlock(bytes, meter)
  }

  /// Moves all bytes of a queue that has sent none to the end of this one.
  func take(from other: ClientOutput) {
    other.seal()
    while let block = other.takeBlock(of: Self.blockBytes) { append(block) }
    other.removeAll()
  }

  /// Sends bytes up to a limit, until `write` accepts fewer than it is offered. Returns false when that returns nil.
  func send(atMost limit: Int, _ write: (UnsafeRawBufferPointer) -> Int?) -> Bool {
    defer { updateCharge() }
    let rest: Int = max(0, count - limit)
    while count > rest {
      let block: OutputBlock? = front.take() ?? takeBlock(of: min(count - rest, Self.blockBytes / 2))
      let size: Int = block?.bytes.count ?? tail.count
      let accepted: Int? = (block?.bytes ?? tail).withUnsafeBytes {
        write(UnsafeRawBufferPointer(rebasing: $0[sent..<min(size, sent + count - rest)]))
      }
      guard let accepted else { return false }
      (sent, count) = (sent + accepted, count - accepted)
      guard sent == size else {
        front = block
        return true
      }
      sent = 0
      if block == nil { emptyTail() }
    }
    return true
  }

  func removeAll() {
    (front, parts, pageBytes, tail, sent, count) = (nil, FrontQueue(), 0, [], 0, 0)
    updateCharge()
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
    // The spare buffer may be much longer than its content.
    if tail.capacity > 2 * tail.count { tail = tail.withUnsafeBytes { Array($0) } }
    last = parts.append(.block(OutputBlock(exchange(&tail, with: []), meter)))
    updateCharge()
  }

  private func updateCharge() {
    let charge: Int = (tail.capacity <= Self.keptBytes ? 0 : tail.capacity) + parts.count * Self.partBytes
    if charge != ownCharge { (meter.bytes, ownCharge) = (meter.bytes + charge - ownCharge, charge) }
  }
}
