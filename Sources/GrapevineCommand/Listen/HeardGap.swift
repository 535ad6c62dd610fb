// Messages that a listener will not receive, although it reads.

import Grapevine
import GrapevineConsole
import GrapevineCore

/// A report of messages that the agent cannot supply.
struct HeardGap: Equatable, Sendable {
  /// Its cause. Docs/control.md lists the names.
  enum Reason: String, Sendable {
    /// The node has reported a gap, or a large message has failed.
    case lost
    /// The sender has withdrawn a large message before it was complete here.
    case cancelled
    /// Neighbours have forgotten senders while this member was away.
    case sendersForgotten
    /// An earlier run of the agent may have received messages.
    case restart
    /// This run has received messages before the listener connected.
    case earlier
  }

  let reason: Reason
  /// The most messages that are missing, of any topic; nil when nobody knows.
  var missing: UInt64?
  /// The run that sent them, and their first and last number; nil when they are not known.
  var sender: MemberID?
  var numbers: ClosedRange<UInt64>?

  /// Returns one report for two, without their senders.
  func merged(with other: HeardGap) -> HeardGap {
    HeardGap(reason: .lost, missing: Self.sum(missing, other.missing))
  }

  /// Adds two counts, of which nil is an unknown one.
  static func sum(_ one: UInt64?, _ other: UInt64?) -> UInt64? {
    guard let one, let other, one <= .max - other else { return nil }
    return one + other
  }

  /// Writes its line.
  ///
  /// - Parameter knowsGaps: Whether the client has sent `from=`. Others may act on `missed` alone, so their losses
  ///   have that name, and a `count`. What preceded their connection is no loss to them.
  func write(_ label: MemberLabel?, position: ListenPosition?, knowsGaps: Bool, to output: inout JSONWriter) {
    let isMissed: Bool = !knowsGaps && reason != .earlier && reason != .restart
    output.object { object in
      object.field("event", isMissed ? "missed" : "gap")
      if let position { object.field("position", position.description) }
      if isMissed { object.field("count", missing ?? 1) }
      object.field("reason", reason.rawValue)
      if let sender { object.field("sender", sender.description) }
      if let name = label?.name { object.field("name", name) }
      if let numbers {
        object.field("first", numbers.lowerBound)
        object.field("last", numbers.upperBound)
      }
      if let missing { object.field("missing", missing) }
      object.field("text", text(label))
      object.moment()
    }
  }

  private func text(_ label: MemberLabel?) -> String {
    let origin: String = sender.map { " of " + (label?.text ?? String($0.description.prefix(8))) } ?? ""
    let messages: String = (missing.map { counted($0, "message") } ?? "messages") + origin
    return switch reason {
    case .lost: "\(messages) \(missing == 1 ? "is" : "are") lost"
    case .cancelled: "a large message\(origin) was cancelled"
    case .sendersForgotten: "messages may be lost: their senders were forgotten while the agent was away"
    case .restart: "the agent has restarted, and messages of its earlier run are not passed on"
    case .earlier: "\(missing == nil ? "" : "up to ")\(messages) came before listening began"
    }
  }
}

// The node's reports of losses.
extension HeardGap {
  /// Returns nil for an event that is no gap.
  init?(_ event: Event) {
    guard case .gap(let origin, let first, let last, let missing) = event else { return nil }
    self.init(reason: .lost, missing: missing, sender: origin, numbers: first...max(first, last))
  }

  /// Returns nil for a notice that reports no loss here.
  init?(_ notice: Notice) {
    guard notice.kind == .sendersForgotten else { return nil }
    self.init(reason: .sendersForgotten)
  }

  /// Returns nil unless the message was cancelled. The node reports a failed one as a gap.
  init?(_ update: TransferUpdate) {
    guard case .cancelled(let id) = update else { return nil }
    self.init(reason: .cancelled, missing: 1, sender: id.origin, numbers: id.sequence...id.sequence)
  }
}
