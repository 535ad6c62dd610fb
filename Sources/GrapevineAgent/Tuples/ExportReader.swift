// Reading the output of `grapevine tuples list --json`, for an import.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevinePlatform

/// A file with one JSON object per tuple, for one thread at a time.
final class ExportReader: RestoreSource, @unchecked Sendable {
  let terms: (file: String, operation: String) = ("the file", "the import")
  private let descriptor: Int32
  private let size: off_t
  private let valueLimit: Int
  private let version: TupleVersion
  private var lines: LineReader
  private var number: Int = 0
  /// The hashes of the keys so far. A restore compares each key with the map once, so a key must not repeat.
  private var keys: Set<Int> = []

  /// Opens a file. Its records receive `version`, a version of the present time, which the restore replaces.
  init(_ path: String, valueLimit: Int, version: TupleVersion) throws(ControlFailure) {
    let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    guard descriptor >= 0 else { throw ControlFailure("\(path) cannot be read", error: errno) }
    var status = stat()
    guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
      close(descriptor)
      throw ControlFailure("\(path) is a directory, a pipe or a device; name a file")
    }
    (self.descriptor, size, self.valueLimit, self.version) = (descriptor, status.st_size, valueLimit, version)
    lines = Self.lines(of: descriptor, valueLimit: valueLimit)
  }

  deinit { close(descriptor) }

  func next(bytes: Int) throws -> [StoredTuple] {
    var (records, room): ([StoredTuple], Int) = ([], bytes)
    while room > 0 {
      number += 1
      switch lines.next() {
      case .end:
        // `LineReader` also ends at a read error.
        guard lseek(descriptor, 0, SEEK_CUR) >= size else { throw invalid("cannot be read") }
        return records
      case .tooLong: throw invalid("is too long for a value of at most \(valueLimit) bytes (--value-limit)")
      case .text(let line):
        guard let tuple = try tuple(in: line) else { continue }
        let record = StoredTuple(tuple, isTombstone: false)
        records.append(record)
        room -= record.memory
      }
    }
    return records
  }

  func rewind() {
    lseek(descriptor, 0, SEEK_SET)
    (lines, number, keys) = (Self.lines(of: descriptor, valueLimit: valueLimit), 0, [])
  }

  /// JSON needs up to six bytes for each byte of a value.
  private static func lines(of descriptor: Int32, valueLimit: Int) -> LineReader {
    LineReader(descriptor: descriptor, limit: 6 * valueLimit + 64 << 10, isText: true)
  }

  /// Returns the tuple of a line; nil for a blank line, and for the summary that ends a list.
  private func tuple(in line: [UInt8]) throws(ControlFailure) -> Tuple? {
    guard line.contains(where: { $0 != UInt8(ascii: " ") && $0 != UInt8(ascii: "\t") }) else { return nil }
    guard let json = try? JSONReader.read(line[...]) else {
      throw invalid("is not JSON in UTF-8, as 'grapevine tuples list --json' prints it")
    }
    guard let record = TupleRecord(json) else {
      if json["end"] == .bool(true) { return nil }
      throw invalid("needs a string in \"key\", or hexadecimal digits in \"keyHex\"")
    }
    guard let value = record.value else {
      throw invalid("needs a string in \"value\", or Base64 in \"valueBase64\"")
    }
    guard record.key.count <= 255 else { throw invalid("has a key of more than 255 bytes") }
    guard value.count <= valueLimit else {
      throw invalid("has a value of more than \(valueLimit) bytes (--value-limit)")
    }
    guard keys.insert(record.key.hashValue).inserted else {
      throw invalid("repeats the key \(quoted(record.key))")
    }
    let expiry: JSONValue = json["expiresAt"] ?? .null
    guard expiry == .null || expiry.count ?? .max <= version.clock.milliseconds + Self.longestLifetime else {
      throw invalid("needs milliseconds since 1970 in \"expiresAt\", at most 10 years from now")
    }
    guard expiry.count ?? .max >= Self.earliestExpiry else {
      throw invalid("needs milliseconds since 1970 in \"expiresAt\", not seconds or a TTL")
    }
    return Tuple(
      key: record.key, value: value, version: version, expiresAt: expiry.count,
      isEphemeral: json["ephemeral"] == .bool(true))
  }

  /// A date in 1973. A smaller number is a date in seconds or a TTL, and its tuple would be skipped as expired.
  private static let earliestExpiry: UInt64 = 100_000_000_000
  /// The longest TTL of a tuple, in milliseconds.
  private static let longestLifetime = UInt64(TupleLifetime.allowed.upperBound / .milliseconds(1))

  private func invalid(_ cause: String) -> ControlFailure {
    ControlFailure("line \(number) \(cause); nothing was written")
  }
}
