// The highest numbers that a run has handed to its application, as the bytes of the file `DIR/marks`.
//
// The record of messages is written twice a second. These few bytes are changed in place before each hand-over, and the system
// keeps them when the process is killed. All numbers have eight bytes, big-endian.
//
//   header   "GVMARKS1"  run  previous run  boot  joined  check
//   rows     origin  handed over  repeated  start  received  check        all zero when unused

/// The content of the file.
struct DeliveryMarks {
  /// What ties the file to a record of messages, and to a start of the machine.
  struct Header: Equatable {
    /// The run that wrote the file, and the one whose record it found; 0 for none.
    var run: UInt64
    var previous: UInt64 = 0
    var boot: UInt64
    /// The machine's running time when the member first joined, in milliseconds; nil before that, `max` when it is unknown.
    var joinedAt: UInt64?
  }

  /// The numbers of one origin.
  struct Row: Equatable {
    var origin: UInt64 = 0
    /// The highest number that this run has handed over, and the highest that the next run marks in any case. The rows of
    /// the member's latest own runs have handed over nearly `max`.
    var handedOver: UInt64 = 0
    var repeated: UInt64 = 0
    var start: UInt64 = 0
    /// The highest number that was received and left unhandled. The next run delivers or reports all up to it.
    var received: UInt64 = 0

    var highest: UInt64 { max(handedOver, repeated, start, received) }
  }

  var header: Header { didSet { isHeaderChanged = true } }
  private(set) var rows: [Row] = []
  private var indices: [UInt64: Int] = [:]
  private var unused: [Int] = []
  /// The rows that the file lacks.
  private var changed: [Int] = []
  private var isHeaderChanged: Bool = false
  private var bytes: [UInt8] = []

  private static var magic: UInt64 { 0x4756_4d41_524b_5331 }
  private static var headerWords: Int { 6 }
  private static var rowWords: Int { 6 }
  /// The rows that a new file has room for, so that a full disk does not keep it from growing. Chosen here: one page.
  static var firstRows: Int { 84 }
  /// The most rows. Chosen here: two for each stream of the default table.
  private static var rowLimit: Int { 65_536 }

  init(_ header: Header, rows: [Row] = []) {
    self.header = header
    for row in rows where row.origin != 0 { change(row.origin) { $0 = row } }
  }

  /// The number of origins.
  var count: Int { indices.count }

  /// Changes the row of an origin.
  mutating func change(_ origin: UInt64, _ body: (inout Row) -> Void) {
    guard let index = indices[origin] ?? add(origin) else { return }
    let before: Row = rows[index]
    body(&rows[index])
    if rows[index] != before { changed.append(index) }
  }

  private mutating func add(_ origin: UInt64) -> Int? {
    guard rows.count <= Self.rowLimit else { return nil }
    let index: Int = unused.popLast() ?? rows.count
    if index == rows.count { rows.append(Row()) }
    (indices[origin], rows[index].origin) = (index, origin)
    return index
  }

  /// Removes the rows whose numbers a record has passed.
  mutating func removeRows(below taken: TakenMessages) {
    for origin in taken.origins {
      guard let index = indices[origin.member.value], rows[index].highest <= origin.floor
      else { continue }
      (indices[origin.member.value], rows[index]) = (nil, Row())
      unused.append(index)
      changed.append(index)
    }
  }
}

// The bytes.
extension DeliveryMarks {
  /// Reads a file; returns nil unless all of it is intact.
  init?(_ file: [UInt8]) {
    let words: [UInt64] = stride(from: 0, to: file.count - 7, by: 8).map { offset in
      file[offset..<offset + 8].reduce(0) { $0 << 8 | UInt64($1) }
    }
    guard file.count % 8 == 0, words.count >= Self.headerWords, words[0] == Self.magic,
      (words.count - Self.headerWords) % Self.rowWords == 0, Self.isIntact(words[..<Self.headerWords])
    else { return nil }
    var rows: [Row] = []
    for at in stride(from: Self.headerWords, to: words.count, by: Self.rowWords) {
      guard Self.isIntact(words[at..<at + Self.rowWords]) else { return nil }
      rows.append(
        Row(
          origin: words[at], handedOver: words[at + 1], repeated: words[at + 2], start: words[at + 3],
          received: words[at + 4]))
    }
    let joinedAt: UInt64? = words[4] == 0 ? nil : words[4] == .max ? .max : words[4] - 1
    self.init(Header(run: words[1], previous: words[2], boot: words[3], joinedAt: joinedAt), rows: rows)
  }

  /// Returns the whole file, which then has no pending changes.
  mutating func takeFile() -> [UInt8] {
    bytes.removeAll(keepingCapacity: true)
    appendHeader()
    for index in 0..<max(rows.count, Self.firstRows) { append(index < rows.count ? rows[index] : Row()) }
    (changed, isHeaderChanged) = ([], false)
    return bytes
  }

  /// Passes the changed bytes and their offset to `write`.
  ///
  /// - Returns: Whether the file has all numbers now.
  mutating func writeChanges(_ write: (UnsafeRawBufferPointer, _ offset: Int) -> Bool) -> Bool {
    if isHeaderChanged {
      bytes.removeAll(keepingCapacity: true)
      appendHeader()
      guard bytes.withUnsafeBytes({ write($0, 0) }) else { return false }
      isHeaderChanged = false
    }
    defer { changed.removeAll(keepingCapacity: true) }
    changed.sort()
    var position: Int = 0
    while position < changed.count {
      // One write takes the changed rows within a page.
      let first: Int = changed[position]
      while position < changed.count, changed[position] < first + Self.firstRows { position += 1 }
      bytes.removeAll(keepingCapacity: true)
      for index in first...changed[position - 1] { append(rows[index]) }
      let offset: Int = 8 * (Self.headerWords + first * Self.rowWords)
      guard bytes.withUnsafeBytes({ write($0, offset) }) else { return false }
    }
    return rows.count <= Self.rowLimit
  }

  private mutating func appendHeader() {
    let joined: UInt64 = header.joinedAt.map { $0 == .max ? $0 : $0 + 1 } ?? 0
    let words: [UInt64] = [Self.magic, header.run, header.previous, header.boot, joined]
    for word in words + [words.reduce(0, Self.check)] { append(word) }
  }

  private mutating func append(_ row: Row) {
    var sum: UInt64 = 0
    withUnsafeBytes(of: (row.origin, row.handedOver, row.repeated, row.start, row.received)) { words in
      for word in words.bindMemory(to: UInt64.self) {
        append(word)
        sum = Self.check(sum, word)
      }
    }
    append(sum)
  }

  private mutating func append(_ word: UInt64) { withUnsafeBytes(of: word.bigEndian) { bytes += $0 } }

  private static func isIntact(_ words: ArraySlice<UInt64>) -> Bool {
    words.dropLast().reduce(0, check) == words.last
  }

  /// Adds a word to a check. Each step is one to one, so any change of one word changes the check; zeros give zero.
  private static func check(_ sum: UInt64, _ word: UInt64) -> UInt64 {
    let product: UInt64 = (sum ^ word) &* 0x9e37_79b9_7f4a_7c15
    return product ^ product >> 32
  }
}
