// The facts of a run: who ran when, what was sent, and what became of it at each member.

import GrapevineCore

/// A message that a node has taken from its application.
struct SentMessage {
  var id: MessageID
  /// The run that sent it.
  var run: Int
  var shape: Burst.Message
  /// When the application wanted to send it, and when the node took it.
  var queuedAt: Instant
  var sentAt: Instant
  /// Whether a node that had it was killed, or left with a notice.
  var hasLostHolder: Bool = false
  /// By run, the number of the last causal message that its sender had seen; empty unless it is causal.
  var past: [UInt64] = []
}

/// One run of a member's node.
struct MemberRun {
  /// How a run ended.
  enum Ending {
    case left
    /// It left with the notice `messagesNotHandedOver`.
    case warned
    case killed
  }

  var life: Int
  var start: Instant
  var connectedAt: Instant = .never
  /// When it first got the notice that it is left behind. No notice marks the end of that.
  var leftBehindAt: Instant = .never
  /// When it began to leave or was killed, and when it was gone.
  var stop: Instant = .never
  var end: Instant = .never
  var ending: Ending?
}

/// What became of a message in the life of a member.
struct Fate {
  /// When the node first delivered it, and the run that did so last.
  var deliveredAt: Instant = .never
  var run: Int?
  /// Whether the application has it, or will take it.
  var isHad: Bool = false
  /// When a gap or a failed transfer named it, and what the logs showed then.
  var reportedAt: Instant = .never
  var finding: GapFinding = GapFinding()
  /// When the node was first seen to have it or to have skipped it. Only for messages that are not due to the application.
  var heldAt: Instant = .never
  /// The last unbroken time in which it was missing, and a member that this member could ask retained it.
  var offered: ClosedRange<Instant>?

  /// When the member stopped waiting for it.
  var settledAt: Instant { deliveredAt != .never ? deliveredAt : min(reportedAt, heldAt) }
}

/// The runs of a member that share a data directory; one run of a member without.
struct MemberLife {
  var member: Int
  /// The cluster that it belongs to before a meeting.
  var cluster: Int = 0
  /// Its topics, each with the beginning of its subscription.
  var topics: [Int: Instant]
  var runs: [Int] = []
  /// When it first became a member.
  var joinedAt: Instant = .never
  /// By sender, the lowest number that a gap named.
  var firstLosses: [MemberID: UInt64] = [:]
  private var fates: [Fate] = []

  init(member: Int, topics: Set<Int>) {
    (self.member, self.topics) = (member, Dictionary(uniqueKeysWithValues: topics.map { ($0, Instant()) }))
  }

  /// The fate of a message, by its index in the history.
  subscript(message: Int) -> Fate {
    get { message < fates.count ? fates[message] : Fate() }
    set {
      if message >= fates.count { fates += repeatElement(Fate(), count: message + 1 - fates.count) }
      fates[message] = newValue
    }
  }
}

/// A time in which a member stood still, or the network was split.
struct Outage {
  /// The member that was paused; nil for a partition.
  var member: Int?
  var time: ClosedRange<Instant>
  /// By member, its side of a partition. Further members are on side 0.
  var sides: [Int] = []

  /// Whether it keeps two members from talking to each other.
  func separates(_ one: Int, from other: Int) -> Bool {
    if let member { return member == one || member == other }
    return (one < sides.count ? sides[one] : 0) != (other < sides.count ? sides[other] : 0)
  }
}

/// The facts of a run. Messages are in the order of their sending.
struct MessageHistory {
  var messages: [SentMessage] = []
  var runs: [MemberRun] = []
  var lives: [MemberLife] = []
  var outages: [Outage] = []
  var orderGaps: [ReportedOrderGap] = []
  /// When two clusters became one.
  var metAt: Instant = .never

  /// Whether a message is promised to a life: it was a member when another one sent it, and has heard its topic since.
  func isDue(_ message: Int, to life: Int) -> Bool {
    isAfterJoin(message, of: life)
      && lives[life].topics[messages[message].shape.topic] ?? .never <= messages[message].sentAt
  }

  /// Whether another member sent a message while a life was a member of the same cluster.
  func isAfterJoin(_ message: Int, of life: Int) -> Bool {
    let (sender, sentAt): (Int, Instant) = (runs[messages[message].run].life, messages[message].sentAt)
    return sender != life && lives[life].joinedAt <= sentAt
      && (lives[sender].cluster == lives[life].cluster || metAt <= sentAt)
  }

  /// Returns the times in which a life was not connected: before its join, between its runs, and after its end.
  func downtimes(of life: Int) -> [ClosedRange<Instant>] {
    var (times, since): ([ClosedRange<Instant>], Instant) = ([], Instant())
    for run in lives[life].runs.map({ runs[$0] }) {
      // The founders link before there is any traffic.
      let isFounder: Bool = times.isEmpty && run.connectedAt < messages.first?.queuedAt ?? .never
      times.append(since...(isFounder ? since : run.connectedAt))
      since = run.stop
    }
    return since == .never ? times : times + [since...Instant.never]
  }

  /// Whether the last run of a life still runs.
  func isRunning(_ life: Int) -> Bool { lives[life].runs.last.map { runs[$0].end == .never } ?? false }

  /// A message in words.
  func name(_ index: Int) -> String {
    let message = messages[index]
    return "number \(message.id.sequence) of member \(lives[runs[message.run].life].member) "
      + "(\(message.id.origin), \(message.shape.length) B, \(message.shape.order), topic \(message.shape.topic), "
      + "sent at \(message.sentAt.text))"
  }
}

/// The failures of a run, and the exceptions that it has used.
struct Verdict {
  var failures: FailureList = FailureList()
  var exceptions: ExceptionCounts = ExceptionCounts()
  /// The messages that members lack and have reported.
  var reportedLosses: Int = 0
}

/// The failures of a run: a count and an example of each kind.
struct FailureList {
  private var entries: [MessageFailure: (count: Int, example: String, severity: Double)] = [:]

  var kinds: Set<MessageFailure> { Set(entries.keys) }

  /// One line for each kind.
  var lines: [String] {
    MessageFailure.allCases.compactMap { kind in
      entries[kind].map { "\(kind.rawValue), \($0.count) in all: \($0.example)" }
    }
  }

  /// Counts a failure. The first one of the greatest severity is the example.
  mutating func add(_ kind: MessageFailure, severity: Double = 0, _ example: @autoclosure () -> String) {
    if severity > entries[kind]?.severity ?? -1 {
      entries[kind] = (entries[kind]?.count ?? 0, example(), severity)
    }
    entries[kind]?.count += 1
  }
}

extension Instant {
  /// The instant so many seconds after the start of a simulation.
  init(second: Double) { self.init(nanoseconds: Nanoseconds((second * 1e9).rounded())) }

  /// The seconds since the start.
  var second: Double { Double(nanoseconds) / 1e9 }

  /// The seconds since the start, to the millisecond.
  var text: String { "\(Double(nanoseconds / 1_000_000) / 1_000) s" }

  /// The instant so many seconds later, or earlier down to the start.
  func moved(by seconds: Double) -> Instant {
    guard self != .never else { return self }
    let step = Nanoseconds(abs(seconds) * 1e9)
    return seconds < 0 ? Instant(nanoseconds: nanoseconds - min(step, nanoseconds)) : self + step
  }
}

extension Array {
  /// The first index whose element meets a condition that all later ones meet too; `count` without one.
  func boundary(where condition: (Element) -> Bool) -> Int {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if condition(self[middle]) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}
