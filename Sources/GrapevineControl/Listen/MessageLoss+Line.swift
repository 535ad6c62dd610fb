// The line for messages that a listener will not receive, although it reads.

import Grapevine
import GrapevineConsole
import GrapevineCore

package typealias MessageLoss = GossipNode.MessageLoss

// The causes that only listeners have. Docs/control-socket.md lists all names.
extension MessageLoss.Reason {
  /// An earlier run of the agent may have received messages.
  package static let restart: MessageLoss.Reason = MessageLoss.Reason("restart")
  /// This run has received messages before the listener connected.
  package static let earlier: MessageLoss.Reason = MessageLoss.Reason("earlier")
}

extension MessageLoss {
  /// Writes its line.
  ///
  /// - Parameter knowsGaps: Whether the client has sent `from=`. Others may act on `missed` alone, so their losses
  ///   have that name, and a `count`. What preceded their connection is no loss to them.
  package func write(
    _ label: MemberLabel?, position: ListenPosition?, knowsGaps: Bool, to output: inout JSONWriter
  ) {
    let isMissed: Bool = !knowsGaps && reason != .earlier && reason != .restart
    output.object { object in
      object.field("event", isMissed ? "missed" : "gap")
      if let position { object.field("position", position.description) }
      if isMissed { object.field("count", count ?? 1) }
      object.field("reason", reason.description)
      if let sender { object.field("sender", sender.description) }
      if let name = label?.name { object.field("name", name) }
      if let sequences {
        object.field("first", sequences.lowerBound)
        object.field("last", sequences.upperBound)
      }
      if let count { object.field("missing", count) }
      object.field("text", text(label))
      object.moment()
    }
  }

  private func text(_ label: MemberLabel?) -> String {
    let origin: String = sender.map { " of " + (label?.text ?? String($0.description.prefix(8))) } ?? ""
    let messages: String = (count.map { counted($0, "message") } ?? "messages") + origin
    return switch reason {
    case .cancelled: "a large message\(origin) was cancelled"
    case .sendersForgotten: "messages may be lost: their senders were forgotten while the agent was offline"
    case .overtaken: "later messages are delivered ahead of earlier ones\(origin), which may still arrive"
    case .undated: "messages of unknown age are delivered as history, although some may be new"
    case .restart: "the agent restarted, and messages that it received before the restart are not replayed"
    case .earlier: "\(count == nil ? "" : "up to ")\(messages) came before listening began"
    default: "\(messages) \(count == 1 ? "is" : "are") lost"
    }
  }
}
