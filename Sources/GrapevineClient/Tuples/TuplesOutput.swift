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

  private typealias Code = TuplesCommand.Code

  init(_ call: TuplesCall) { self.call = call }

  /// Prints a line.
  ///
  /// - Returns: The exit code once all is done; nil while more is expected.
  /// - Throws: `ControlFailure` when the line is an error or no line of an agent.
  mutating func take(_ line: [UInt8]) throws(ControlFailure) -> Int32? {
    let value: JSONValue
    do {
      value = try JSONReader.read(line[...])
    } catch {
      throw ControlFailure("the process at the socket is not an agent: its response is \(error)")
    }
    switch TupleLine(value) {
    case .error(let reason): throw ControlFailure(saidByAgent: reason)
    case .condition(let reason):
      complain("grapevine tuples \(call.verb.rawValue): \(Terminal.printable(reason))\n")
      return print(line, orText: nil) ?? Code.conditionNotMet
    case .damaged(let tuple):
      complain(
        "grapevine tuples restore: the tuple \(quoted(tuple.text(isHex: false))) is damaged in the backup\n")
      return print(line, orText: nil)
    case .tuple(let tuple):
      guard call.verb == .get, !call.isJSON else {
        return print(line, orText: tuple.text(isHex: call.isHex))
      }
      guard let bytes = tuple.value else {
        throw ControlFailure("the process at the socket is not an agent: it sent no value")
      }
      let mustBreak = isTerminal && bytes.last != UInt8(ascii: "\n")
      // Some of a value is no value.
      return write(mustBreak ? bytes + [UInt8(ascii: "\n")] : bytes) ? nil : Code.failed
    case .end(let end):
      hasEnd = true
      Readiness.warning(for: value, of: "tuples " + call.verb.rawValue).map(complain)
      if value["held"]?.truth == true {
        complain(
          "grapevine tuples \(call.verb.rawValue): the key was held, and this command ended the hold: restart the holder to restore it\n"
        )
      }
      return take(end, line)
    case .change(let change, let tuple):
      return print(
        line, orText: "\(WallClock.text())  \(padded(change, 9))  \(tuple.text(isHex: call.isHex))")
    case nil:
      if value["event"]?.text == "ready" { complain("grapevine tuples watch: the agent is ready\n") }
      // A later agent may send other lines.
      return print(line, orText: nil)
    }
  }

  private func take(_ end: TuplesEnd, _ line: [UInt8]) -> Int32? {
    guard end.isFound else {
      let key = TupleRecord.shown(key: call.write.key.bytes, isHex: call.isHex)
      complain("grapevine tuples \(call.verb.rawValue): there is no tuple \(quoted(key))\n")
      return Code.noSuchTuple
    }
    switch call.verb {
    case .get, .list:
      if call.isJSON, call.verb == .list { _ = print(line, orText: nil) }
      return Code.done
    case .put, .hold, .remove: return print(line, orText: end.version) ?? Code.done
    case .count: return print(line, orText: "\(end.count)") ?? Code.done
    case .watch: return print(line, orText: "-- \(counted(end.count, "tuple")); changes follow --")
    case .backup:
      let tuples = "\(counted(end.count, "tuple")) \(end.count == 1 ? "is" : "are")"
      return print(line, orText: "\(tuples) in \(end.file ?? call.file)") ?? Code.done
    case .restore: return end.restored.map { take($0, line) } ?? Code.failed
    }
  }

  private func take(_ restored: TuplesRestored, _ line: [UInt8]) -> Int32 {
    var text = "\(counted(restored.written, "tuple")) "
    text += call.isTrial ? "would be written" : restored.written == 1 ? "was written" : "were written"
    text += ", \(restored.unchanged) unchanged"
    if restored.leftOut > 0 {
      text += ", \(restored.leftOut) skipped as expired or ephemeral"
    }
    _ = print(line, orText: text)
    guard restored.damaged > 0 || restored.damage != nil else { return Code.done }
    var losses: [String] =
      restored.damaged > 0 ? ["\(counted(restored.damaged, "tuple")) in it cannot be restored"] : []
    if let damage = restored.damage {
      losses.append("a part of it cannot be read at all (the file \(damage))")
    }
    complain("grapevine tuples restore: the backup is damaged: \(losses.joined(separator: ", and "))\n")
    return Code.failed
  }

  /// Prints the line as it was received, or its text.
  ///
  /// - Returns: The code to end with when the reader of the output has closed it.
  private func print(_ line: [UInt8], orText text: String?) -> Int32? {
    guard let bytes = call.isJSON ? line : text.map({ Array($0.utf8) }) else { return nil }
    return write(bytes + [UInt8(ascii: "\n")]) ? nil : Code.done
  }
}
