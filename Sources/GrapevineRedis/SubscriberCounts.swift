// PUBSUB NUMSUB across the cluster.
//
//   inquiry   0x04  then for each topic: length(1) bytes
//   answer    for each topic: subscribers(4), big-endian

import Grapevine
import GrapevineCore

/// Asks the agents that serve Redis clients for their subscribers.
package enum SubscriberCounts {
  /// The tag of those agents.
  package static let tag: (key: String, value: String) = ("grapevine.redis", "1")
  /// The first byte of the inquiry.
  package static let kind: UInt8 = 4
  /// The time for their answers. Chosen here: Socket.IO's adapter counts before each of its requests, which have 5 s.
  private static let timeout: Duration = .seconds(1)

  /// Returns the subscribers of each topic at the other agents, and whether all of those have answered.
  static func ask(_ node: GossipNode, about topics: [[UInt8]]) async -> (counts: [Int], isComplete: Bool) {
    await withTaskGroup(of: (Range<Int>, [Int], Bool)?.self) { group in
      let parts: [Range<Int>] = parts(of: topics, limit: node.questionLimit)
      for part in parts {
        group.addTask {
          let (counts, isComplete): ([Int], Bool) = await ask(node, about: topics[part])
          return (part, counts, isComplete)
        }
      }
      // An inquiry may also wait for room in the node.
      group.addTask { (try? await Task.sleep(for: timeout)).flatMap { nil } }
      var (all, isComplete, missing): ([Int], Bool, Int) = (topics.map { _ in 0 }, true, parts.count)
      for await result in group {
        if let (part, counts, isWhole) = result {
          all.replaceSubrange(part, with: counts)
          (isComplete, missing) = (isComplete && isWhole, missing - 1)
        }
        if result == nil || missing == 0 { group.cancelAll() }
      }
      return (all, isComplete)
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

  private static func ask(_ node: GossipNode, about topics: ArraySlice<[UInt8]>) async -> ([Int], Bool) {
    var (counts, answered): ([Int], Int) = (topics.map { _ in 0 }, 0)
    let inquiry: [UInt8] = [kind] + topics.flatMap { [UInt8($0.count)] + $0 }
    let audience: Audience = .tagged(key: tag.key, value: tag.value)
    guard let answers = try? await node.inquire(inquiry, of: audience, within: timeout) else {
      return (counts, false)
    }
    for await answer in answers where answer.payload.count == 4 * counts.count {
      for index in counts.indices {
        counts[index] += answer.payload[4 * index..<4 * index + 4].reduce(0) { $0 << 8 | Int($1) }
      }
      answered += 1
    }
    return (counts, answered >= answers.expected)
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
