// Kept messages as a sequence of bytes: the file `DIR/kept`, and the history that a neighbour sends.
//
//   log      "GVSAVED1"  run(8)  records  end
//   record   kind(1)  detail(1)  age(4)  length(4)  [origin(8)  sequence(8)]  bytes  check(4)
//
// Numbers are big-endian, and ages are in units of `CoarseTime`. The lower bits of `kind` are a `SavedRecord.Kind`, and 0x40 says that
// the bytes begin with a tag. Without 0x80, origin and sequence are missing: the record names the successor of the one before it.
// `check` covers the record and all before it, so a reader stops at the first damage.

/// The time since a log was written.
struct LogAge {
  var least: Nanoseconds = 0
  /// Whether it is no longer than that. The time for which a machine was off is unknown.
  var isExact: Bool = true
}

/// The fields of a record.
struct SavedRecord {
  enum Kind: UInt8 {
    case end = 0
    /// The messages of a stream after `sequence` follow, up to the number in its eight bytes. Its age is that of `sequence`.
    case stream = 1
    /// An entry of the log; `detail` has its hops.
    case message = 2
    /// The bytes of a large message; `detail` has the unit of its fragments.
    case content = 3
  }

  var kind: Kind
  var name: MessageName = (0, 0)
  var age: UInt32 = 0
  var detail: UInt8 = 0
  var isTagged: Bool = false
  var length: Int = 0

  fileprivate static var magic: UInt64 { 0x4756_5341_5645_4431 }

  /// Returns the check after a record.
  fileprivate func check(after earlier: UInt64, _ bytes: UnsafeRawBufferPointer) -> UInt64 {
    let small: UInt64 =
      UInt64(age) << 32 | UInt64(detail) << 16 | UInt64(kind.rawValue) << 8 | (isTagged ? 1 : 0)
    let words: (UInt64, UInt64, UInt64, UInt64, UInt64) = (
      earlier, name.origin, name.sequence, small, LargeContent.checksum(of: bytes)
    )
    return withUnsafeBytes(of: words) { LargeContent.checksum(of: $0) }
  }
}

/// Writes records.
struct SavedLogWriter {
  /// Takes the next bytes, and returns whether it could.
  typealias Output = (UnsafeRawBufferPointer) -> Bool

  private var check: UInt64
  private var last: MessageName = (0, 0)

  /// Writes the beginning; nil when that fails.
  init?(run: UInt64, to output: Output) {
    check = run
    guard withUnsafeBytes(of: (SavedRecord.magic.bigEndian, run.bigEndian), output) else { return nil }
  }

  /// Writes a record, and returns whether the output took it.
  mutating func write(_ record: SavedRecord, _ bytes: UnsafeRawBufferPointer, to output: Output) -> Bool {
    let isNamed: Bool = record.name != (last.origin, last.sequence &+ 1)
    (check, last) = (record.check(after: check, bytes), record.name)
    let hasHead: Bool = withUnsafeTemporaryAllocation(byteCount: 32, alignment: 8) { buffer in
      var writer: Writer = Writer(buffer)
      writer.write(record.kind.rawValue | (record.isTagged ? 0x40 : 0) | (isNamed ? 0x80 : 0))
      writer.write(record.detail)
      writer.write(record.age)
      writer.write(UInt32(bytes.count))
      if isNamed {
        writer.write(record.name.origin)
        writer.write(record.name.sequence)
      }
      return output(writer.written(from: 0))
    }
    return hasHead && (bytes.isEmpty || output(bytes))
      && withUnsafeBytes(of: UInt32(truncatingIfNeeded: check).bigEndian, output)
  }
}

/// Reads records.
struct SavedLogReader {
  /// Fills a buffer with the next bytes, and returns whether there were enough.
  typealias Input = (UnsafeMutableRawBufferPointer) -> Bool

  /// The run that wrote them.
  let run: UInt64
  private var check: UInt64
  private var last: MessageName = (0, 0)

  /// Reads the beginning; nil when that is not one of a log.
  init?(from input: Input) {
    var words: (magic: UInt64, run: UInt64) = (0, 0)
    guard withUnsafeMutableBytes(of: &words, input), words.magic.bigEndian == SavedRecord.magic else {
      return nil
    }
    (run, check) = (words.run.bigEndian, words.run.bigEndian)
  }

  /// Reads a whole log, none of whose records is longer than a buffer, and returns whether it is intact.
  static func isIntact(_ input: Input, buffer: UnsafeMutableRawBufferPointer) -> Bool {
    guard var reader = SavedLogReader(from: input) else { return false }
    while let record = reader.next(from: input), record.length <= buffer.count,
      reader.read(
        record, into: UnsafeMutableRawBufferPointer(rebasing: buffer[..<record.length]), from: input)
    {
      if record.kind == .end { return true }
    }
    return false
  }

  /// Reads the fields of the next record; nil when the input ends.
  mutating func next(from input: Input) -> SavedRecord? {
    var head: (UInt64, UInt16) = (0, 0)
    guard withUnsafeMutableBytes(of: &head, input) else { return nil }
    let (flags, detail, age, length): (UInt8, UInt8, UInt32, UInt32) = withUnsafeBytes(of: head) { bytes in
      (
        bytes[0], bytes[1], bytes.loadUnaligned(fromByteOffset: 2, as: UInt32.self).bigEndian,
        bytes.loadUnaligned(fromByteOffset: 6, as: UInt32.self).bigEndian
      )
    }
    var name: MessageName = (last.origin.bigEndian, (last.sequence &+ 1).bigEndian)
    guard let kind = SavedRecord.Kind(rawValue: flags & 0x3f),
      flags & 0x80 == 0 || withUnsafeMutableBytes(of: &name, input)
    else { return nil }
    last = (name.origin.bigEndian, name.sequence.bigEndian)
    return SavedRecord(
      kind: kind, name: last, age: age, detail: detail, isTagged: flags & 0x40 != 0, length: Int(length))
  }

  /// Reads the bytes of a record into a buffer of their length, and returns whether the record is intact.
  mutating func read(_ record: SavedRecord, into bytes: UnsafeMutableRawBufferPointer, from input: Input)
    -> Bool
  {
    var stated: UInt32 = 0
    guard bytes.isEmpty || input(bytes), withUnsafeMutableBytes(of: &stated, input) else { return false }
    check = record.check(after: check, UnsafeRawBufferPointer(bytes))
    return stated.bigEndian == UInt32(truncatingIfNeeded: check)
  }
}
