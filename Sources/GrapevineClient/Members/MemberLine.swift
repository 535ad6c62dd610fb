// A line of an agent's answer, as far as `grapevine members` needs it.

import GrapevineControl
import GrapevineConsole

/// A line of the control protocol, read.
enum MemberLine {
  case member(MemberRecord)
  /// The end of the list: how many there are of each status, and the agent's local health.
  case end(counts: [(status: String, count: UInt64)], localHealth: UInt64)
  /// A member changed.
  case change(String, MemberRecord)
  case error(String, reason: String?)

  /// Reads a line; nil for one of another kind.
  init?(_ value: JSONValue) {
    if let error = value["error"]?.text {
      self = .error(error, reason: value["reason"]?.text)
    } else if value["end"] == .bool(true) {
      let counts = MemberRecord.statuses.map { ($0, value["counts"]?[$0]?.count ?? 0) }
      self = .end(counts: counts, localHealth: value["localHealth"]?.count ?? 0)
    } else if let member = MemberRecord(value) {
      guard value["event"] != nil else {
        self = .member(member)
        return
      }
      guard value["event"]?.text == "member", let change = value["change"]?.text else { return nil }
      self = .change(change, member)
    } else {
      return nil
    }
  }
}

/// A member as an agent reports it.
struct MemberRecord: Equatable {
  /// The same in all its runs; nil from agents that do not send it.
  var id: String?
  var name: String?
  var address: String
  var status: String
  var incarnation: UInt64
  var tags: [String: String]
  /// On the machine's monotonic clock, in nanoseconds.
  var since: UInt64
  var isSelf: Bool
  /// In nanoseconds, if the agent has measured it.
  var roundTrip: UInt64?
  /// How far it is from the member that was asked for, as text; nil when that is unknown.
  var distance: String?
  /// Why the distance is unknown.
  var noDistance: String?

  /// The statuses of members, in the order in which counts are shown.
  static let statuses = ["alive", "suspect", "failed", "left"]

  init?(_ value: JSONValue) {
    guard let address = value["address"]?.text, let status = value["status"]?.text else { return nil }
    id = value["id"]?.text
    name = value["name"]?.text
    self.address = address
    self.status = status
    incarnation = value["incarnation"]?.count ?? 0
    if case .object(let fields)? = value["tags"] {
      tags = fields.compactMapValues(\.text)
    } else {
      tags = [:]
    }
    since = value["since"]?.count ?? 0
    isSelf = value["self"] == .bool(true)
    roundTrip = value["roundTrip"]?.count
    distance = RoundTripCommand.text(value)
    noDistance = value["noEstimate"]?.text
  }

  /// The time since its status changed, in one unit.
  func age(at now: UInt64) -> String { Self.age(since: since, at: now) }

  /// The time between two readings of the machine's monotonic clock, in one unit.
  static func age(since: UInt64, at now: UInt64) -> String {
    let seconds = (now - min(now, since)) / 1_000_000_000
    switch seconds {
    case ..<120: return "\(seconds) s"
    case ..<7_200: return "\(seconds / 60) min"
    case ..<172_800: return "\(seconds / 3_600) h"
    default: return "\(seconds / 86_400) d"
    }
  }
}

/// Which members are to be shown.
struct MemberFilter {
  /// A pattern for the member's name, or its address without one; nil for any.
  var name: String?
  /// Tags that a member must have; nil for any value.
  var tags: [(key: String, value: String?)] = []
  /// The statuses to show; empty for all.
  var statuses: Set<String> = []

  func accepts(_ member: MemberRecord) -> Bool {
    guard statuses.isEmpty || statuses.contains(member.status) else { return false }
    if let name, !ShellPattern.isLike(name, member.name ?? member.address) { return false }
    return tags.allSatisfy { key, value in
      guard let found = member.tags[key] else { return false }
      return value == nil || value == found || ShellPattern.isLike(value ?? "", found)
    }
  }
}
