// Events for the page of a playground: processes that start and end, how far messages have spread, and how the members
// beyond a cut see the cluster.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// The lines for the page, made when there is something new.
struct PlaygroundNews {
  /// Messages that are counted at once. Chosen here: more than a user sends while members are cut off.
  private static let limit = 16

  private var messages: [(count: MessageCount, isNew: Bool)] = []
  private var state: [UInt8] = []
  private var side = Self.line { $0.field("event", "side") }
  private var sideDue = Instant()
  /// Time between two questions to the other side of a cut. Chosen here: as often as users look.
  private static let sidePause: Nanoseconds = 500_000_000

  /// Whether lines of agents matter.
  var isCounting: Bool { !messages.isEmpty }

  /// Counts a message from now on.
  mutating func count(_ text: String, from agent: PlaygroundAgent) {
    messages.append((MessageCount(of: text, from: agent), false))
    if messages.count > Self.limit { messages.removeFirst() }
  }

  /// Handles a line that an agent printed. Of messages with the same text, it is about the first that it fits.
  mutating func take(_ line: JSONValue, from agent: String) {
    for index in messages.indices where messages[index].count.take(line, from: agent) {
      messages[index].isNew = messages[index].count.wasSent
      return
    }
  }

  /// The lines that are due: the processes if one has changed, and each message that spread further.
  mutating func lines(of agents: [PlaygroundAgent]) -> [[UInt8]] {
    let members = agents.filter(\.isRunning).map(\.id)
    var lines = messages.filter(\.isNew).map { message in
      Self.line { message.count.write(to: &$0, among: members) }
    }
    messages.removeAll { $0.isNew && $0.count.isComplete(among: members) }
    for index in messages.indices { messages[index].isNew = false }
    let state = Self.line { object in
      object.field("event", "processes")
      Self.write(agents, to: &object)
    }
    if state != self.state { lines.insert(state, at: 0) }
    self.state = state
    return lines + otherSide(of: agents)
  }

  /// The members as one sees them that is cut off, if that is new; none once the cut has ended.
  private mutating func otherSide(of agents: [PlaygroundAgent]) -> [[UInt8]] {
    let now = MonotonicClock.now()
    guard now >= sideDue else { return [] }
    sideDue = now + Self.sidePause
    let viewer = agents.first { $0.isAway && $0.answers }
    let side = Self.line { object in
      object.field("event", "side")
      guard let viewer else { return }
      object.field("member", viewer.id)
      object.field("members", viewer.members())
    }
    defer { self.side = side }
    return side == self.side ? [] : [side]
  }

  private static func line(_ fields: (inout JSONWriter) -> Void) -> [UInt8] {
    var writer = JSONWriter()
    writer.object(fields)
    return Array(writer.bytes.dropLast())
  }

  /// The states of processes, so that the page knows which of its buttons can do something.
  static func write(_ agents: [PlaygroundAgent], to object: inout JSONWriter) {
    object.field("isCut", agents.contains(where: \.isAway))
    object.field("away", list: agents.filter(\.isAway).map(\.id))
    object.field("processes") { object in
      for agent in agents { object.field(.escaping(agent.id), agent.state) }
    }
  }
}
