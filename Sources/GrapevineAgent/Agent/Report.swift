// An agent's output, in JSON for programs and in text for people.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// The lines of an agent's output.
enum Report {
  static func listening(
    _ node: GossipNode, control: String?, _ isJSON: Bool, _ output: inout JSONWriter
  ) {
    guard isJSON else { return output.line("listening on \(node.localEndpoint.text)") }
    output.event("listening") {
      $0.field("address", node.localEndpoint.text)
      $0.field("member", node.identity.description)
      if let control { $0.field("control", control) }
    }
  }

  static func snapshot(_ recovery: SnapshotRecovery, _ output: inout JSONWriter) {
    output.event("snapshot") { object in
      switch recovery {
      case .none: object.field("outcome", "none")
      case .loaded(let members):
        object.field("outcome", "loaded")
        object.field("members", members)
      case .damaged(let reason, let setAside):
        object.field("outcome", "damaged")
        object.field("reason", reason)
        object.field("setAside", setAside)
      }
    }
  }

  /// Writes the tuples found in the store: their number, and the number of records, which include removed
  /// tuples.
  static func tuples(
    _ recovery: TupleRecovery, _ findings: TupleStoreFindings, count: Int, _ output: inout JSONWriter
  ) {
    for key in findings.damagedKeys { output.object { TupleReport.damaged(key, &$0) } }
    output.event("tuples") { object in
      switch recovery {
      // Where all records are damaged there were some.
      case .none: object.field("outcome", findings.damaged > 0 ? "loaded" : "none")
      case .loaded(let records, let refused):
        object.field("outcome", "loaded")
        object.field("tuples", count)
        object.field("records", records)
        object.field("refused", refused)
      case .damaged(let reason, let setAside):
        object.field("outcome", "damaged")
        object.field("tuples", count)
        object.field("reason", reason)
        object.field("setAside", setAside)
      }
      if findings.damaged > 0 { object.field("damaged", findings.damaged) }
      if let version = findings.upgradedFrom { object.field("upgradedFrom", version) }
    }
  }

  /// Returns a store's findings on opening, for people.
  static func warnings(about findings: TupleStoreFindings) -> [String] {
    findings.logEntries { quoted(TupleRecord.shown(key: $0, isHex: false)) }.map(\.message)
  }

  /// Writes a delivered message.
  ///
  /// - Parameter sender: The sender's name for people; nil for the form that scripts read.
  static func delivery(
    _ message: Message, _ isJSON: Bool, sender: String? = nil, _ output: inout JSONWriter
  ) {
    if let sender {
      let topic = message.topic.map { " [\($0)]" } ?? ""
      let mark = message.mayBeRepeated ? " (may be repeated)" : ""
      return message.payload.withUnsafeBytes { output.line("\(sender)\(topic)\(mark): ", payload: $0) }
    }
    guard isJSON else {
      let topic = message.topic.map { "[\($0)]  " } ?? ""
      let mark = message.mayBeRepeated ? "(may be repeated)  " : ""
      let start = "\(message.sender.description.prefix(8))  \(topic)\(mark)"
      return message.payload.withUnsafeBytes { output.line(start, payload: $0) }
    }
    output.event("delivery") { object in
      object.field("sender", message.sender.description)
      object.field("sequence", message.sequence)
      if let topic = message.topic { object.field("topic", topic) }
      if message.level == .bestEffort { object.field("level", "best-effort") }
      object.field("sentAt", message.sentAt)
      if message.isHistory { object.field("history", true) }
      if message.mayBeRepeated { object.field("repeated", true) }
      message.payload.withUnsafeBytes { object.field("payload", payload: $0) }
    }
  }

  static func direct(
    _ message: DirectMessage, _ isJSON: Bool, sender: String? = nil, _ output: inout JSONWriter
  ) {
    guard isJSON, sender == nil else {
      let start =
        sender.map { "\($0) (to this member): " } ?? "\(message.run.description.prefix(8))  direct  "
      return message.payload.withUnsafeBytes { output.line(start, payload: $0) }
    }
    output.event("direct") { object in
      object.field("sender", message.run.description)
      message.payload.withUnsafeBytes { object.field("payload", payload: $0) }
    }
  }

  /// Writes a line that was broadcast; only its length if it is longer than a datagram.
  static func broadcast(
    _ line: [UInt8], isLarge: Bool = false, sequence: UInt64, at: UInt64, _ output: inout JSONWriter
  ) {
    output.event("broadcast", at: at) { object in
      object.field("sequence", sequence)
      if isLarge {
        object.field("length", line.count)
      } else {
        line.withUnsafeBytes { object.field("text", payload: $0) }
      }
    }
  }

  static func refused(bytes: Int, limit: Int, _ output: inout JSONWriter) {
    output.event("rejected") {
      $0.field("length", bytes)
      $0.field("limit", limit)
    }
  }

  static func event(_ event: Event, sender: String?, _ output: inout JSONWriter) {
    output.object { object in
      switch event {
      case .lifecycle(let state):
        object.field("event", "lifecycle")
        object.field("state", "\(state)")
      case .neighbourUp(let member, let endpoint):
        object.field("event", "neighbourUp")
        object.field("member", member.description)
        object.field("address", endpoint.text)
      case .neighbourDown(let member, let endpoint, let loss):
        object.field("event", "neighbourDown")
        object.field("member", member.description)
        object.field("address", endpoint.text)
        object.field("reason", "\(loss)")
      case .joinFailed:
        object.field("event", "joinFailed")
      case .versionMismatch(let endpoint):
        object.field("event", "versionMismatch")
        object.field("address", endpoint.text)
      case .gap(let origin, let first, let last, let missing, let cause):
        object.field("event", "gap")
        object.field("sender", origin.description)
        object.field("first", first)
        object.field("last", last)
        object.field("missing", missing)
        object.field("remedy", remedy(for: cause, sender: sender))
      case .orderGap(let origin, let sequence, let missing, let missingSequence):
        object.field("event", "orderGap")
        object.field("sender", origin.description)
        object.field("sequence", sequence)
        object.field("missingSender", missing.description)
        object.field("missing", missingSequence)
      case .member(let change, let member, let run, let endpoint):
        object.field("event", "member")
        object.field("change", "\(change)")
        object.field("id", member.description)
        object.field("member", run.description)
        object.field("address", endpoint.text)
      case .nameConflict(let endpoint):
        object.field("event", "nameConflict")
        object.field("address", endpoint.text)
      }
      object.moment()
    }
  }

  /// Returns the event as text for people; nil when the error on exit reports the same.
  ///
  /// - Parameters:
  ///   - sender: The name of a gap's sender.
  ///   - name: Finds a member's name; nil for one without a name, or with a name that is not known yet.
  static func text(_ event: Event, sender: String?, name: (MemberID) -> String?) -> String? {
    guard case .gap(_, _, _, _, let cause) = event else {
      return event == .joinFailed ? nil : event.text(name: name)
    }
    return
      "\(event.text { name($0) ?? sender.map(Terminal.printable) }); \(remedy(for: cause, sender: sender))"
  }

  private static func remedy(for cause: Event.GapCause, sender: String?) -> String {
    switch cause {
    case .unread: "speed up the reader of standard output, or raise --keep and --memory"
    case .evicted: "to cover outages of up to five minutes, raise --keep on the other members"
    case .unavailable:
      "look for a crash or partition of \(sender.map(Terminal.printable) ?? "the sender"), or for members that have restarted without --data; a large message may exceed --message-limit or --memory"
    }
  }
}
