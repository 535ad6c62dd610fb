// The arguments of the requests to send and to ask, as an agent parses them and as a client formats them.

import GrapevineConsole
import GrapevineCore

/// The message or question, and its receivers.
package struct DirectWords: Equatable {
  /// The bytes that follow the line.
  package var length = 0
  /// The members that are named; none for all.
  package var members: [String] = []
  /// The tag that members must have.
  package var tag: (key: String, value: String)?
  /// How long to count receipts or collect answers; nil for no receipts, or the default timeout.
  package var time: Duration?
  /// The topic of a message to all; none when it is empty.
  package var topic = ""
  /// The order of a message to all; nil for the agent's default, which is `fifo`.
  package var order: MessageOrder?
  /// Whether a message to all overtakes queued messages.
  package var isUrgent = false

  package static let sendUsage = "send MEMBER LENGTH"
  package static let broadcastUsage =
    "broadcast LENGTH [count=MS | topic=NAME] [order=fifo|causal|none|urgent]"
  package static let askUsage = "ask LENGTH [within=MS] [tag=KEY=VALUE | to=MEMBER...]"
  /// The longest timeout, in milliseconds: a day, as for questions.
  private static let longest: UInt64 = 86_400_000

  package init() {}

  package init(send words: [[UInt8]]) throws(ControlFailure) {
    guard words.count == 2 else {
      throw ControlFailure("found \(words.count) words; it is \(Self.sendUsage)")
    }
    members = [try Self.text(words[0], Self.sendUsage)]
    length = try Self.length(words[1], Self.sendUsage)
  }

  package init(broadcast words: [[UInt8]]) throws(ControlFailure) {
    try self.init(words, Self.broadcastUsage)
    for word in try Self.options(words, Self.broadcastUsage) {
      switch word.name {
      case "count": time = try Self.time(word.value, Self.broadcastUsage)
      case "topic":
        if let fault = Self.fault(ofTopic: word.value) { throw ControlFailure("topic \(fault)") }
        topic = word.value
      case "order" where word.value == "urgent": isUrgent = true
      case "order":
        guard let order = Self.order(named: word.value) else {
          throw Self.unknown(word.value, Self.broadcastUsage)
        }
        self.order = order
      default: throw Self.unknown(word.name, Self.broadcastUsage)
      }
    }
    guard time == nil || topic.isEmpty && !isUrgent else {
      throw ControlFailure("count cannot be combined with a topic or with order=urgent")
    }
  }

  /// Parses an order: `fifo`, `causal`, or `none`.
  package static func order(named name: String) -> MessageOrder? {
    switch name {
    case "none": .unordered
    case "fifo": .fifo
    case "causal": .causal
    default: nil
    }
  }

  /// Returns why a topic is invalid; nil when it is valid.
  package static func fault(ofTopic topic: String) -> String? {
    guard !topic.isEmpty else { return "is empty; it must be a name of 1 to 255 bytes" }
    return topic.utf8.count <= 255 ? nil : "has \(topic.utf8.count) bytes; it must have 1 to 255"
  }

  package init(ask words: [[UInt8]]) throws(ControlFailure) {
    try self.init(words, Self.askUsage)
    for word in try Self.options(words, Self.askUsage) {
      switch word.name {
      case "within": time = try Self.time(word.value, Self.askUsage)
      case "to": members.append(word.value)
      case "tag":
        let parts = word.value.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, !parts[0].isEmpty, tag == nil else {
          throw Self.unknown("tag", Self.askUsage)
        }
        tag = (String(parts[0]), String(parts[1]))
      default: throw Self.unknown(word.name, Self.askUsage)
      }
    }
    guard members.isEmpty || tag == nil else { throw ControlFailure("to and tag cannot be combined") }
  }

  private init(_ words: [[UInt8]], _ usage: String) throws(ControlFailure) {
    guard let first = words.first else { throw ControlFailure("found no length; it is \(usage)") }
    length = try Self.length(first, usage)
  }

  /// Returns the length, or throws if it exceeds the agent's limit.
  package func checkedLength(limit: Int) throws(ControlFailure) -> Int {
    guard length <= limit else {
      // The client does not know the length of longer input.
      let found = length > Self.readLimit ? "more than \(Self.readLimit)" : "\(length)"
      throw ControlFailure(
        "it has \(found) bytes; at most \(limit) are allowed: send it in parts, or raise --message-limit or --memory"
      )
    }
    return length
  }

  /// Returns the request line.
  package func line(_ name: String) -> String {
    func word(_ name: String, _ value: String) -> String {
      " \(name)=" + (value.isEmpty ? "" : ControlLine.escaped(value))
    }
    if name == "send" { return "send \(ControlLine.escaped(members[0])) \(length)" }
    var line = "\(name) \(length)"
    if let time {
      line += word(name == "ask" ? "within" : "count", "\(time.asNanoseconds / 1_000_000)")
    }
    if !topic.isEmpty { line += word("topic", topic) }
    if let order { line += word("order", order == .unordered ? "none" : order == .fifo ? "fifo" : "causal") }
    if isUrgent { line += word("order", "urgent") }
    if let tag { line += word("tag", "\(tag.key)=\(tag.value)") }
    for member in members { line += word("to", member) }
    return line
  }

  package static func == (left: DirectWords, right: DirectWords) -> Bool {
    left.line("ask") == right.line("ask")
  }
}

// Parsing arguments.
extension DirectWords {
  /// The most bytes that a client reads, plus one. Chosen here: more than agents accept, so that they report their
  /// own limit.
  package static let readLimit = 128 << 20

  private static func unknown(_ word: String, _ usage: String) -> ControlFailure {
    ControlFailure("found \(quoted(word)); it is \(usage)")
  }

  private static func text(_ word: [UInt8], _ usage: String) throws(ControlFailure) -> String {
    // Decoding replaces invalid bytes, so the comparison finds them. `String(validating:as:)` is slower.
    var text: String = String(decoding: word, as: UTF8.self)
    guard !word.isEmpty, text.withUTF8({ $0.elementsEqual(word) }) else {
      throw ControlFailure("found a word that is not UTF-8 or empty; it is \(usage)")
    }
    return text
  }

  private static func length(_ word: [UInt8], _ usage: String) throws(ControlFailure) -> Int {
    guard let length = UInt32(String(decoding: word, as: UTF8.self)) else {
      throw ControlFailure(
        "found \(quoted(String(decoding: word, as: UTF8.self))) for the length; it is \(usage)")
    }
    return Int(length)
  }

  private static func options(
    _ words: [[UInt8]], _ usage: String
  ) throws(ControlFailure) -> [(name: String, value: String)] {
    var options: [(name: String, value: String)] = []
    for word in words.dropFirst() {
      let whole: String = try text(word, usage)
      guard let sign = word.firstIndex(of: UInt8(ascii: "=")) else { throw unknown(whole, usage) }
      options.append(
        (String(decoding: word[..<sign], as: UTF8.self), String(decoding: word[(sign + 1)...], as: UTF8.self))
      )
    }
    return options
  }

  private static func time(_ text: String, _ usage: String) throws(ControlFailure) -> Duration {
    guard let milliseconds = UInt64(text), (1...longest).contains(milliseconds) else {
      throw ControlFailure(
        "found \(quoted(text)) milliseconds; from 1 to \(longest) are allowed, in \(usage)")
    }
    return .milliseconds(Int64(milliseconds))
  }
}
