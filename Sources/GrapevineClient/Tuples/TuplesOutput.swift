// The output of `grapevine tuples`, and its exit code.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Prints the lines of an answer.
struct TuplesOutput {
  private let call: TuplesCall
  /// Whether the end of the answer was received; in a watch, the end of the present tuples.
  private(set) var hasEnd = false
  /// Writes the output; returns false when its reader has closed it.
  var write: ([UInt8]) -> Bool = { Standard.write($0, to: 1) }
  /// Where to complain.
  var complain: (String) -> Void = { Standard.error($0) }
  /// Whether the output is a terminal, where each line must end.
  var isTerminal = isatty(1) == 1
  /// Whether `complain` writes to a terminal, where an import shows its progress.
  var showsProgress: Bool = isatty(2) == 1
  /// Whether lines are collected until `flush`, which saves a system call per line.
  var isBuffered: Bool = false
  private var buffer: [UInt8] = []
  private var hasProgressLine: Bool = false

  /// The buffer is written when it reaches the capacity of a pipe.
  private static let bufferBytes: Int = 64 << 10

  init(_ call: TuplesCall) { self.call = call }

  /// Prints a line.
  ///
  /// - Returns: The exit code once all is done; nil while more is expected.
  /// - Throws: `ControlFailure` when the line is an error or no line of an agent.
  mutating func take(_ line: [UInt8]) throws(ControlFailure) -> Int32? {
    if isBuffered, line.starts(with: #"{"key"#.utf8) {
      // The JSON of a tuple is printed as it is, so it needs no parsing.
      if call.isJSON { return print(line, orText: nil) }
      if let tuple = TupleRecord(listed: line) { return print(line, orText: tuple.text(isHex: call.isHex)) }
    }
    let value = try JSONValue(response: line)
    if call.verb == .import {
      if value["event"]?.text == "progress" { return show(progress: value) }
      _ = flush()
    }
    if value["reason"]?.text == "condition", let reason = value["error"]?.text {
      complain("grapevine tuples \(call.verb.rawValue): \(Terminal.printable(reason))\n")
      return print(line, orText: nil) ?? ExitCode.condition
    }
    if try value.unlessError()["end"] == .bool(true) { return take(end: value, line) }
    switch (TupleRecord(value), value["event"]?.text, value["change"]?.text) {
    case (let tuple?, "damagedTuple", _):
      complain(
        "grapevine tuples restore: the tuple \(quoted(tuple.text(isHex: false))) is damaged in the backup\n")
      return print(line, orText: nil)
    case (let tuple?, nil, _):
      guard call.verb == .get, !call.isJSON else {
        return print(line, orText: tuple.text(isHex: call.isHex))
      }
      guard let bytes = tuple.value else {
        throw ControlFailure("the process at the socket is not an agent: it sent no value")
      }
      let mustBreak = isTerminal && bytes.last != UInt8(ascii: "\n")
      // Some of a value is no value.
      return write(mustBreak ? bytes + [UInt8(ascii: "\n")] : bytes) ? nil : ExitCode.failure
    case (let tuple?, "tuple", let change?):
      return print(
        line, orText: "\(WallClock.text())  \(padded(change, 9))  \(tuple.text(isHex: call.isHex))")
    default:
      if value["event"]?.text == "ready" { complain("grapevine tuples watch: the agent is ready\n") }
      // A later agent may send other lines.
      return print(line, orText: nil)
    }
  }

  /// Writes the buffered lines, and erases the progress line. Returns false when the reader has closed the output.
  mutating func flush() -> Bool {
    if exchange(&hasProgressLine, with: false) { complain("\r\u{1b}[K") }
    defer { buffer.removeAll(keepingCapacity: true) }
    return buffer.isEmpty || write(buffer)
  }

  private mutating func show(progress: JSONValue) -> Int32? {
    guard showsProgress else { return nil }
    let (written, count): (UInt64, UInt64) = (progress["written"]?.count ?? 0, progress["count"]?.count ?? 0)
    complain("\r\(written) of \(counted(count, "tuple")) written")
    hasProgressLine = true
    return nil
  }

  /// Prints the last line of a response; in a watch, the line after the present tuples.
  private mutating func take(end: JSONValue, _ line: [UInt8]) -> Int32? {
    hasEnd = true
    guard flush() else { return ExitCode.success }
    Readiness.warning(for: end, of: "tuples " + call.verb.rawValue).map(complain)
    if end["held"]?.truth == true {
      complain(
        "grapevine tuples \(call.verb.rawValue): the key was held, and this command ended the hold: restart the holder to restore it\n"
      )
    }
    guard end["found"] != .bool(false) else {
      let key = TupleRecord.shown(key: call.write.key.bytes, isHex: call.isHex)
      complain("grapevine tuples \(call.verb.rawValue): there is no tuple \(quoted(key))\n")
      return ExitCode.nothing
    }
    let count: UInt64 = end["count"]?.count ?? 0
    switch call.verb {
    case .get, .list:
      if call.isJSON, call.verb == .list { _ = print(line, orText: nil) }
      return ExitCode.success
    case .put, .hold, .remove: return print(line, orText: end["version"]?.text) ?? ExitCode.success
    case .count: return print(line, orText: "\(count)") ?? ExitCode.success
    case .watch: return print(line, orText: "-- \(counted(count, "tuple")); changes follow --")
    case .backup:
      let tuples = "\(counted(count, "tuple")) \(count == 1 ? "is" : "are")"
      return print(line, orText: "\(tuples) in \(end["file"]?.text ?? call.file)") ?? ExitCode.success
    case .restore, .import: return take(restored: end, line)
    }
  }

  private mutating func take(restored end: JSONValue, _ line: [UInt8]) -> Int32 {
    guard let written = end["written"]?.count else { return ExitCode.failure }
    let (leftOut, damaged): (UInt64, UInt64) = (end["leftOut"]?.count ?? 0, end["damaged"]?.count ?? 0)
    var text = "\(counted(written, "tuple")) "
    text += call.isTrial ? "would be written" : written == 1 ? "was written" : "were written"
    text += ", \(end["unchanged"]?.count ?? 0) unchanged"
    if leftOut > 0 {
      text += ", \(leftOut) skipped as expired or ephemeral"
    }
    _ = print(line, orText: text)
    guard damaged > 0 || end["damage"]?.text != nil else { return ExitCode.success }
    var losses: [String] =
      damaged > 0 ? ["\(counted(damaged, "tuple")) in it cannot be restored"] : []
    if let damage = end["damage"]?.text {
      losses.append("a part of it cannot be read at all (the file \(damage))")
    }
    complain("grapevine tuples restore: the backup is damaged: \(losses.joined(separator: ", and "))\n")
    return ExitCode.failure
  }

  /// Prints the line as it was received, or its text.
  ///
  /// - Returns: The code to end with when the reader of the output has closed it.
  private mutating func print(_ line: [UInt8], orText text: String?) -> Int32? {
    guard let bytes = call.isJSON ? line : text.map({ Array($0.utf8) }) else { return nil }
    buffer += bytes
    buffer.append(UInt8(ascii: "\n"))
    return isBuffered && buffer.count < Self.bufferBytes || flush() ? nil : ExitCode.success
  }
}
