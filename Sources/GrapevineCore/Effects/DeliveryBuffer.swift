// Buffers messages for the application.

/// A caller-owned buffer of delivered messages: one block of payload bytes, and a record of each message.
public struct DeliveryBuffer: ~Copyable {
  /// One delivered message.
  public struct Record: BitwiseCopyable, Sendable {
    /// The member that broadcast it.
    public var origin: MemberID
    /// Its number among the origin's messages of this level, from 1.
    public var sequence: UInt64
    /// The offset of its payload in the buffer.
    public var offset: UInt32
    /// The length of its payload in bytes.
    public var length: UInt32
    /// When it was sent.
    public var sentAt: CoarseTime
    /// Its other properties.
    public var traits: DeliveryTraits
    /// The level it was broadcast at.
    public var level: DeliveryLevel
    /// The hops it travelled: 1 from the origin itself, at most 15.
    public var hops: UInt8
    /// The length of its topic in bytes; 0 when it has none. The topic precedes the payload.
    public var topicLength: UInt8

    /// Whether the payload begins with a tag; see `Node.broadcast`.
    public var isTagged: Bool {
      get { traits.contains(.tagged) }
      set { if newValue { traits.insert(.tagged) } else { traits.remove(.tagged) } }
    }

    /// Whether its payload is outside of the buffer; then `offset` is an index into `larges`.
    public var isLarge: Bool {
      get { traits.contains(.large) }
      set { if newValue { traits.insert(.large) } else { traits.remove(.large) } }
    }

    /// Its id among the messages of its level.
    package var id: MessageID { MessageID(origin: origin, sequence: sequence) }

    /// When it was sent, and the traits that follow from that.
    package var arrival: Arrival {
      Arrival(sentAt: sentAt, traits: traits.intersection([.history, .repeated]))
    }
  }

  private let storage: FixedTable<UInt8>
  private let records: FixedTable<Record>
  private var bytesUsed = 0
  /// The payloads of large messages, which are held and not copied.
  package private(set) var larges: [LargeContent] = []
  private(set) var largeBytes = 0
  /// Bytes of large messages held at most, if more than one. Chosen here: one of the longest by default.
  private static var largeLimit: Int { 64 << 20 }

  /// The number of messages in the buffer.
  public private(set) var count = 0

  /// Creates a buffer; memory becomes resident as it is used.
  ///
  /// - Parameters:
  ///   - messages: The maximum number of messages.
  ///   - bytes: The maximum bytes of payloads; below 2^32.
  public init(messages: Int = 8_192, bytes: Int = 1 << 20) {
    records = FixedTable(count: messages)
    storage = FixedTable(count: min(bytes, Int(UInt32.max)))
  }

  /// Whether a payload of `length` bytes fits.
  @inline(__always)
  public func hasRoom(for length: Int) -> Bool {
    count < records.count && storage.count &- bytesUsed >= length
  }

  /// Whether a payload fits, or exceeds even an empty buffer and can be held like a large one.
  @inline(__always)
  func accepts(_ length: Int) -> Bool {
    hasRoom(for: length) || length > storage.count && count < records.count && largeBytes == 0
  }

  /// Whether a message of another buffer fits.
  func accepts(_ index: Int, of other: borrowing DeliveryBuffer) -> Bool {
    let record: Record = other.record(index)
    return record.isLarge
      ? hasRoom(forLarge: other.larges[Int(record.offset)])
      : accepts(Int(record.length) + Int(record.topicLength))
  }

  /// The memory that the messages occupy, including their records and large payloads.
  package var usedBytes: Int { bytesUsed + largeBytes + count * MemoryLayout<Record>.stride }

  /// How full the buffer is: the greater share of its two limits, from 0 to 1.
  public var fill: Double {
    max(
      Double(count) / Double(records.count), Double(bytesUsed) / Double(storage.count),
      Double(largeBytes) / Double(Self.largeLimit))
  }

  /// The records, `count` of them, and the first byte of the payloads; valid until the buffer changes.
  public var contents: (records: UnsafePointer<Record>, payloads: UnsafePointer<UInt8>) {
    (UnsafePointer(records.pointer(at: 0)), UnsafePointer(storage.pointer(at: 0)))
  }

  /// The reliable messages in the buffer.
  package var reliable: [MessageID] {
    (0..<count).filter { records[$0].level == .reliable }.map { records[$0].id }
  }

  /// Returns the message at `index`, which must be below `count`.
  public func record(_ index: Int) -> Record {
    precondition(index < count, "delivery index out of range")
    return records[index]
  }

  /// Returns the payload of the message at `index`; valid until the buffer changes.
  public func payload(_ index: Int) -> UnsafeRawBufferPointer {
    let record = record(index)
    if record.isLarge { return larges[Int(record.offset)].bytes }
    return UnsafeRawBufferPointer(start: storage.pointer(at: Int(record.offset)), count: Int(record.length))
  }

  /// Returns the topic of the message at `index`, empty when it has none; valid until the buffer changes.
  public func topic(_ index: Int) -> UnsafeRawBufferPointer {
    let record = record(index)
    let length = Int(record.topicLength)
    if record.isLarge {
      return UnsafeRawBufferPointer(start: larges[Int(record.offset)].base - length, count: length)
    }
    return UnsafeRawBufferPointer(start: storage.pointer(at: Int(record.offset) - length), count: length)
  }

  /// Removes all messages.
  public mutating func removeAll() {
    count = 0
    bytesUsed = 0
    guard !larges.isEmpty else { return }
    larges.removeAll()
    largeBytes = 0
  }

  /// Removes the message at `index`. Its payload occupies the buffer until `removeAll`.
  mutating func remove(at index: Int) {
    count &-= 1
    for later in index..<count { records[later] = records[later &+ 1] }
  }

  /// Whether a large message fits.
  func hasRoom(forLarge content: LargeContent) -> Bool {
    count < records.count && (largeBytes == 0 || largeBytes &+ content.count <= Self.largeLimit)
  }

  /// Appends a large message; call only when `hasRoom(forLarge:)` it.
  ///
  /// - Parameter topic: Its topic, none for a message to all; up to 255 bytes, copied.
  mutating func append(
    _ content: LargeContent, origin: UInt64, sequence: UInt64, isTagged: Bool, hops: UInt8,
    _ arrival: Arrival = Arrival(),
    topic: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0)
  ) {
    precondition(hasRoom(forLarge: content), "no room in the delivery buffer")
    content.setTopic(topic)
    records[count] = Record(
      origin: MemberID(origin), sequence: sequence, offset: UInt32(truncatingIfNeeded: larges.count),
      length: UInt32(truncatingIfNeeded: content.count), sentAt: arrival.sentAt,
      traits: arrival.traits.union(isTagged ? [.tagged, .large] : .large), level: .reliable, hops: hops,
      topicLength: UInt8(truncatingIfNeeded: topic.count))
    larges.append(content)
    largeBytes &+= content.count
    count &+= 1
  }

  /// Appends a copy of a payload that exceeds the whole buffer.
  @inline(never)
  private mutating func appendApart(
    origin: UInt64, sequence: UInt64, level: DeliveryLevel, isTagged: Bool, hops: UInt8, _ arrival: Arrival,
    topic: UnsafeRawBufferPointer, payload: UnsafeRawBufferPointer
  ) {
    precondition(accepts(topic.count + payload.count), "no room in the delivery buffer")
    append(
      LargeContent(payload), origin: origin, sequence: sequence, isTagged: isTagged, hops: hops, arrival,
      topic: topic)
    records[count &- 1].level = level
  }

  /// Appends a message; call only when the buffer `accepts` its payload.
  mutating func append(
    origin: UInt64, sequence: UInt64, level: DeliveryLevel, isTagged: Bool, hops: UInt8,
    _ arrival: Arrival = Arrival(), payload: UnsafeRawBufferPointer
  ) {
    guard hasRoom(for: payload.count) else {
      return appendApart(
        origin: origin, sequence: sequence, level: level, isTagged: isTagged, hops: hops, arrival,
        topic: UnsafeRawBufferPointer(start: nil, count: 0), payload: payload)
    }
    records[count] = Record(
      origin: MemberID(origin), sequence: sequence, offset: UInt32(truncatingIfNeeded: bytesUsed),
      length: UInt32(truncatingIfNeeded: payload.count), sentAt: arrival.sentAt,
      traits: isTagged ? arrival.traits.union(.tagged) : arrival.traits, level: level, hops: hops,
      topicLength: 0)
    if let source = payload.baseAddress {
      UnsafeMutableRawPointer(storage.pointer(at: bytesUsed)).copyMemory(
        from: source, byteCount: payload.count)
    }
    bytesUsed &+= payload.count
    count &+= 1
  }

  /// Appends a message that this node has just broadcast; call only when the buffer is empty or has room for it and its topic.
  package mutating func append(
    own id: MessageID, level: DeliveryLevel, isTagged: Bool, now: Instant, topic: UnsafeRawBufferPointer,
    payload: UnsafeRawBufferPointer
  ) {
    append(
      origin: id.origin.value, sequence: id.sequence, level: level, isTagged: isTagged, hops: 0,
      Arrival(sentAt: CoarseTime(now), traits: []), topic: topic, payload: payload)
  }

  /// The same for a large message, which is not copied; call only when the buffer is empty.
  package mutating func append(
    own id: MessageID, isTagged: Bool, now: Instant, topic: UnsafeRawBufferPointer, content: LargeContent
  ) {
    append(
      content, origin: id.origin.value, sequence: id.sequence, isTagged: isTagged, hops: 0,
      Arrival(sentAt: CoarseTime(now), traits: []), topic: topic)
  }

  /// Whether all messages of another buffer fit.
  package func hasRoom(forAllOf other: borrowing DeliveryBuffer) -> Bool {
    let (messages, bytes, large): (Int, Int, Int) = (other.count, other.bytesUsed, other.largeBytes)
    return count + messages <= records.count && bytesUsed + bytes <= storage.count
      && largeBytes + large <= Self.largeLimit
  }

  /// Appends a message of another buffer, and shares a large payload; call only when there is room for it.
  package mutating func append(_ index: Int, of other: borrowing DeliveryBuffer) {
    var record: Record = other.record(index)
    guard record.isLarge else {
      return append(
        origin: record.origin.value, sequence: record.sequence, level: record.level,
        isTagged: record.isTagged,
        hops: record.hops, Arrival(sentAt: record.sentAt, traits: record.traits), topic: other.topic(index),
        payload: other.payload(index))
    }
    larges.append(other.larges[Int(record.offset)])
    record.offset = UInt32(truncatingIfNeeded: larges.count - 1)
    records[count] = record
    (count, largeBytes) = (count &+ 1, largeBytes &+ Int(record.length))
  }

  /// Appends a message with a topic; call only when the buffer `accepts` both together.
  mutating func append(
    origin: UInt64, sequence: UInt64, level: DeliveryLevel, isTagged: Bool, hops: UInt8,
    _ arrival: Arrival = Arrival(), topic: UnsafeRawBufferPointer, payload: UnsafeRawBufferPointer
  ) {
    guard hasRoom(for: topic.count + payload.count) else {
      return appendApart(
        origin: origin, sequence: sequence, level: level, isTagged: isTagged, hops: hops, arrival,
        topic: topic, payload: payload)
    }
    // Topics are short: a call of `memmove` would cost more.
    for index in 0..<topic.count { storage[bytesUsed &+ index] = topic[index] }
    bytesUsed &+= topic.count
    append(
      origin: origin, sequence: sequence, level: level, isTagged: isTagged, hops: hops, arrival,
      payload: payload)
    records[count &- 1].topicLength = UInt8(truncatingIfNeeded: topic.count)
  }
}
