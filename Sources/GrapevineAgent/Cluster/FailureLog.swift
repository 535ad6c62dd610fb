// The failures of other members that this agent detected. The web page queries all agents, and shows which
// noticed first and which disagree.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport
import Synchronization

/// A failure of a member, as one agent saw it.
struct MemberFailure: Equatable, Sendable {
  /// The member's id, as `StableID` is written.
  let member: String
  let name: String
  /// When it was suspected, was declared failed and returned, in milliseconds: an age in agents' answers,
  /// otherwise since 1970.
  var (suspected, failed, returned): (UInt64?, UInt64?, UInt64?)

  init(member: String, name: String, _ suspected: UInt64?, _ failed: UInt64?, _ returned: UInt64?) {
    (self.member, self.name) = (member, name)
    (self.suspected, self.failed, self.returned) = (suspected, failed, returned)
  }

  /// Reads an item of another agent's answer.
  private init?(_ value: JSONValue) {
    // Accepts only a valid id, since clients display it.
    guard let id = value["id"]?.text, id.utf8.count == 16, Hexadecimal.bytes(id) != nil,
      let name = value["name"]?.text, name.utf8.count <= Member.nameLimit
    else { return nil }
    self.init(
      member: id, name: name, value["suspected"]?.count, value["failed"]?.count, value["returned"]?.count)
  }

  /// Reads another agent's answer, in which times are ages.
  static func list(_ answer: JSONValue, now: UInt64) -> [MemberFailure] {
    guard case .array(let list)? = answer["failures"] else { return [] }
    return list.compactMap(MemberFailure.init).map { failure in
      var failure = failure
      failure.suspected = failure.suspected.map { now - min(now, $0) }
      failure.failed = failure.failed.map { now - min(now, $0) }
      failure.returned = failure.returned.map { now - min(now, $0) }
      return failure
    }
  }

  var json: String {
    var writer = JSONWriter()
    writer.object { object in
      object.field("id", member)
      object.field("name", name)
      if let suspected { object.field("suspected", suspected) }
      if let failed { object.field("failed", failed) }
      if let returned { object.field("returned", returned) }
    }
    return String(decoding: writer.bytes.dropLast(), as: UTF8.self)
  }
}

extension [MemberFailure] {
  /// Returns the first failures that fit into `bytes`.
  func cut(to bytes: Int) -> [MemberFailure] {
    var room = bytes - 16
    return Array(
      prefix { failure in
        room -= failure.json.utf8.count + 1
        return room >= 0
      })
  }

  var json: String { "[" + map(\.json).joined(separator: ",") + "]" }
}

/// Records the failures that an agent sees.
final class FailureLog: Sendable {
  private struct Record {
    let id: StableID
    let name: String
    var suspected: Instant?
    var failed: Instant?
    var returned: Instant?

    var latest: Instant { max(suspected ?? Instant(), failed ?? Instant(), returned ?? Instant()) }
  }

  /// Failures that are remembered. Chosen here: more than fit into an answer.
  private static let limit = 64
  /// Time for which a member that returned is remembered. Chosen here: the span of the page's timeline.
  private static let memory: Nanoseconds = 300_000_000_000

  private let records = Mutex<[Record]>([])

  /// Records changes until the node leaves; does not block.
  func follow(_ node: GossipNode) async {
    let watch = await node.members.watch()
    for member in watch.present where member.status == .failed { note(.failed, member, at: member.since) }
    for await event in watch.events { note(event.change, event.member, at: MonotonicClock.now()) }
  }

  /// Records a change of a member.
  func note(_ change: MemberChange, _ member: Member, at now: Instant) {
    records.withLock { records in
      let index = records.firstIndex { $0.id == member.id }
      var record = index.map { records.remove(at: $0) } ?? Record(id: member.id, name: member.label)
      switch change {
      case .suspected: record = Record(id: member.id, name: member.label, suspected: now)
      case .failed: (record.failed, record.returned) = (now, nil)
      case .joined, .recovered, .merged:
        guard record.failed != nil else { return }
        record.returned = record.returned ?? now
      case .updated: guard index != nil else { return }
      case .left: return
      }
      records.append(record)
      if records.count > Self.limit { records.removeFirst() }
    }
  }

  /// Returns the failures of members that are still away, and of those that returned within minutes; the
  /// latest first.
  func failures(among members: [Member], now: Instant) -> [MemberFailure] {
    let living = Set(members.filter { $0.status == .alive }.map(\.id))
    let away = Set(members.filter { $0.status == .failed || $0.status == .suspect }.map(\.id))
    let known = records.withLock { $0 }.filter { record in
      guard let returned = record.returned else { return away.contains(record.id) }
      return living.contains(record.id) && now.since(returned) < Self.memory
    }
    return known.sorted { $0.latest > $1.latest }.map { record in
      func ago(_ time: Instant?) -> UInt64? { time.map { now.since($0) / 1_000_000 } }
      return MemberFailure(
        member: record.id.description, name: record.name, ago(record.suspected), ago(record.failed),
        ago(record.returned))
    }
  }
}
