// PUBSUB NUMSUB across the cluster.
//
//   inquiry   0x04  then for each topic: length(1) bytes
//   answer    for each topic: subscribers(4), big-endian

import Grapevine
import GrapevineCore
import GrapevineTransport

/// Asks the agents that serve Redis clients for their subscribers. It is used on the server's loop only.
package final class SubscriberCounts: @unchecked Sendable {
  /// The tag of those agents.
  package static let tag: (key: String, value: String) = ("grapevine.redis", "1")
  /// The first byte of the inquiry.
  package static let kind: UInt8 = 4
  /// The rounds that still accept late answers. Chosen here: few, since each holds an open question of the node.
  private static let openLimit: Int = 4

  private let node: GossipNode
  private let loop: EventLoop
  private var rounds: CountRounds = CountRounds()
  /// The inquiries of each round that has not got all answers, and the number of the last round.
  private var open: [Int: Task<Void, Never>] = [:]
  private var last: Int = 0

  init(_ node: GossipNode, on loop: EventLoop) { (self.node, self.loop) = (node, loop) }

  /// When `advance` is due at the latest.
  var deadline: Instant { rounds.deadline }

  /// Adds a caller. `advance` returns its result.
  func add(_ topics: [[UInt8]], ticket: Int) { rounds.add(topics, ticket: ticket) }

  /// Returns the results that are ready, and begins the next round.
  func advance(now: Instant) -> [CountRounds.Result] {
    let results: [CountRounds.Result] = rounds.finish(now: now)
    if !results.isEmpty, open.count > Self.openLimit { open.removeValue(forKey: last)?.cancel() }
    guard let (number, topics) = rounds.begin(now: now) else { return results }
    last = number
    open[number] = Task(executorPreference: loop) { [self] in
      await ask(about: topics, in: number)
      open[number] = nil
    }
    return results
  }

  private func ask(about topics: [[UInt8]], in round: Int) async {
    let agents: [MemberID] = await node.members.living
      .filter { $0.tags[Self.tag.key] == Self.tag.value && $0.run != node.identity }.map(\.run)
    let roundTrips: [Nanoseconds] = await node.neighbours.map(\.roundTrip.asNanoseconds).sorted()
    let timeout: Nanoseconds = rounds.expect(
      agents, in: round, roundTrip: roundTrips.isEmpty ? 0 : roundTrips[(roundTrips.count - 1) / 2],
      now: MonotonicClock.now())
    guard !agents.isEmpty else { return }
    await withDiscardingTaskGroup { group in
      for part in Self.parts(of: topics, limit: node.questionLimit) {
        group.addTask {
          await self.inquire(about: topics[part], in: round, within: .nanoseconds(Int64(timeout)))
        }
      }
    }
  }

  private func inquire(about topics: ArraySlice<[UInt8]>, in round: Int, within timeout: Duration) async {
    let inquiry: [UInt8] = [Self.kind] + topics.flatMap { [UInt8($0.count)] + $0 }
    let audience: Audience = .tagged(key: Self.tag.key, value: Self.tag.value)
    guard let answers = try? await node.inquire(inquiry, of: audience, within: timeout) else { return }
    for await answer in answers where answer.payload.count == 4 * topics.count {
      let subscribers: [Int] = (0..<topics.count).map {
        answer.payload[4 * $0..<4 * $0 + 4].reduce(0) { $0 << 8 | Int($1) }
      }
      rounds.record(subscribers, of: topics, from: answer.run, in: round)
    }
  }

  /// Returns the topics of each inquiry.
  private static func parts(of topics: [[UInt8]], limit: Int) -> [Range<Int>] {
    var (parts, first, length): ([Range<Int>], Int, Int) = ([], 0, 1)
    for (index, topic) in topics.enumerated() {
      if index > first, length + 1 + topic.count > limit {
        parts.append(first..<index)
        (first, length) = (index, 1)
      }
      length += 1 + topic.count
    }
    return parts + [first..<topics.count]
  }

  /// Returns the answer to an inquiry.
  static func answer(to inquiry: [UInt8], count: (UnsafeRawBufferPointer) -> Int) -> [UInt8] {
    var (rest, answer): (ArraySlice<UInt8>, [UInt8]) = (inquiry.dropFirst(), [])
    while let length = rest.popFirst() {
      let subscribers: UInt32 = UInt32(clamping: rest.prefix(Int(length)).withUnsafeBytes(count))
      withUnsafeBytes(of: subscribers.bigEndian) { answer += $0 }
      rest = rest.dropFirst(Int(length))
    }
    return answer
  }
}
