// Questions between agents, and their answers.
//
// An inquiry is a kind and its fields; the answer is JSON, but for `SubscriberCounts`. Nodes without an agent
// forward inquiries and do not answer.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineRedis
import GrapevineSecurity
import GrapevineTransport
import Synchronization

/// A question of an agent to all agents.
enum Inquiry: Equatable {
  /// 1, and a change of keys that `ClusterKeys` has sealed.
  case keys([UInt8])
  /// 2 and the number of a message of the asker, big-endian: whether the agent has it.
  case holds(UInt64)
  /// 3: the links of the agent, and the failures that it saw.
  case links

  var bytes: [UInt8] {
    switch self {
    case .keys(let frame): [1] + frame
    case .links: [3]
    case .holds(let sequence): [2] + (0..<8).map { UInt8(truncatingIfNeeded: sequence >> (56 - 8 * $0)) }
    }
  }

  init?(_ bytes: [UInt8]) {
    switch (bytes.first, bytes.count) {
    case (1, _): self = .keys(Array(bytes.dropFirst()))
    case (2, 9): self = .holds(bytes.dropFirst().reduce(0) { $0 << 8 | UInt64($1) })
    case (3, 1): self = .links
    default: return nil
    }
  }
}

/// Answers the inquiries of other agents, one after the other.
struct InquiryAnswers: Sendable {
  let node: GossipNode
  let keys: ClusterKeys?
  private let redis: RedisService?
  private let sealers = SealerMemory()
  private let log = FailureLog()

  init(node: GossipNode, keys: ClusterKeys?, redis: RedisService? = nil) {
    (self.node, self.keys, self.redis) = (node, keys, redis)
  }

  /// Answers until the node leaves; does not block.
  func answer() async {
    Task(executorPreference: node.executor) { await log.follow(node) }
    for await question in node.inquiries {
      let answer = await answer(to: question)
      // The asker may have crashed, which is detected only after seconds. Other inquiries do not wait for
      // that.
      Task(executorPreference: node.executor) { try? await question.answer(answer) }
    }
  }

  private func answer(to question: MemberQuestion) async -> [UInt8] {
    if let redis, question.payload.first == SubscriberCounts.kind {
      return await redis.answer(to: question.payload)
    }
    var writer = JSONWriter()
    switch Inquiry(question.payload) {
    case .links?:
      let members = await node.members.all
      // Half of the answer at most: the links matter more.
      let seen = log.failures(among: members, now: MonotonicClock.now())
      let failures = seen.cut(to: node.directLimit / 2).json
      // The links are followed by `,"failures":`.
      let rest = node.directLimit - failures.utf8.count - 12
      let links = await MemberLinks(of: node, among: members).cut(to: rest)
      writer.object { object in
        object.field("links", json: links.json)
        object.field("failures", json: failures)
      }
    case .holds(let sequence)?:
      let holds = await node.holds(sequence, of: question.run)
      writer.object { $0.field("holds", holds) }
    case .keys(let frame)?:
      // A change is written to the file of the keys.
      let result = await blocking("grapevine-keys") { changeKeys(frame, of: question.run) }
      writer.object { object in
        switch result {
        case .success(let state): state.write(to: &object)
        case .failure(let error): object.field("error", error.description)
        }
      }
    case nil: writer.object { $0.field("error", "this agent does not support the request: upgrade it") }
    }
    return writer.bytes
  }

  private func changeKeys(_ frame: [UInt8], of run: MemberID) -> Result<KeysState, ControlFailure> {
    guard let keys else { return .failure(ControlFailure("it has no keys: start it with --keys FILE")) }
    do throws(SecurityError) {
      try keys.carryOut(frame, of: run, isNew: sealers.add)
    } catch {
      return .failure(ControlFailure(error.description))
    }
    var state = KeysState(keys)
    // The path of its file matters to no other member, and may be longer than an answer.
    state.file = nil
    return .success(state)
  }
}

/// Remembers which key changes were applied, so that none is applied twice.
private final class SealerMemory: Sendable {
  /// Chosen here: more than the changes of any run.
  private static let limit = 1_024
  private let sealers = Mutex<[MemberID]>([])

  /// Adds the sealer of a change; returns false when it is already known.
  func add(_ sealer: MemberID) -> Bool {
    sealers.withLock { sealers in
      guard !sealers.contains(sealer) else { return false }
      if sealers.count >= Self.limit { sealers.removeFirst() }
      sealers.append(sealer)
      return true
    }
  }
}
