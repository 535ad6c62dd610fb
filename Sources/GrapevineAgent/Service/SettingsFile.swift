// Options of an agent in a file, which is read again on SIGHUP.
//
// Operators know a keyword and its value a line from sshd_config(5). Each line is an option of the command line, so one
// table has the names, the limits and the help of both, and no format needs a library of its own.

import GrapevineConsole
import GrapevineCore

/// A file with an option a line: its name, with or without the dashes, and its value.
enum SettingsFile {
  /// A line that holds an option.
  struct Line {
    /// The file and the number of the line.
    let place: String
    /// The option as on a command line.
    let arguments: [String]
  }

  /// The maximum size of a file, in bytes. Chosen here.
  private static let limit = 1 << 20

  /// Options that have no meaning in a file, and those with a shell command, in which # may stand anywhere.
  private static let (refused, commands) = (["--config", "--check", "--help", "-h"], ["--on", "--answer"])

  /// Marks that people put around a value.
  private static let quotes: [(Character, Character)] = [("\"", "\""), ("'", "'"), ("“", "”"), ("„", "“")]

  /// Returns the lines of all files that a command line names.
  ///
  /// - Throws: `UsageError` when a file cannot be read or understood, with its name and the number of the line.
  static func lines(namedIn list: [String]) throws(UsageError) -> [Line] {
    var lines: [Line] = []
    for (index, argument) in list.enumerated() {
      if argument.hasPrefix("--config=") {
        lines += try read(String(argument.dropFirst(9)))
      } else if argument == "--config", index + 1 < list.count {
        lines += try read(list[index + 1])
      }
    }
    return lines
  }

  private static func read(_ path: String) throws(UsageError) -> [Line] {
    var lines: [Line] = []
    /// The line of each option that may have only one value.
    var places: [String: Int] = [:]
    for (index, bytes) in try content(of: path).split(separator: 0x0a, omittingEmptySubsequences: false)
      .enumerated()
    {
      let place = "\(path):\(index + 1)"
      do throws(UsageError) {
        guard let arguments = try option(in: bytes) else { continue }
        if let name = single(arguments) {
          // A script may append a line that the file already has. Only another value is a conflict.
          if lines.contains(where: { $0.arguments == arguments }) { continue }
          if let first = places.updateValue(index + 1, forKey: name) {
            throw AgentCommand.table.failure("\(name) is already set in line \(first); keep one of them")
          }
        }
        lines.append(Line(place: place, arguments: arguments))
      } catch {
        throw error.at(place)
      }
    }
    return lines
  }

  /// Returns the part of a line that must be unique in a file: an option or a tag's key; nil for other lines.
  private static func single(_ arguments: [String]) -> String? {
    if let key = key(ofTag: arguments) { return "--tag \(key)" }
    if case .list? = kind(of: arguments[0]) { return nil }
    return arguments[0]
  }

  private static func key(ofTag arguments: [String]) -> Substring? {
    guard arguments[0] == "--tag", arguments.count > 1 else { return nil }
    return arguments[1].split(separator: "=", omittingEmptySubsequences: false).first
  }

  /// Joins the lines and the command line, and removes the tags that a later file or the command line
  /// overrides.
  static func joined(_ lines: [Line], _ list: [String]) throws(UsageError) -> [String] {
    let tags = try AgentCommand.table.parse(list)?.list("--tag") ?? []
    var later = Set(tags.compactMap { key(ofTag: ["--tag", $0]) })
    var kept: [[String]] = []
    for line in lines.reversed() {
      if let key = key(ofTag: line.arguments), !later.insert(key).inserted { continue }
      kept.append(line.arguments)
    }
    return Array(kept.reversed().joined()) + list
  }

  private static func content(of path: String) throws(UsageError) -> [UInt8] {
    do { return try readText(path, limit: limit) } catch {
      throw AgentCommand.table.failure("--config is \(quoted(path)), \(error.reason)")
    }
  }

  /// Returns the arguments for a line; nil for an empty line or a comment.
  private static func option(in bytes: ArraySlice<UInt8>) throws(UsageError) -> [String]? {
    let table = AgentCommand.table
    let line = trimmed(Substring(decoding: bytes, as: UTF8.self))
    guard let first = line.first, first != "#" else { return nil }
    if let control = line.unicodeScalars.first(where: { $0.value < 0x20 && $0 != "\t" }) {
      throw table.failure(
        "the line has the control character 0x\(String(control.value, radix: 16)); write it again")
    }
    let word = line.prefix { !$0.isWhitespace && $0 != "=" }
    let name = word.hasPrefix("-") ? String(word) : "--" + word
    guard !refused.contains(name) else { throw table.failure("\(quoted(name)) is not allowed in a file") }
    let arguments = [name] + (try value(trimmed(line.dropFirst(word.count)), of: name).map { [$0] } ?? [])
    let isFlag = if case .flag? = kind(of: name) { true } else { false }
    guard !isFlag || arguments.count == 1 else {
      throw table.failure(
        "\(name) takes no value; remove \(quoted(arguments[1])), or the whole line to switch it off")
    }
    _ = try table.parse(arguments)
    return arguments
  }

  /// Whether a `#` follows a space or a tab.
  private static func hasComment(_ text: Substring) -> Bool {
    zip(text, text.dropFirst()).contains { ($0 == " " || $0 == "\t") && $1 == "#" }
  }

  private static func kind(of name: String) -> Option.Value? {
    AgentCommand.table.options.first { $0.name == name }?.value
  }

  /// Returns the value without a leading equals sign, and without quotes around it or around what follows
  /// KEY=; nil when there is none.
  private static func value(_ text: Substring, of name: String) throws(UsageError) -> String? {
    let text = text.first == "=" ? trimmed(text.dropFirst()) : text
    guard !text.isEmpty else { return nil }
    if let inner = unquoted(text) { return inner }
    if commands.contains(name) { return String(text) }
    let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    if name == "--tag", parts.count > 1, parts[1].first?.isWhitespace == true {
      return try value("\(trimmed(parts[0]))=\(trimmed(parts[1]))", of: name)
    }
    if parts.count > 1, let inner = unquoted(parts[1]) { return "\(parts[0])=\(inner)" }
    guard !hasComment(text) else {
      throw AgentCommand.table.failure(
        "\(name) is \(quoted(String(text))); give a comment a line of its own, or put the value in quotes")
    }
    guard !hasLooseQuote(text), !parts.contains(where: hasLooseQuote) else {
      throw AgentCommand.table.failure(
        "\(name) is \(text), with an unmatched quote; quote the whole value, or none of it"
      )
    }
    return String(text)
  }

  /// Returns the text between quotes; nil unless the whole text is quoted.
  private static func unquoted(_ text: Substring) -> String? {
    guard text.count > 1, let first = text.first, let last = text.last else { return nil }
    let inner = text.dropFirst().dropLast()
    guard quotes.contains(where: { $0 == (first, last) }), !inner.contains(first), !inner.contains(last)
    else { return nil }
    return String(inner)
  }

  /// Whether a text has marks that were meant as quotes. Within a word, an apostrophe is none.
  private static func hasLooseQuote(_ text: Substring) -> Bool {
    text.contains { "\"“”„".contains($0) } || text.first == "'" || text.last == "'"
  }

  private static func trimmed(_ text: Substring) -> Substring {
    var text = text.drop { $0.isWhitespace }
    while text.last?.isWhitespace == true { text.removeLast() }
    return text
  }

  /// Adds a location to an error about all options, if a single line causes the same error.
  static func located(_ error: UsageError, in lines: [Line]) -> UsageError {
    for line in lines.reversed() {
      do throws(UsageError) {
        if let arguments = try AgentCommand.table.parse(line.arguments) { _ = try AgentOptions(arguments) }
      } catch let other {
        if other == error { return error.at(line.place) }
      }
    }
    return error
  }
}

extension UsageError {
  /// Returns the error with its location.
  fileprivate func at(_ place: String) -> UsageError {
    UsageError(command: command, message: "\(place): \(message)")
  }
}
