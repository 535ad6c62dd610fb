// Tuples in the agent's JSON, and their errors as text.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// How tuples are written.
package enum TupleReport {
  /// An example of a version, for error messages.
  package static let someVersion = "1764547200000.0@00c0ffee00c0ffee"

  /// Everything that is known of a tuple, as fields.
  ///
  /// - Parameter hasValue: Whether there is a value and it is wanted.
  package static func fields(of tuple: Tuple, hasValue: Bool = true, _ object: inout JSONWriter) {
    field(ofKey: tuple.key, &object)
    if hasValue, !object.field("value", ifText: tuple.value) {
      object.field("valueBase64", Base64.encode(tuple.value))
    }
    object.field("bytes", tuple.value.count)
    object.field("version", tuple.version)
    if let time = tuple.expiresAt { object.field("expiresAt", time) }
    if tuple.isEphemeral { object.field("ephemeral", true) }
  }

  private static func field(ofKey key: [UInt8], _ object: inout JSONWriter) {
    if !object.field("key", ifText: key) { object.field("keyHex", Hexadecimal.text(key)) }
  }

  /// A record that did not match its checksum, as fields. Its key is written as read from the disk.
  package static func damaged(_ key: [UInt8], _ object: inout JSONWriter) {
    object.field("event", "damagedTuple")
    field(ofKey: key, &object)
  }

  /// The report to a connection that holds a tuple no longer, as a line.
  package static func end(of key: TupleKey, _ reason: HoldEnd, _ output: inout JSONWriter) {
    output.object { object in
      object.field("event", "ended")
      field(ofKey: key.bytes, &object)
      object.field("reason", reason.rawValue)
    }
  }

  /// A change of a tuple, as a line.
  ///
  /// - Parameter valueLimit: The longest value that is written.
  package static func change(
    _ change: TupleChange, at: UInt64, valueLimit: Int = .max, _ output: inout JSONWriter
  ) {
    output.event("tuple", at: at) { object in
      object.field("change", "\(change.kind)")
      fields(of: change.tuple, hasValue: change.isPresent && change.tuple.value.count <= valueLimit, &object)
    }
  }

  /// A store's counters, as fields.
  package static func fields(of store: TupleStoreStatistics, _ object: inout JSONWriter) {
    object.field("written", store.written)
    object.field("failures", store.failures)
    object.field("pending", store.pending)
    if let failure = store.lastFailure { object.field("failure", failure) }
  }

  /// A write that was refused, as a line; `reason` is for programs.
  package static func error(_ error: TupleError, _ output: inout JSONWriter) {
    output.object { object in
      object.field("error", text(of: error))
      object.field("reason", reason(of: error))
      if case .conditionFailed(let present?) = error { object.field("present", present) }
    }
  }

  /// A write that is refused before its value was received.
  package static func failure(_ error: TupleError) -> ControlFailure {
    ControlFailure(text(of: error), reason: reason(of: error))
  }

  /// A write that did not reach the disk, as a line.
  package static func error(_ error: TupleStoreError, _ output: inout JSONWriter) {
    output.object { object in
      object.field("error", error.description)
      object.field("reason", "store")
    }
  }

  /// The error, and the way out.
  package static func text(of error: TupleError) -> String {
    switch error {
    case .valueTooLong(let limit):
      "the value is too long: it may be at most \(limit) bytes (--value-limit of all agents)"
    case .full:
      "the map of tuples is full: remove some, or raise --tuple-limit, --tuple-bytes or --memory of all agents"
    case .clockWrong: error.description
    case .membershipNeeded: "an ephemeral tuple needs the list of members, which this agent does not keep"
    case .disabled: "this agent keeps no tuples"
    case .ended: "the agent has left or is leaving"
    default: error.description
    }
  }

  /// The error's name, which stays the same.
  package static func reason(of error: TupleError) -> String {
    switch error {
    case .keyTooLong: "keyTooLong"
    case .valueTooLong: "valueTooLong"
    case .lifetimeOutOfRange: "lifetimeOutOfRange"
    case .full: "full"
    case .wouldBlock: "wouldBlock"
    case .conditionFailed: "condition"
    case .membershipNeeded: "membershipNeeded"
    case .clockWrong: "clockWrong"
    case .disabled: "disabled"
    case .ended: "ended"
    case .notReady: "notReady"
    }
  }
}
