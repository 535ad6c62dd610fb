// The environment of an event's command.

import GrapevineConsole
import GrapevineTransport

/// The variables of an event. All are set, if need be to an empty value, so that none is inherited.
package struct EventVariables: Sendable {
  /// The kind of event.
  package let event: String
  /// The run of the member that sent it, or that it is about.
  package var sender: String?
  package var name: String?
  package var address: String?
  package var topic: String?
  package var isDirect = false
  /// In milliseconds since 1970.
  package var time: UInt64?
  /// The key of a tuple, as `RawText` of any bytes, and its change.
  package var key: String?
  package var change: String?
  /// Whether the command may have run for this event before.
  package var isRepeated = false
  /// Whether the message was sent before this member first joined.
  package var isHistory: Bool = false

  package init(event: String) { self.event = event }

  /// Reads them back from `all`.
  package init(_ all: [String: String]) {
    func text(_ name: String) -> String? { all["GRAPEVINE_" + name].flatMap { $0.isEmpty ? nil : $0 } }
    event = text("EVENT") ?? ""
    (sender, name, address) = (text("SENDER"), text("NAME"), text("ADDRESS"))
    (topic, time) = (text("TOPIC"), text("TIME").flatMap { UInt64($0) })
    (key, change) = (text("KEY"), text("CHANGE"))
    (isDirect, isRepeated) = (text("DIRECT") != nil, text("REPEATED") != nil)
    isHistory = text("HISTORY") != nil
  }

  /// The variables by name.
  package var all: [String: String] {
    [
      "GRAPEVINE_EVENT": event, "GRAPEVINE_SENDER": sender ?? "", "GRAPEVINE_NAME": name ?? "",
      "GRAPEVINE_ADDRESS": address ?? "", "GRAPEVINE_TOPIC": topic ?? "",
      "GRAPEVINE_DIRECT": isDirect ? "1" : "", "GRAPEVINE_TIME": "\(time ?? WallClock.milliseconds())",
      "GRAPEVINE_KEY": key.flatMap { $0.utf8.contains(0) ? nil : $0 } ?? "", "GRAPEVINE_CHANGE": change ?? "",
      "GRAPEVINE_REPEATED": isRepeated ? "1" : "", "GRAPEVINE_HISTORY": isHistory ? "1" : "",
    ]
  }

  /// The meanings of the variables, for help texts.
  package static let ofMessages: [(name: String, value: String)] = [
    ("GRAPEVINE_EVENT", "message"),
    ("GRAPEVINE_NAME", "the sender's name, if it has one"),
    ("GRAPEVINE_ADDRESS", "the sender's address"),
    ("GRAPEVINE_SENDER", "the sender's process instance, as \"sender\" in JSON"),
    ("GRAPEVINE_TOPIC", "the topic, if there is one"),
    ("GRAPEVINE_DIRECT", "1 if the message was sent only to this agent"),
    ("GRAPEVINE_TIME", "when the message was sent, in milliseconds since 1970"),
    ("GRAPEVINE_REPEATED", "1 if a command may already have run for this event"),
    ("GRAPEVINE_HISTORY", "1 if the message was sent before the agent first joined"),
  ]

  /// The other variables of an agent's handlers.
  package static let ofOthers: [(name: String, value: String)] = [
    ("GRAPEVINE_KEY", "the tuple's key; empty if the key contains a NUL byte"),
    ("GRAPEVINE_CHANGE", "the tuple's change, such as published or removed"),
  ]

  /// Returns a paragraph for a help text.
  package static func help(_ rows: [(name: String, value: String)]) -> String {
    "The command receives these environment variables:\n\n" + table(rows).dropLast()
  }
}
