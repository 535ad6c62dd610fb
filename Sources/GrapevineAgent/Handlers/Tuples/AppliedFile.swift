// A file of `DIR/applied`: what the commands of one `--on tuple:` have applied.
//
// Each line is  KEY DIGEST END STARTS PROCESS CHECK,  in hexadecimal; see `AppliedValue`. END is 0 for removed, 1 for expired and 2 for departed.
// CHECK is the FNV-1a of the text before its space. The last line of a key counts. The file's name has the FNV-1a of the handler's event and of its command.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// The input of the last command for a key.
struct AppliedValue: Equatable, Sendable {
  /// An odd hash of the value and the command; 0 when the tuple is gone. A failed command has `failedDigest`.
  var digest: UInt64 = 0
  /// The change to report if the tuple ends unseen.
  var end: TupleChangeKind = .removed
  /// How often the command has started without exiting. Unless this is 0, its effect is unknown.
  var starts: UInt8 = 0
  /// The process of a command that has not exited; 0 when it is not known.
  var process: pid_t = 0

  /// The digest after a failure. It equals that of no tuple and no end, so 0.7.0 repeats the command too.
  var failedDigest: UInt64 { digest & ~1 | 2 }
  var hasFailed: Bool { digest == failedDigest }

  /// Returns the FNV-1a of some bytes.
  static func hash(_ bytes: some Sequence<UInt8>) -> UInt64 { Array(bytes).withUnsafeBytes(TopicFilter.hash) }
}

/// Appends to the file, and rewrites it when most of its lines are outdated. Its calls wait for the disk.
struct AppliedFile {
  typealias Values = [[UInt8]: AppliedValue]

  private let directory: String
  private var path: String
  private let warn: @Sendable (String) -> Void
  /// The number of lines; nil while the file must be rewritten.
  private var lines: Int?
  /// The earliest time of the next rewrite after a failure; nil without one.
  private var retryAt: Instant?

  private static let ends: [TupleChangeKind] = [.removed, .expired, .departed]

  init(_ name: String, in directory: String, warn: @escaping @Sendable (String) -> Void) {
    (self.directory, path, self.warn) = (directory, directory + "/" + name, warn)
  }

  /// Reads the values. After a damage, the effect of every command is unknown.
  func read() -> Values {
    var (values, isDamaged): (Values, Bool) = ([:], false)
    let bytes: [UInt8]? = try? readFile(path, limit: .max - 1)
    // A crash may have cut the last line, whose command had not started then, or still counts as running.
    for line in (bytes ?? []).split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      .dropLast()
    {
      if let (key, value) = Self.parse(line) {
        values[key] = value == AppliedValue() ? nil : value
      } else {
        isDamaged = true
      }
    }
    guard isDamaged || bytes == nil && access(path, F_OK) == 0 else { return values }
    warn(
      "\(path) is damaged or unreadable: its command runs again for all tuples, and may miss removed tuples. Check the disk"
    )
    return values.mapValues { AppliedValue(digest: $0.digest, end: $0.end, starts: 1) }
  }

  /// Writes the value of a key. The start of a command reaches the disk before this returns.
  ///
  /// - Parameter count: The number of keys.
  mutating func append(_ value: AppliedValue, at key: [UInt8], count: Int, all: () -> Values) {
    // Chosen here: a rewrite then costs less than the lines before it.
    if let before = lines.take(), before < 2 * count + 1_024,
      write(Self.line(key, value), isDurable: value.starts > 0 && value.process == 0)
    {
      lines = before + 1
    } else if retryAt.map({ $0 <= MonotonicClock.now() }) ?? true {
      rewrite(all())
    }
  }

  mutating func move(to name: String) {
    if rename(path, directory + "/" + name) == 0 || errno == ENOENT { path = directory + "/" + name }
  }

  /// Whether the file lacks changes.
  var hasFailed: Bool { retryAt != nil }

  mutating func rewrite(_ values: Values) {
    mkdir(directory, 0o700)
    let fault: String? = replaceFile(path, with: values.flatMap(Self.line))
    if let fault, !hasFailed {
      warn("the commands for tuples are not recorded, so the next start may miss or repeat some: \(fault)")
    }
    (lines, retryAt) = fault == nil ? (values.count, nil) : (nil, MonotonicClock.now() + 1_000_000_000)
  }

  private func write(_ line: [UInt8], isDurable: Bool) -> Bool {
    let file: Int32 = open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NOFOLLOW)
    guard file >= 0 else { return false }
    defer { close(file) }
    return Standard.write(line, to: file) && (!isDurable || fsync(file) == 0)
  }

  private static func line(_ key: [UInt8], _ value: AppliedValue) -> [UInt8] {
    let numbers: [UInt64] = [
      value.digest, UInt64(ends.firstIndex(of: value.end) ?? 0), UInt64(value.starts),
      UInt64(clamping: value.process),
    ]
    let text: String = ([Hexadecimal.text(key)] + numbers.map { String($0, radix: 16) }).joined(
      separator: " ")
    return Array("\(text) \(String(AppliedValue.hash(text.utf8), radix: 16))\n".utf8)
  }

  private static func parse(_ bytes: ArraySlice<UInt8>) -> ([UInt8], AppliedValue)? {
    let words: [String] = bytes.split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false).map {
      String(decoding: $0, as: UTF8.self)
    }
    guard words.count == 6, let process = pid_t(words[4], radix: 16), let key = Hexadecimal.bytes(words[0]),
      let digest = UInt64(words[1], radix: 16),
      let end = Int(words[2]), ends.indices.contains(end), let starts = UInt8(words[3], radix: 16)
    else { return nil }
    let value = AppliedValue(digest: digest, end: ends[end], starts: starts, process: process)
    return line(key, value).dropLast() == bytes ? (key, value) : nil
  }
}
