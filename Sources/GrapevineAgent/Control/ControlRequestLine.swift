// The line of a request at the control socket, as the agent reads and checks it.

import GrapevineConsole

/// A complete line of a client.
struct ControlRequestLine {
  static let tooLong: String = "a request has at most \(ControlLine.lineLimit) bytes"

  /// Its bytes, including the end of the line.
  let length: Int
  private let text: [UInt8]
  /// Nil for a malformed line.
  private let words: [[UInt8]]?
  private let named: ControlRequest?

  init(_ line: ArraySlice<UInt8>, _ requests: [[UInt8]: ControlRequest]) {
    length = line.count
    text = Array(Self.withoutEnd(line))
    words = ControlLine.words(of: text)
    named = requests[words?.first ?? text.split(separator: UInt8(ascii: " ")).first.map { Array($0) } ?? []]
  }

  private static func withoutEnd(_ line: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    line.dropLast(line.dropLast().last == UInt8(ascii: "\r") ? 2 : 1)
  }

  /// Returns the words after the name, if the line is valid and has that name.
  static func arguments(of line: ArraySlice<UInt8>, named name: [UInt8]) -> [[UInt8]]? {
    guard line.count - 1 <= ControlLine.lineLimit, var words = ControlLine.words(of: withoutEnd(line)),
      words.first == name
    else { return nil }
    words.removeFirst()
    return words
  }

  /// The words after the request's name.
  var arguments: [[UInt8]] { Array(words?.dropFirst() ?? []) }

  /// The bytes of the line and of its value, even if the request is invalid; nil when the value's length cannot be read.
  var wholeLength: Int? {
    guard let index = named?.lengthIndex else { return length }
    let word: ArraySlice<UInt8> = text.split(separator: UInt8(ascii: " ")).dropFirst(index).first ?? []
    return UInt32(String(decoding: word, as: UTF8.self)).map { length + Int($0) }
  }

  /// Returns the request, if this client may send it.
  func request(
    among requests: [ControlRequest], isRestricted: Bool, isKeptOpen: Bool
  ) throws(ControlFailure) -> ControlRequest {
    guard length - 1 <= ControlLine.lineLimit else { throw ControlFailure(Self.tooLong) }
    guard let words else { throw ControlFailure(ControlLine.malformed) }
    guard let named else {
      let known: String = requests.map(\.usage).joined(separator: ", ")
      throw ControlFailure(
        "unknown request \(quoted(String(decoding: words.first ?? [], as: UTF8.self))); allowed are \(known)")
    }
    guard !isRestricted || AdmittedGroup.requests.contains(named.name) else {
      throw ControlFailure(
        "\(named.name) is only for the agent's user and root: run this as one of them", reason: "notPermitted"
      )
    }
    guard !isKeptOpen || !named.isEndless else {
      throw ControlFailure("\(named.name) has no end: send it on a connection of its own, without keep-open")
    }
    return named
  }
}
