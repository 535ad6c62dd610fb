// The memory into which one system call receives many datagrams.
//
// Everything the kernel needs is laid out once, side by side: a message, an address and 2,048 bytes for each
// of 64 datagrams, or 64 KiB for each of 16 trains. The system provides the memory zeroed, so that pages
// which no datagram ever reached cost nothing.
//
// Where the system can do it, a train of equal datagrams also arrives in one piece, as it was sent
// (`UDP_GRO`). On loopback that needs a quarter of the time for each datagram, at both ends. The train is
// split here.

import GrapevineCore
import GrapevinePlatform
#if os(Linux)
  import CGrapevineLinux
#endif

/// Receives datagrams from one socket in batches.
struct ReceiveBatch: ~Copyable {
  /// Where a datagram lies.
  private struct Place {
    var message: UInt32 = 0
    var offset: UInt32 = 0
    var length: UInt32 = 0
  }

  /// Messages in one batch when each may be a train. Chosen here: a batch of single datagrams still amortises its call, and
  /// one of trains stays in the processor's cache.
  private static let trains = 16
  /// The longest message: UDP's limit, rounded up to whole pages.
  private static let trainBytes = 64 << 10
  /// Datagrams in one train. Linux cuts a train into 128 at most, and joins no more than 64.
  private static let trainLength = 128

  private let takesTrains: Bool
  /// Messages that one call receives at most, and the bytes for each.
  private let limit: Int
  private let room: Int
  /// Messages that the next call receives at most: with trains, each occupies up to 64 KiB of memory once it
  /// was used.
  private var width: Int
  /// With two, a single message is known to be the last.
  private static let leastWidth = 2
  /// Rises by 8 with each call that was full, and falls by 1 with each that left three quarters of the room or more.
  private var load = 0
  private let memory: FixedTable<UInt8>
  // A variable for ThreadSanitizer; see `SketchDecoder` in the core.
  private var messages: UnsafeMutablePointer<Message>
  private let parts: UnsafeMutablePointer<iovec>
  private let addresses: UnsafeMutablePointer<sockaddr_in6>
  private let bytes: UnsafeMutableRawPointer
  private let control: UnsafeMutablePointer<UInt8>
  private let places: UnsafeMutablePointer<Place>
  private let placeLimit: Int
  private let call: MessageCall
  private var received = 0
  private var isDisconnected: Bool = false
  /// The length above which a datagram counts as truncated.
  var longest: Int = TransportLimits.datagramBytes
  /// The datagrams of the batch.
  private(set) var count = 0

  /// The most errors that one `receive` skips before it returns. Chosen here: each removes one error report
  /// from the socket, and more than a batch of them must not block the loop.
  private static let errorLimit = TransportLimits.batch

  /// Lays out the memory. Tests can replace the system's `call`.
  init(takesTrains: Bool = false, call: @escaping MessageCall = SystemCalls.receiveMessages) {
    self.takesTrains = takesTrains
    limit = takesTrains ? Self.trains : TransportLimits.batch
    room = takesTrains ? Self.trainBytes : TransportLimits.datagramBytes
    width = takesTrains ? Self.leastWidth : limit
    placeLimit = takesTrains ? limit * Self.trainLength : limit
    self.call = call
    memory = FixedTable(
      count: limit * (room + Self.headBytes) + placeLimit * MemoryLayout<Place>.stride + 2 * Self.pageBytes)
    var pieces = Pieces(rest: UnsafeMutableRawPointer(memory.pointer(at: 0)))
    messages = pieces.take(limit)
    parts = pieces.take(limit)
    addresses = pieces.take(limit)
    control = pieces.take(limit * SystemCalls.trainSpace)
    places = pieces.take(placeLimit)
    // A short datagram then occupies one page.
    bytes = pieces.rest.alignedUp(toMultipleOf: Self.pageBytes)
    for index in 0..<limit {
      parts[index].iov_base = bytes + index * room
      parts[index].iov_len = room
      messages[index].header.msg_iov = parts + index
      messages[index].header.msg_iovlen = 1
      messages[index].header.msg_name = UnsafeMutableRawPointer(addresses + index)
      restore(index)
    }
  }

  // Swift 6.3 frees only some members of a batch that is replaced, unless there is a `deinit`.
  deinit {}

  /// Bytes for each message besides its content.
  private static var headBytes: Int {
    MemoryLayout<Message>.stride + MemoryLayout<iovec>.stride + MemoryLayout<sockaddr_in6>.stride
      + SystemCalls.trainSpace
  }

  private static let pageBytes = Int(getpagesize())

  /// Memory that is cut into pieces, which begin with a line of the cache.
  private struct Pieces {
    var rest: UnsafeMutableRawPointer

    mutating func take<Value>(_ count: Int) -> UnsafeMutablePointer<Value> {
      defer { rest = (rest + count * MemoryLayout<Value>.stride).alignedUp(toMultipleOf: 64) }
      return rest.bindMemory(to: Value.self, capacity: max(1, count))
    }
  }

  /// Resets the fields of a message that the kernel has changed.
  private func restore(_ index: Int) {
    messages[index].header.msg_namelen = socklen_t(MemoryLayout<sockaddr_in6>.size)
    messages[index].header.msg_flags = 0
    guard takesTrains else { return }
    SystemCalls.prepareTrain(&messages[index].header, control: control + index * SystemCalls.trainSpace)
  }

  /// Records where the datagrams of a message lie: one, or those of a train.
  private mutating func cut(_ message: Int) {
    let length = min(Int(messages[message].length), room)
    let segment = takesTrains ? SystemCalls.trainSegment(&messages[message].header) : 0
    var offset = 0
    repeat {
      let part = segment > 0 ? min(segment, length - offset) : length
      places[count] = Place(
        message: UInt32(truncatingIfNeeded: message),
        offset: UInt32(truncatingIfNeeded: message * room + offset), length: UInt32(truncatingIfNeeded: part))
      count += 1
      offset += part
    } while offset < length && count < placeLimit
  }

  /// Returns once whether the socket has failed with ENOTCONN.
  mutating func takeDisconnection() -> Bool { exchange(&isDisconnected, with: false) }

  /// Receives the socket's queued datagrams in place of the batch. Errors are counted and skipped.
  mutating func receive(from socket: Int32, counters: inout TransportCounters) -> Int {
    for index in 0..<received { restore(index) }
    (received, count) = (0, 0)
    var errors = 0
    while true {
      counters.systemCallsReceive += 1
      let result = call(socket, messages, width)
      if result >= 0 {
        received = min(Int(result), width)
        break
      }
      if result == -EAGAIN || result == -EWOULDBLOCK { break }
      counters.receiveErrors += 1
      isDisconnected = result == -ENOTCONN
      errors += 1
      if errors == Self.errorLimit { break }
    }
    for message in 0..<received where count < placeLimit { cut(message) }
    if takesTrains { adapt() }
    for index in 0..<count {
      counters.bytesReceived += datagram(index).count
      if isTruncated(index) { counters.truncated += 1 }
    }
    counters.datagramsReceived += count
    return count
  }

  /// Widens the next calls when many were full, and releases memory after a burst. Chosen here: after 8 full
  /// calls, or 64 with little, so that a few datagrams at once need no memory, and a pause costs no time.
  private mutating func adapt() {
    if received == width { load = max(load, 0) + 8 } else if received * 4 <= width { load -= 1 }
    if load >= 64, width < limit {
      (width, load) = (2 * width, 0)
    } else if load <= -64, width > Self.leastWidth {
      (width, load) = (width / 2, 0)
      madvise(bytes + width * room, width * room, MADV_DONTNEED)
    }
    load = min(max(load, -64), 64)
  }

  /// Returns the bytes of one datagram; none when it was truncated.
  func datagram(_ index: Int) -> UnsafeRawBufferPointer {
    precondition(index >= 0 && index < count, "datagram index out of range")
    let length = isTruncated(index) ? 0 : Int(places[index].length)
    return UnsafeRawBufferPointer(start: bytes + Int(places[index].offset), count: length)
  }

  func isTruncated(_ index: Int) -> Bool {
    precondition(index >= 0 && index < count, "datagram index out of range")
    let place = places[index]
    return place.length > longest
      || messages[Int(place.message)].header.msg_flags & Int32(MSG_TRUNC) != 0
  }

  /// Returns the source of one datagram; an unusable endpoint when the system named none.
  func source(_ index: Int) -> Endpoint {
    precondition(index >= 0 && index < count, "datagram index out of range")
    return Endpoint(socketAddress: addresses + Int(places[index].message))
      ?? Endpoint(high: 0, low: 0, port: 0)
  }
}

/// Returns zeroed memory for `count` plain C values. Its pages become resident when they are first written.
func zeroed<Value>(_ count: Int) -> UnsafeMutablePointer<Value> {
  guard let memory = calloc(count, MemoryLayout<Value>.stride) else {
    preconditionFailure("no memory for \(count * MemoryLayout<Value>.stride) bytes of a transport")
  }
  return memory.bindMemory(to: Value.self, capacity: count)
}
