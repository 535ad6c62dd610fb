// Counts which agents of a playground have a message. Each prints what it delivers, with the time of the machine's clock.

import GrapevineConsole

/// A message that a user sent with the page's button.
struct MessageCount {
  /// The id of the member that sent it.
  let sender: String
  /// The sender's run.
  private let run: String
  let text: String
  /// The number of the line at the sender.
  private var sequence: UInt64?
  /// The number that deliveries have. The cluster also counts what a member sends on its own behalf, such as tuples.
  private var delivered: UInt64?
  private var sentAt: UInt64 = 0
  /// The members that have it, by id, with the nanoseconds until it arrived.
  private var reached: [String: UInt64] = [:]
  /// Deliveries that were read before the sender's own line, which has the time.
  private var early: [(agent: String, at: UInt64)] = []
  /// Deliveries to members that had it already.
  private var repeated = 0

  init(of text: String, from agent: PlaygroundAgent) {
    (self.text, sender, run) = (text, agent.id, agent.run ?? "")
  }

  /// Handles a line that an agent printed; returns whether it is about this message.
  mutating func take(_ line: JSONValue, from agent: String) -> Bool {
    guard let number = line["sequence"]?.count, let at = line["at"]?.count else { return false }
    switch line["event"]?.text {
    case "broadcast": return takeOwn(line, number, at: at, from: agent)
    case "delivery": return takeDelivery(line, number, at: at, to: agent)
    default: return false
    }
  }

  private mutating func takeOwn(_ line: JSONValue, _ number: UInt64, at: UInt64, from agent: String) -> Bool {
    guard sequence == nil, agent == sender, line["text"]?.text == text else { return false }
    (sequence, sentAt) = (number, at)
    for one in early { reach(one.agent, at: one.at) }
    early = []
    return true
  }

  private mutating func takeDelivery(
    _ line: JSONValue, _ number: UInt64, at: UInt64, to agent: String
  ) -> Bool {
    guard line["sender"]?.text == run, line["payload"]?.text == text, number == delivered ?? number else {
      return false
    }
    delivered = number
    if wasSent { reach(agent, at: at) } else { early.append((agent, at)) }
    return true
  }

  /// Whether the sender's own line was read.
  var wasSent: Bool { sequence != nil }

  private mutating func reach(_ agent: String, at time: UInt64) {
    if reached[agent] == nil { reached[agent] = time - min(time, sentAt) } else { repeated += 1 }
  }

  /// Whether all these members have it.
  func isComplete(among members: [String]) -> Bool {
    members.allSatisfy { $0 == sender || reached[$0] != nil }
  }

  /// The count for the page.
  ///
  /// - Parameter members: The ids of all members that run.
  func write(to object: inout JSONWriter, among members: [String]) {
    object.field("event", "sent")
    object.field("member", sender)
    object.field("sequence", sequence ?? 0)
    object.field("text", text)
    object.field("others", members.count { $0 != sender })
    object.field("repeated", repeated)
    object.field("reached") { object in
      for (member, time) in reached { object.field(.escaping(member), time) }
    }
  }
}
