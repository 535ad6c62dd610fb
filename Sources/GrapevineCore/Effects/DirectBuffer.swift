// Buffers received direct messages, questions and answers for the application.

/// The kinds of direct messages.
public enum DirectKind: UInt8, Sendable, BitwiseCopyable {
  /// A message to this member.
  case message = 0
  /// A question, which `Node.answer` answers.
  case question = 1
  /// An answer to a question of this member.
  case answer = 2
}

/// A caller-owned buffer of messages, questions and answers: one block of payload bytes, and a record of each.
public struct DirectBuffer: ~Copyable {
  /// One message, question or answer.
  public struct Record: BitwiseCopyable, Sendable {
    /// Its kind.
    public var kind: DirectKind
    /// Whether the payload begins with a tag.
    public var isTagged: Bool
    /// The sender.
    public var sender: StableID
    /// The sender's run.
    public var run: MemberID
    /// For a question, the call to pass to `Node.answer`; for an answer, the call that `Node.ask` returned; else 0.
    public var call: UInt64
    /// Whether it is an answer of which the sender, an agent, has sent only the beginning.
    public var isTruncated: Bool = false
    /// Whether it is no answer, but the reason why the sender has none; see `Node.fail`.
    package var isFailure: Bool = false
    /// Whether it is a question of an agent to agents.
    package var isInquiry = false
    /// Whether it is a message between actor systems.
    package var isForActors = false
    /// Whether its sender has given it up. Actor systems get such a message, since a call may still wait for it.
    package var isExpired: Bool = false
    /// The index of a long message's bytes in `bodies`; -1 for a short message.
    var body: Int32 = -1
    var offset: Int
    var length: Int
  }

  private let storage: FixedTable<UInt8>
  private let records: FixedTable<Record>
  private var bytesUsed = 0
  /// The bytes of long messages, and their sum.
  private var bodies: [[UInt8]] = []
  private(set) var bodyBytes = 0

  /// The number of records in the buffer.
  public private(set) var count = 0

  /// Creates a buffer; memory becomes resident as it is used.
  ///
  /// - Parameters:
  ///   - records: The maximum number of records.
  ///   - bytes: The maximum bytes of payloads; no less than a datagram.
  public init(records: Int = 1_024, bytes: Int = 256 << 10) {
    self.records = FixedTable(count: records)
    storage = FixedTable(count: bytes)
  }

  /// Whether a payload of `length` bytes fits. The last quarter is reserved for answers and actors, which
  /// have a waiting caller. Unread messages and questions must not block them.
  func hasRoom(for length: Int, isAwaited: Bool = false) -> Bool {
    let (places, bytes) =
      isAwaited ? (records.count, storage.count) : (records.count * 3 / 4, storage.count * 3 / 4)
    return count < places && bytes &- bytesUsed >= length
  }

  /// Returns the record at `index`, which must be below `count`.
  public func record(_ index: Int) -> Record {
    precondition(index < count, "index out of range")
    return records[index]
  }

  /// Returns the payload of the record at `index`; valid until the buffer changes.
  public func payload(_ index: Int) -> UnsafeRawBufferPointer {
    // The storage of an array stays in place while `bodies` holds it.
    body(index)?.withUnsafeBytes { $0 } ?? head(index)
  }

  /// Returns the bytes of a long message without copying them; nil for a short one.
  package func body(_ index: Int) -> [UInt8]? {
    let body = record(index).body
    return body < 0 ? nil : bodies[Int(body)]
  }

  /// Returns the payload of a short message, or the bytes received with the offer of a long one.
  package func head(_ index: Int) -> UnsafeRawBufferPointer {
    let record = record(index)
    return UnsafeRawBufferPointer(start: storage.pointer(at: record.offset), count: record.length)
  }

  /// Removes all records.
  public mutating func removeAll() {
    count = 0
    bytesUsed = 0
    if bodyBytes > 0 { (bodies, bodyBytes) = ([], 0) }
  }

  /// Removes all records except those at `indices`, which must ascend; these move to the front.
  mutating func removeAll(except indices: [Int]) {
    guard indices.count < count else { return }
    let kept = indices.map { (record: record($0), head: head($0), body: body($0)) }
    removeAll()
    for (record, head, body) in kept { append(record, payload: head, body: body) }
  }

  /// Appends a record; call only when `hasRoom(for:)` its payload.
  mutating func append(_ record: Record, payload: UnsafeRawBufferPointer, body: [UInt8]?) {
    precondition(hasRoom(for: payload.count, isAwaited: true), "no room in the buffer")
    var record = record
    record.offset = bytesUsed
    record.length = payload.count
    if let body {
      record.body = Int32(bodies.count)
      bodies.append(body)
      bodyBytes += body.count
    }
    records[count] = record
    if let source = payload.baseAddress {
      UnsafeMutableRawPointer(storage.pointer(at: bytesUsed)).copyMemory(
        from: source, byteCount: payload.count)
    }
    bytesUsed &+= payload.count
    count &+= 1
  }
}

/// The outcome of a message or question of this node.
public enum DirectOutcome: Equatable, Sendable {
  /// The member has received the message that `Node.send` or `Node.answer` returned this number for.
  case received(UInt64)
  /// The message did not arrive, as far as is known.
  case failed(UInt64, DirectFailure)
  /// So many other members are known to have the message that `Node.requestReceipts` returned this number
  /// for. It is reported again whenever the count changes.
  case receipts(UInt64, count: Int)
}

/// Why a direct message failed.
@nonexhaustive
public enum DirectFailure: UInt8, Error, Sendable {
  /// The member did not acknowledge it within `DirectRules.patience`, but may have received it.
  case timedOut
  /// The member has failed, left, or restarted.
  case gone
}

/// Why a direct message, question or answer cannot be sent.
@nonexhaustive
public enum DirectError: Error, Equatable, Sendable {
  /// Too many messages are unacknowledged. Try again later.
  case wouldBlock
  /// The payload is longer than `limit` bytes, or a question names more than `limit` members: ask these by a tag.
  case tooLarge(limit: Int)
  /// The node is not a member: join first.
  case notConnected
  /// The node has no list of members, or no direct messages: see `Configuration`.
  case disabled
  /// No living member has this id.
  case unknownMember
  /// The question is already answered, or has timed out.
  case notOpen
}
