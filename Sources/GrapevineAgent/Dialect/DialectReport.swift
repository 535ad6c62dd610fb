// The output of a peer of another system, in JSON for programs and in text for people.

import GrapevineConsole
import GrapevineCore
import GrapevineDialect
import GrapevineBridge
import GrapevineTransport

/// The lines of its output.
enum DialectReport {
  static func listening(_ endpoint: Endpoint, _ options: DialectOptions, _ output: inout JSONWriter) {
    guard options.isJSON else { return output.line("listening on \(endpoint.text) for \(options.dialect)") }
    output.dialectEvent("listening") {
      $0.field("address", endpoint.text)
      $0.field("dialect", options.dialect)
    }
  }

  static func lifecycle(_ state: Lifecycle, _ output: inout JSONWriter) {
    output.dialectEvent("lifecycle") {
      $0.field("state", "\(state)")
    }
  }

  static func delivery(_ message: DialectMessage, _ options: DialectOptions, _ output: inout JSONWriter) {
    let name = AgentDialect.named(options.dialect)?.nameOf(message.origin) ?? message.originText
    guard options.isJSON else {
      let origin = message.origin.isEmpty ? "" : Terminal.printable(name) + "  "
      return output.line(origin + Terminal.printable(message.text))
    }
    output.dialectEvent("delivery") { object in
      object.field("origin", name)
      object.field("sequence", message.sequence)
      message.payload.withUnsafeBytes { object.field("payload", payload: $0) }
    }
  }

  static func rejected(_ reason: String, _ output: inout JSONWriter) {
    output.dialectEvent("rejected") {
      $0.field("reason", reason)
    }
  }

  static func counters(_ counters: DialectCounters, _ output: inout JSONWriter) {
    output.dialectEvent("counters") { Report.fields(of: counters, &$0) }
  }

  /// Returns the error as a sentence with a remedy.
  static func reason(_ error: any Error, _ options: DialectOptions) -> String {
    switch error {
    case DialectError.addressUnusable(let endpoint):
      "\(endpoint.text) cannot be used with \(options.dialect): --bind or --advertise must be one "
        + "address that peers can reach, such as 127.0.0.1:7070, and --join must name other peers"
    case DialectError.nobodyKnown: "no peer is known yet that could receive it"
    case DialectError.payloadUnfit(let reason): "\(options.dialect) cannot carry it: \(reason)"
    case DialectNodeError.noContactAnswered:
      "none of \(options.contacts.joined(separator: ", ")) answered: is a node of \(options.dialect) there?"
        + (options.exitsAtEnd ? " Nothing was sent" : "")
    default: "\(error)"
    }
  }
}

extension JSONWriter {
  /// Writes an event of a dialect's peer or of a bridge. Its time is only that of the monotonic clock.
  mutating func dialectEvent(_ name: String, _ fields: (inout JSONWriter) -> Void) {
    object {
      $0.field("event", name)
      fields(&$0)
      $0.field("at", MonotonicClock.now().nanoseconds)
    }
  }
}
