// The options of a command, written down once: its help and its parser both read this table.

/// One option of a command.
package struct Option: Sendable {
  /// The kind of value that follows the option's name.
  package enum Value: Sendable {
    case flag
    case integer(ClosedRange<Int>, default: Int)
    case real(ClosedRange<Double>, default: Double)
    /// A time in seconds, also with another unit; where it may be endless, also the word forever.
    case time(ClosedRange<Double>, default: Double, isEndless: Bool = false)
    /// Bytes a second, also with a unit; without the option there is no limit.
    case rate(ClosedRange<Int>)
    case choice([String], default: String)
    case text(default: String)
    /// Text; the option may be given several times.
    case list
  }

  /// The word for a time without end.
  static let forever = "forever"

  /// The name, with its two dashes.
  package var name: String
  /// The value's name in the help.
  package var placeholder = ""
  /// The allowed values, and the default.
  package var value: Value
  /// Its purpose.
  package var help: String
  /// The default in words, for the help, where the value alone would be unclear.
  package var defaultText: String?
  /// The value of the option when none follows it; nil when one must.
  package var alone: String?
  /// Whether a text may be any bytes; its command then reads them with `RawText`.
  package var takesBytes: Bool

  package init(
    name: String, placeholder: String = "", value: Value, help: String, defaultText: String? = nil,
    alone: String? = nil, takesBytes: Bool = false
  ) {
    self.name = name
    self.placeholder = placeholder
    self.value = value
    self.help = help
    self.defaultText = defaultText
    self.alone = alone
    self.takesBytes = takesBytes
  }

  /// The default as the help shows it; nil when there is none to show.
  package var shownDefault: String? {
    if let defaultText { return defaultText }
    switch value {
    case .flag, .list, .rate: return nil
    case .integer(_, let number): return "\(number)"
    case .real(_, let number): return Fixed.short(number)
    case .time(_, let seconds, _): return TimeText.text(seconds)
    case .choice(_, let word): return word
    case .text(let text): return text.isEmpty ? nil : text
    }
  }

  /// Parses a whole number. One of bytes may have a unit, such as 32MiB.
  func integer(_ text: String) -> Int? {
    Int(text) ?? (placeholder == "BYTES" ? ByteText.size(text) : nil)
  }

  /// The allowed values, for a message about a bad one; nil when all are allowed.
  package var allowed: String? {
    switch value {
    case .flag, .text, .list: nil
    case .integer(let range, _):
      "a whole number from \(range.lowerBound) to \(range.upperBound)"
        + (placeholder == "BYTES" ? ", or a size with a unit such as KiB, MiB or MB" : "")
    case .real(let range, _):
      "a number from \(Fixed.short(range.lowerBound)) to \(Fixed.short(range.upperBound))"
    case .time(let range, _, let isEndless):
      "a time from \(TimeText.text(range.lowerBound)) to \(TimeText.text(range.upperBound)), in seconds or with a unit, "
        + (range.contains(0.5) ? "such as 500ms or 5m" : "such as 30s or 5m")
        + (isEndless ? ", or \(Self.forever)" : "")
    case .rate(let range):
      "a rate in bytes, from \(ByteText.text(range.lowerBound))/s to \(ByteText.text(range.upperBound))/s, such as 500KB/s or 4MiB/s"
    case .choice(let words, _): words.joined(separator: " or ")
    }
  }

  /// Whether `text` is a value of this option.
  package func accepts(_ text: String) -> Bool {
    switch value {
    case .flag: false
    case .integer(let range, _): integer(text).map(range.contains) ?? false
    case .real(let range, _): Double(text).map(range.contains) ?? false
    case .time(let range, _, let isEndless):
      text == Self.forever ? isEndless : TimeText.seconds(text).map(range.contains) ?? false
    case .rate(let range): ByteText.rate(text).map(range.contains) ?? false
    case .choice(let words, _): words.contains(text)
    case .text, .list: takesBytes || !RawText.isRaw(text)
    }
  }
}

/// Options that the help lists under one title.
package struct OptionGroup: Sendable {
  package let title: String
  /// The options' names, in the order of the help.
  package let names: [String]

  package init(_ title: String, _ names: [String]) { (self.title, self.names) = (title, names) }
}

/// An argument that needs no name, such as a file.
package struct Operand: Sendable {
  /// Its name in the help, in capitals.
  package var name: String
  /// Its purpose.
  package var help: String
  /// Whether it must be there; then so must those before it.
  package var isRequired = false
  /// Whether there may be several; only of the last one.
  package var isRepeated = false
  /// Whether it may be any bytes; its command then reads them with `RawText`.
  package var takesBytes = false

  package init(
    name: String, help: String, isRequired: Bool = false, isRepeated: Bool = false, takesBytes: Bool = false
  ) {
    self.name = name
    self.help = help
    self.isRequired = isRequired
    self.isRepeated = isRepeated
    self.takesBytes = takesBytes
  }

  /// Its form in the usage line.
  package var usage: String {
    let name = isRepeated ? name + "..." : name
    return isRequired ? name : "[\(name)]"
  }
}

/// A command line that cannot be understood; nothing has happened yet.
package struct UsageError: Error, Equatable {
  /// The command it was meant for; nil when that is unclear.
  package var command: String?
  /// The word found and the words allowed.
  package var message: String

  package init(command: String?, message: String) {
    self.command = command
    self.message = message
  }

  /// The message with a pointer to the help, for standard error.
  package var text: String {
    let program = command.map { "grapevine \($0)" } ?? "grapevine"
    let way = message.contains("'\(program) --help'") ? "" : "See '\(program) --help'.\n"
    return "\(program): \(message)\n\(way)"
  }
}
