// Splits a client's bytes into requests.
//
// Source: "Redis serialization protocol specification". A request is an array of bulk strings, or an inline command: a line of
// words. Both versions of the protocol have the same requests.

/// The words of one request. They are valid during the call that receives them.
struct Request {
  fileprivate let bytes: UnsafeRawBufferPointer
  fileprivate let words: UnsafeBufferPointer<Range<Int>>
  /// Whether it was a line of words, and not an array.
  let isInline: Bool

  var count: Int { words.count }

  subscript(index: Int) -> UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes[words[index]]) }

  /// The bytes of all words.
  var length: Int { words.reduce(0) { $0 + $1.count } }

  /// Returns the beginning of a word in lower case, as text.
  func keyword(_ index: Int) -> String {
    let word: UnsafeRawBufferPointer = self[index]
    return String(unsafeUninitializedCapacity: min(word.count, 32)) { text in
      for position in 0..<min(word.count, 32) {
        let byte: UInt8 = word[position]
        text[position] = (0x41...0x5a).contains(byte) ? byte | 0x20 : byte
      }
      return min(word.count, 32)
    }
  }
}

/// The bytes that a client has sent and that are not handled yet. Each byte is examined once, however they are cut.
struct RequestParser {
  /// The sizes that a request may have.
  struct Limits {
    var words: Int
    /// The bytes of one word, and of the request.
    var word: Int
    var request: Int
    /// The bytes by which the parser's memory may grow now.
    var room: Int
  }

  /// What the bytes begin with.
  enum Finding: Equatable {
    /// A part of a request, or nothing.
    case incomplete
    /// A request, until `consume`.
    case request
    /// A request that needs more than `Limits.room`.
    case lacksRoom
    /// A request above a limit. Its rest is skipped.
    case tooLong(limit: Int)
    /// Bytes that are no request; nothing can follow them.
    case invalid(String)
  }

  /// The bytes of a request that need no room. Chosen here: most commands fit, and a password.
  static let allowance: Int = 1_024
  /// The longest inline command. Source: PROTO_INLINE_MAX_SIZE of Redis.
  private static let lineLimit: Int = 64 << 10
  /// The longest word that is skipped. Source: `proto-max-bulk-len` of Redis.
  private static let skipLimit: Int = 512 << 20

  private var bytes: [UInt8] = []
  /// Where the present request begins, and its first byte that is not examined.
  private var start: Int = 0
  private var position: Int = 0
  private var words: [Range<Int>] = []
  /// The words that the present array still lacks; nil before its header.
  private var missingWords: Int?
  /// The length of the word whose header was read.
  private var wordLength: Int?
  private var isSkipping: Bool = false
  private var isInline: Bool = false
  /// The room that the latest `lacksRoom` needs.
  private(set) var wantedRoom: Int = 0

  /// The memory that it uses beyond the allowance.
  var footprint: Int {
    max(0, bytes.capacity + words.capacity * MemoryLayout<Range<Int>>.stride - 2 * Self.allowance)
  }

  /// The bytes that it holds.
  var count: Int { bytes.count - start }

  /// The bytes that the present word lacks. They have room already, or are skipped.
  var missingBytes: Int { wordLength.map { max(0, position + $0 + 2 - bytes.count) } ?? 0 }

  mutating func append(_ new: UnsafeRawBufferPointer) { bytes.append(contentsOf: new) }

  /// Calls `body` with the request that `next` has found.
  func withRequest<Result>(_ body: (Request) -> Result) -> Result {
    bytes.withUnsafeBytes { bytes in
      words.withUnsafeBufferPointer { body(Request(bytes: bytes, words: $0, isInline: isInline)) }
    }
  }

  /// Drops the request that `next` has found.
  mutating func consume() {
    (start, missingWords, isSkipping) = (position, nil, false)
    words.removeAll(keepingCapacity: words.capacity <= 16)
  }

  /// Drops the present request, also the part that is still to come. Returns false for an inline command.
  @discardableResult
  mutating func skip() -> Bool {
    (isSkipping, words, start) = (true, [], position)
    return missingWords != nil
  }

  /// Examines the bytes up to the end of the first request.
  mutating func next(within limits: Limits) -> Finding {
    while true {
      guard let finding = missingWords == nil ? readHead(limits) : readWords(limits) else { continue }
      guard finding == .incomplete else { return finding }
      compact(reserving: 0)
      // A long word has reserved its room. Short ones and lines grow until there is none.
      guard limits.room < 0, count > Self.allowance, wordLength ?? 0 <= Self.allowance else { return finding }
      wantedRoom = 0
      return .lacksRoom
    }
  }

  /// Reads the header of an array, or an inline command. Returns nil to continue.
  private mutating func readHead(_ limits: Limits) -> Finding? {
    guard start < bytes.count else { return .incomplete }
    isInline = bytes[start] != UInt8(ascii: "*")
    guard !isInline else { return readLine(limits) }
    guard let header = number() else { return .incomplete }
    guard let count = header.value else { return .invalid("invalid multibulk length") }
    guard count <= limits.words else { return .invalid("a command has at most \(limits.words) words") }
    position = header.end
    if count > 0 { missingWords = count } else { consume() }
    return nil
  }

  private mutating func readLine(_ limits: Limits) -> Finding? {
    let (limit, end): (Int, Int?) = (
      min(Self.lineLimit, limits.request), bytes[position...].firstIndex(of: UInt8(ascii: "\n"))
    )
    position = end ?? bytes.count
    guard position - start <= limit else { return .invalid("an inline command has at most \(limit) bytes") }
    guard let end else { return .incomplete }
    guard let found = InlineCommand.split(&bytes[start..<end]) else {
      return .invalid("unbalanced quotes in request")
    }
    (words, position, missingWords) = (found, end + 1, 0)
    if found.isEmpty { consume() }
    return nil
  }

  private mutating func readWords(_ limits: Limits) -> Finding? {
    while let missing = missingWords, missing > 0 {
      guard let length = wordLength else {
        if let finding = readWordHeader(limits) { return finding }
        continue
      }
      if isSkipping {
        let dropped: Int = min(length, bytes.count - position)
        (position, start, wordLength) = (position + dropped, position + dropped, length - dropped)
        if dropped > 0 { continue }
      }
      guard position + length + 2 <= bytes.count else { return .incomplete }
      guard bytes[position + length] == 13, bytes[position + length + 1] == 10 else {
        return .invalid("a bulk string is longer than announced")
      }
      if isSkipping { start = position + 2 } else { words.append(position..<position + length) }
      (position, wordLength, missingWords) = (position + length + 2, nil, missing - 1)
    }
    guard isSkipping else { return .request }
    consume()
    return nil
  }

  /// Reads the length of a word, and makes room for the word. Returns nil to continue.
  private mutating func readWordHeader(_ limits: Limits) -> Finding? {
    guard position < bytes.count else { return .incomplete }
    guard bytes[position] == UInt8(ascii: "$") else {
      return .invalid("a command is a flat array of bulk strings")
    }
    guard let header = number() else { return .incomplete }
    guard let length = header.value, length >= 0 else { return .invalid("invalid bulk length") }
    let size: Int = header.end + length + 2 - start
    if !isSkipping, length > limits.word || size > limits.request {
      skip()
      return .tooLong(limit: length > limits.word ? limits.word : limits.request)
    }
    guard length <= max(Self.skipLimit, limits.word) else { return .invalid("invalid bulk length") }
    let isRead: Bool = isSkipping || size <= Self.allowance || start + size <= bytes.count
    wantedRoom = size - bytes.capacity
    guard isRead || wantedRoom <= max(0, limits.room) else { return .lacksRoom }
    (position, wordLength) = (header.end, length)
    if !isRead, length > Self.allowance { compact(reserving: size) }
    return nil
  }

  /// Reads the line at `position`: a byte of the type, and a number. Returns nil when it is incomplete.
  private func number() -> (value: Int?, end: Int)? {
    var (index, value): (Int, Int) = (position + 1, 0)
    let isNegative: Bool = index < bytes.count && bytes[index] == UInt8(ascii: "-")
    if isNegative { index += 1 }
    let first: Int = index
    while index < bytes.count, index - first < 18, bytes[index] &- 48 < 10 {
      (value, index) = (value * 10 + Int(bytes[index] - 48), index + 1)
    }
    guard index < bytes.count, bytes[index] != 13 || index + 1 < bytes.count else { return nil }
    let isValid: Bool = index > first && bytes[index] == 13 && bytes[index + 1] == 10
    return (isValid ? isNegative ? -value : value : nil, index + 2)
  }

  /// Releases the bytes before the present request, and reserves memory for a request of a size.
  private mutating func compact(reserving size: Int) {
    guard start > 0 else { return grow(to: size) }
    guard size > 0 || bytes.capacity > Self.allowance else {
      bytes.removeFirst(start)
      return shift()
    }
    var rest: [UInt8] = []
    rest.reserveCapacity(size > 0 ? size + Self.allowance : count)
    rest += bytes[start...]
    bytes = rest
    shift()
  }

  /// A request of many long words doubles the memory, so that it is not copied for each.
  private mutating func grow(to size: Int) {
    guard size > bytes.capacity else { return }
    bytes.reserveCapacity(max(size + Self.allowance, words.count > 8 ? 2 * bytes.count : 0))
  }

  private mutating func shift() {
    for index in words.indices {
      words[index] = words[index].lowerBound - start..<words[index].upperBound - start
    }
    (start, position) = (0, position - start)
  }
}
