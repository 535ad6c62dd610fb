// The streams of events to browsers, each at its own pace.
//
// All streams share one bounded list of events. A browser that falls behind the oldest event restarts with
// the present state, so a slow one costs only an index into the list.

import CGrapevineMicroHTTPD
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// The events for all pages that are open.
final class EventHub {
  /// The most open pages. Chosen here.
  private static let readerLimit = 256
  /// Bytes of events that are kept. Chosen here: minutes of a small cluster, seconds of one in turmoil.
  private static let byteLimit = 4 << 20
  /// How long a snapshot of the state is cached for new pages, which then receive the later events. Chosen
  /// here.
  private static let stateAge: Nanoseconds = 1_000_000_000
  /// The timeout after which a page that reads nothing no longer counts as watched. Chosen here.
  private static let patience: Nanoseconds = 5_000_000_000
  /// The size of the send buffer, so that a browser that reads nothing is detected soon. Chosen here.
  private static let socketBytes: Int32 = 64 << 10

  /// A page that is open.
  fileprivate final class Reader {
    let connection: OpaquePointer
    unowned let hub: EventHub
    /// The number of the next event to send; -1 for a new reader.
    var next = -1
    /// The bytes that remain to be sent.
    var rest: ArraySlice<UInt8> = []
    var isWaiting = false
    var readAt = MonotonicClock.now()

    init(_ connection: OpaquePointer, _ hub: EventHub) { (self.connection, self.hub) = (connection, hub) }
  }

  /// The present state, for pages that begin.
  var state: () -> [UInt8] = { [] }
  private var events = FrontQueue<[UInt8]>()
  /// The numbers of the oldest event that is kept, and of the next one.
  private var (first, last) = (0, 0)
  private var bytes = 0
  private var latestState: (number: Int, at: Instant, bytes: [UInt8])?
  private var readers: [ObjectIdentifier: Reader] = [:]

  /// Whether connections were resumed that the library has yet to look at.
  var hasResumed = false

  /// Whether one more page may be opened.
  var hasRoom: Bool { readers.count < Self.readerLimit }

  /// Whether somebody looks at a page.
  var isWatched: Bool {
    let now = MonotonicClock.now()
    return readers.values.contains { $0.isWaiting || now.since($0.readAt) < Self.patience }
  }

  /// Sends an event to all pages. The data is a JSON object on one line.
  func tell(_ event: String, _ data: some Collection<UInt8>) {
    guard !readers.isEmpty else {
      latestState = nil
      return
    }
    let event = Self.event(event, data)
    last = events.append(event) + 1
    bytes += event.count
    while bytes > Self.byteLimit, let oldest = events.popFirst() {
      bytes -= oldest.count
      first += 1
    }
    for reader in readers.values where reader.isWaiting {
      reader.isWaiting = false
      hasResumed = true
      MHD_resume_connection(reader.connection)
    }
  }

  /// Formats a server-sent event (HTML Standard, 9.2.5).
  static func event(_ name: String, _ data: some Collection<UInt8>) -> [UInt8] {
    Array("event: \(name)\ndata: ".utf8) + data + Array("\n\n".utf8)
  }

  /// Returns the response that streams events to a page.
  func response(on connection: OpaquePointer) -> OpaquePointer? {
    var size = Self.socketBytes
    setsockopt(
      gv_http_socket(connection), SOL_SOCKET, SO_SNDBUF, &size, socklen_t(MemoryLayout<Int32>.size))
    let reader = Reader(connection, self)
    readers[ObjectIdentifier(reader)] = reader
    // A size of all ones is MHD_SIZE_UNKNOWN, whose macro Swift does not show.
    return MHD_create_response_from_callback(
      .max, 32 << 10,
      { context, _, buffer, room in
        guard let context, let buffer else { return -2 }
        let reader = Unmanaged<Reader>.fromOpaque(context).takeUnretainedValue()
        return reader.hub.read(reader, UnsafeMutableRawBufferPointer(start: buffer, count: room))
      }, Unmanaged.passRetained(reader).toOpaque(),
      { context in
        guard let context else { return }
        let reader = Unmanaged<Reader>.fromOpaque(context).takeRetainedValue()
        reader.hub.readers[ObjectIdentifier(reader)] = nil
      })
  }

  /// Fills the buffer with the reader's pending events. Without any, suspends the connection until `tell`.
  private func read(_ reader: Reader, _ buffer: UnsafeMutableRawBufferPointer) -> Int {
    reader.readAt = MonotonicClock.now()
    var filled = 0
    while filled < buffer.count {
      if reader.rest.isEmpty { reader.rest = next(for: reader) }
      guard !reader.rest.isEmpty else { break }
      let part = reader.rest.prefix(buffer.count - filled)
      UnsafeMutableRawBufferPointer(rebasing: buffer[filled...]).copyBytes(from: part)
      reader.rest = reader.rest.dropFirst(part.count)
      filled += part.count
    }
    if filled == 0 {
      reader.isWaiting = true
      MHD_suspend_connection(reader.connection)
    }
    return filled
  }

  private func next(for reader: Reader) -> ArraySlice<UInt8> {
    guard reader.next < first else {
      guard reader.next < last, let event = events[reader.next] else { return [] }
      reader.next += 1
      return event[...]
    }
    let present = presentState()
    reader.next = present.number
    return present.bytes[...]
  }

  private func presentState() -> (number: Int, bytes: [UInt8]) {
    let now = MonotonicClock.now()
    if let latestState, latestState.number >= first, now.since(latestState.at) < Self.stateAge {
      return (latestState.number, latestState.bytes)
    }
    let bytes = state()
    latestState = (last, now, bytes)
    return (last, bytes)
  }
}
