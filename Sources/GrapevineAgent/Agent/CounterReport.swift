// An agent's counters, in JSON for programs and in a line for people.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension Report {
  /// Writes the event with all counters: the core's as fields, the transport's as a nested object.
  static func counters(_ statistics: GossipNode.Statistics, _ output: inout JSONWriter) {
    output.object { object in
      object.field("event", "counters")
      fields(of: statistics, &object)
    }
  }

  /// Writes all counters as fields, the transport's as a nested object.
  static func fields(of statistics: GossipNode.Statistics, _ object: inout JSONWriter) {
    fields(of: statistics.core, &object)
    object.field("unread", statistics.unread)
    object.field("missed", statistics.missed)
    object.field("undecodable", statistics.undecodable)
    object.field("eventsLost", statistics.eventsLost)
    object.field("snapshotsWritten", statistics.snapshotsWritten)
    object.field("snapshotFailures", statistics.snapshotFailures)
    object.field("linesDropped", Standard.droppedCount)
    if let store = statistics.tupleStore {
      object.field("tupleStore") { TupleReport.fields(of: store, &$0) }
    }
    object.field("transport") { fields(of: statistics.transport, &$0) }
    if let layer = statistics.transport.layer { object.field("sealing") { fields(of: layer, &$0) } }
    if let streams = statistics.transport.streams {
      object.field("streams") { fields(of: streams, &$0) }
    }
    object.moment()
  }

  /// Writes every stored number of a structure under its name.
  static func fields(of counters: Any, _ object: inout JSONWriter) {
    for case (let name?, let value) in Mirror(reflecting: counters).children {
      if let number = value as? UInt64 { object.field(.escaping(name), number) }
      if let number = value as? Int { object.field(.escaping(name), number) }
    }
  }

  /// Returns one line with all counters above zero, by their names in JSON.
  static func text(_ statistics: GossipNode.Statistics) -> String {
    var writer = JSONWriter()
    counters(statistics, &writer)
    guard case .object(let fields)? = try? JSONReader.read(writer.bytes[...]) else { return "" }
    return "counters: " + texts(fields, in: "").sorted().joined(separator: " ")
  }

  private static func texts(_ fields: [String: JSONValue], in group: String) -> [String] {
    fields.flatMap { name, value -> [String] in
      switch value {
      case .integer(let number) where number != 0 && name != "at" && name != "time":
        ["\(group)\(name)=\(number)"]
      case .object(let fields): texts(fields, in: "\(group)\(name).")
      default: []
      }
    }
  }
}
