// A crontab line with `grapevine owner --least 3` that starts on all hosts of an `OwnerWorld`, again and again.

import Grapevine

/// The answers of the hosts, beside those that they give without `--least`.
final class OwnerCron {
  /// The starts of the line for one key at one time.
  private struct Round {
    /// The members that own the key by their own view, which is the answer of 0.4.0.
    var plain = 0
    /// The members that name themselves with `--least`.
    var runs = 0
  }

  private let count: Int
  private let least: Int
  private let followsClocks: Bool
  /// By their times, in steps of the world.
  private var rounds: [Int: Round] = [:]
  private var waiting: [(time: Int, member: OwnerWorld.Member, question: OwnerQuestion)] = []

  /// - Parameter followsClocks: Whether each host starts the line by its own time of day, or all at the same instant.
  init(count: Int = 1, least: Int = 3, followsClocks: Bool = false) {
    (self.count, self.least, self.followsClocks) = (count, least, followsClocks)
  }

  /// Starts the line for the next key, and collects answers.
  func step(_ members: [OwnerWorld.Member], batchTime: Nanoseconds, now: Instant) {
    for member in members where member.ownership.isOffering {
      let (time, placement) = (time(of: member, now: now), member.ownership.placement)
      rounds[time, default: Round()].plain += isOwner(member, at: time, in: placement) ? 1 : 0
      waiting.append(
        (
          time, member,
          OwnerQuestion(
            key: key(at: time), count: count, least: least, batchTime: batchTime, member.node, now: now)
        ))
    }
    waiting.removeAll { time, member, question in
      // Looking at all questions in each step would take most of a test's time.
      guard (self.time(of: member, now: now) - time) % OwnerWorld.keys.count == 0 else { return false }
      guard members.contains(where: { $0 === member }) else { return true }
      do {
        guard let placement = try member.ownership.answer(question, member.node, now: now) else {
          return false
        }
        if isOwner(member, at: time, in: placement) { rounds[time]?.runs += 1 }
      } catch {}
      return true
    }
  }

  private func time(of member: OwnerWorld.Member, now: Instant) -> Int {
    (Int(now.nanoseconds / OwnerWorld.millisecond) + (followsClocks ? Int(member.clockError) : 0)) / 10
  }

  private func key(at time: Int) -> String { OwnerWorld.keys[time % OwnerWorld.keys.count] }

  private func isOwner(_ member: OwnerWorld.Member, at time: Int, in placement: KeyPlacement) -> Bool {
    placement.owners(of: key(at: time), count: count).contains { $0.run == member.node.identity }
  }

  /// The times of the rounds that ran too often.
  var twice: [Int] { rounds.filter { $1.runs > count }.keys.sorted() }

  /// The answered rounds that ran too seldom, with `--least` and without.
  var skipped: (least: Int, plain: Int) {
    let end = waiting.map(\.time).min() ?? .max
    let answered = rounds.filter { $0.key < end }.values
    return (answered.count { $0.runs < count }, answered.count { $0.plain < count })
  }

  var runs: Int { rounds.values.reduce(0) { $0 + $1.runs } }
}
