// The help texts of metrics: the comments of the declarations of the counters.

import CGrapevineWebPage

/// Finds the comments of counters in the sources that this program holds.
enum CounterMeanings {
  /// By the names of counters, such as `transport.receiveDrops`.
  static let all: [String: String] = {
    let sources = withUnsafeBytes(of: gv_counter_sources) { Array($0.bindMemory(to: gv_page_file.self)) }
    // Counted by the agent's program, beside the node.
    let own = [
      "messagesSent": "Messages that were sent to all through the agent.",
      "linesDropped": "Lines of the agent's output and log that did not fit on their disk.",
    ]
    return sources.reduce(into: own) { all, source in
      let bytes = UnsafeRawBufferPointer(start: source.bytes, count: source.length)
      for (name, text) in comments(in: String(decoding: bytes, as: UTF8.self)) {
        all[String(cString: source.name) + name] = text
      }
    }
  }()

  /// Returns the comment above each public variable, on one line and without marks.
  static func comments(in source: String) -> [String: String] {
    var (all, comment): ([String: String], [Substring]) = ([:], [])
    for line in source.split(separator: "\n").map({ $0.drop { $0 == " " } }) {
      if line.hasPrefix("/// ") {
        comment.append(line.dropFirst(4))
      } else {
        let name = line.dropFirst("public var ".count).prefix { $0.isLetter }
        if line.hasPrefix("public var "), !comment.isEmpty {
          all[String(name)] = comment.joined(separator: " ").filter { $0 != "`" }
        }
        comment = []
      }
    }
    return all
  }
}
