// One connection: the frames queued for sending, and the received part of an incoming frame.

import GrapevineCore
import GrapevinePlatform

/// The item at the head of the bytes received.
enum StreamItem {
  /// Nothing whole.
  case none
  /// A datagram.
  case datagram(UnsafeRawBufferPointer)
  /// Whether the peer receives this side's UDP.
  case mark(heard: Bool)
  /// Bytes that are no frame.
  case malformed
}

/// A connection of a `StreamTransport`, which alone uses it.
final class StreamConnection {
  enum State {
    /// On its way; nothing can be sent yet.
    case connecting
    /// Connected, and the peer has not greeted yet.
    case greeting
    /// In use.
    case open
    /// Sends the waiting frames, then ends its direction and waits for the peer to end the other.
    case ending
    /// Its descriptor is closed; bytes that it received can still be read.
    case closed
  }

  let tag: UInt64
  /// Whether this side opened it.
  let isOutgoing: Bool
  /// Closed by the transport.
  let descriptor: Int32
  /// The peer: where it listens once that is known, before that the connection's source address.
  var remote: Endpoint
  var state: State
  /// The run of the peer; 0 before its greeting.
  var run: UInt64 = 0
  var hasHello = false
  /// The timeout of the present state; without meaning while open.
  var deadline: Instant
  /// When anything last moved, in either direction.
  var lastActivity: Instant
  /// When bytes were last sent, or were queued into an empty buffer.
  var lastProgress: Instant
  /// The peer sends no more.
  var hasEnded = false
  /// This side has shut down sending.
  var hasEndedSending = false
  /// It is in the transport's list of those with received frames.
  var isWaiting = false
  /// It is in the transport's list of those to flush.
  var isTouched = false
  /// The events for which it is watched.
  var watchesReadable = true
  var watchesWritable: Bool

  @exclusivity(unchecked) var output: ByteRing
  private let input: FixedTable<UInt8>
  private var start = 0
  private var end = 0

  init(
    descriptor: Int32, tag: UInt64, isOutgoing: Bool, remote: Endpoint, deadline: Instant, now: Instant,
    configuration: StreamConfiguration
  ) {
    self.descriptor = descriptor
    self.tag = tag
    self.isOutgoing = isOutgoing
    self.remote = remote
    self.deadline = deadline
    state = isOutgoing ? .connecting : .greeting
    watchesWritable = isOutgoing
    lastActivity = now
    lastProgress = now
    output = ByteRing(capacity: configuration.queueRoom)
    input = FixedTable(count: configuration.readBytes)
  }

  /// Whether datagrams may be put into its queue.
  var takesDatagrams: Bool { state == .open || isOutgoing && (state == .connecting || state == .greeting) }

  /// Puts a greeting into the queue, which must be empty.
  func greet(_ hello: StreamHello) {
    withUnsafeTemporaryAllocation(byteCount: StreamHello.byteCount, alignment: 8) { bytes in
      hello.write(to: bytes)
      _ = output.append(UnsafeRawBufferPointer(bytes))
    }
  }

  /// Queues a datagram; returns false when there is no room for it.
  func enqueue(_ datagram: UnsafeRawBufferPointer, now: Instant) -> Bool {
    guard output.room >= datagram.count + StreamFrame.header else { return false }
    if output.count == 0 { lastProgress = now }
    var length = UInt16(truncatingIfNeeded: datagram.count).bigEndian
    withUnsafeBytes(of: &length) { _ = output.append($0) }
    return output.append(datagram)
  }

  /// Puts a mark into the queue, if there is room.
  func enqueue(mark heard: Bool, now: Instant) {
    guard output.room >= StreamFrame.header else { return }
    if output.count == 0 { lastProgress = now }
    var mark = (heard ? StreamFrame.heard : StreamFrame.unheard).bigEndian
    withUnsafeBytes(of: &mark) { _ = output.append($0) }
  }

  /// Adopts the queued frames of another connection to the same peer, if no part of them was sent.
  func takeOver(from other: StreamConnection) {
    other.output.consume(StreamHello.byteCount)
    let pieces = other.output.pieces()
    guard output.room >= pieces.first.count + pieces.second.count else { return }
    output.append(pieces.first)
    output.append(pieces.second)
  }

  // MARK: Receiving

  /// Returns room for the next bytes, after moving the present ones to the front. Nothing may read them
  /// meanwhile.
  func makeRoom() -> (memory: UnsafeMutableRawPointer, count: Int) {
    if start > 0 {
      memmove(input.pointer(at: 0), input.pointer(at: start), end - start)
      end -= start
      start = 0
    }
    return (UnsafeMutableRawPointer(input.pointer(at: end)), input.count - end)
  }

  /// Records that `length` bytes were received.
  func didReceive(_ length: Int) { end = min(end + max(0, length), input.count) }

  private var received: UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(start: input.pointer(at: start), count: end - start)
  }

  /// Reads the greeting. Returns nil when it is incomplete, and `.some(nil)` when it is invalid.
  func takeHello() -> StreamHello?? {
    guard end - start >= StreamHello.byteCount else { return nil }
    let hello = StreamHello(received)
    start += StreamHello.byteCount
    return .some(hello)
  }

  /// Whether an item can be read. An impossible frame length counts as an item.
  var hasItem: Bool {
    guard hasHello, let length = nextLength else { return false }
    return length > StreamFrame.longest || end - start >= StreamFrame.header + length
  }

  private var nextLength: Int? {
    guard end - start >= StreamFrame.header else { return nil }
    return Int(UInt16(bigEndian: received.loadUnaligned(as: UInt16.self)))
  }

  /// Removes and returns a complete frame. Its bytes stay valid until `makeRoom`.
  func takeItem() -> StreamItem {
    guard hasHello, let length = nextLength else { return .none }
    if length > StreamFrame.longest {
      switch UInt16(truncatingIfNeeded: length) {
      case StreamFrame.heard, StreamFrame.unheard:
        start += StreamFrame.header
        return .mark(heard: length == Int(StreamFrame.heard))
      default:
        return .malformed
      }
    }
    let frame = StreamFrame.header + length
    guard end - start >= frame else { return .none }
    let datagram = UnsafeRawBufferPointer(rebasing: received[StreamFrame.header..<frame])
    start += frame
    return .datagram(datagram)
  }

  /// Discards all unread bytes.
  func forgetInput() { start = end }
}
