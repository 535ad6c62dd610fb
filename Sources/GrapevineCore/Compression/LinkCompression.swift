// Compression of frames on the links whose other end has it too.
//
// Everything behind the header of a frame becomes one message. Files that are compressed already gain nothing, so a link
// on which a frame saved too little leaves out the next ones, for longer each time.

/// The frames to leave out on a link.
struct CompressionPause: BitwiseCopyable {
  private var left: UInt16 = 0
  private var attempts: Retry = Retry()

  /// The longest pause, in frames. Chosen here: a file that gains nothing costs one attempt in 256 frames.
  private static var longest: UInt64 { 256 }

  init() {}

  /// Whether the next frame is left out; counts it.
  mutating func takesFrame() -> Bool {
    guard left > 0 else { return false }
    left -= 1
    return true
  }

  /// A frame saved too little. The first pause is of one frame, since one row of parity does not predict the next frame.
  mutating func lengthen() { left = UInt16(attempts.next(timeout: 1, limit: Self.longest)) }
}

/// The compression of a node; without one it uses no memory, and no link has it.
struct LinkCompression: ~Copyable {
  /// The links whose other end decompresses.
  private(set) var links: SlotSet = []
  private let compressor: (any FrameCompressor)?
  private let pauses: FixedTable<CompressionPause>
  private let written: FixedTable<UInt8>
  private let read: FixedTable<UInt8>
  /// Whether the messages of a compressed frame are being handled.
  var isReading = false

  /// The longest datagram of any member, which no content exceeds; see `Configuration.datagramLimit`.
  static var contentLimit: Int { 2_048 }
  /// Frames with less content are left as they are. Chosen here: they have little to save.
  private static var leastContent: Int { 256 }
  /// The part of the content that must be saved: an eighth. Chosen here: less is not worth the receiver's time.
  private static var leastSaving: Int { 8 }

  init(_ configuration: Configuration) {
    compressor = configuration.compression.map { $0.compressor.init() }
    let isOn = compressor != nil
    pauses = FixedTable(count: isOn ? configuration.linkSlots : 0)
    written = FixedTable(count: isOn ? Self.contentLimit : 0)
    read = FixedTable(count: isOn ? Self.contentLimit : 0)
  }

  /// Returns the bytes that it uses.
  static func bytes(_ configuration: Configuration) -> Int {
    guard let compression = configuration.compression else { return 0 }
    return configuration.linkSlots * MemoryLayout<CompressionPause>.stride + 2 * contentLimit
      + compression.compressor.memory
  }

  mutating func linkUp(_ slot: Int, decompresses: Bool) {
    linkDown(slot)
    guard compressor != nil, decompresses else { return }
    links.insert(slot)
    pauses[slot] = CompressionPause()
  }

  mutating func linkDown(_ slot: Int) { links.remove(slot) }

  /// Compresses what a frame holds, where that saves enough.
  func compress(_ slot: Int, _ frame: inout Writer, counters: inout Counters) {
    let content = frame.written(from: Frame.linkHeader)
    guard links.contains(slot), let compressor, content.count >= Self.leastContent,
      !pauses[slot].takesFrame()
    else { return }
    let room = content.count - content.count / Self.leastSaving - 1
    let output = UnsafeMutableRawBufferPointer(start: written.pointer(at: 0), count: room)
    guard let count = compressor.compress(content, into: output) else { return pauses[slot].lengthen() }
    pauses[slot] = CompressionPause()
    counters.bytesBeforeCompression &+= UInt64(content.count)
    frame.truncate(to: Frame.linkHeader)
    frame.write(MessageKind.compressed)
    frame.write(UnsafeRawBufferPointer(rebasing: output[..<count]))
    counters.bytesAfterCompression &+= UInt64(1 + count)
  }

  /// Restores the messages of a compressed frame, which holds nothing else and no other one; they are valid until the next
  /// call.
  func decompress(_ slot: Int, from cursor: inout Cursor) throws(DecodeError) -> UnsafeRawBufferPointer {
    guard links.contains(slot), let compressor else { throw .unknownKind }
    guard !isReading, cursor.offset == Frame.linkHeader + 1 else { throw .outOfRange }
    let output = UnsafeMutableRawBufferPointer(start: read.pointer(at: 0), count: read.count)
    let bytes = try cursor.readBytes(UInt64(cursor.remaining))
    guard let count = compressor.decompress(bytes, into: output), count > 0 else { throw .outOfRange }
    return UnsafeRawBufferPointer(rebasing: output[..<count])
  }
}
