// The control socket's requests for `grapevine send` and `grapevine ask`.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  static func send(_ node: GossipNode) -> ControlRequest {
    .ofBytes(
      "send", usage: DirectWords.sendUsage,
      valueLength: { words in try node.checkedLength(DirectWords(send: words)) },
      isLong: true,
      answer: { call, answer in
        let words = try DirectWords(send: call.words)
        let member = try await livingMember(words.members[0], of: node)
        try await reporting {
          try await node.send(call.value, to: member.id)
          try await answer.postEnd { object in
            MemberReport.names(of: member, &object)
          }
        }
      })
  }

  static func broadcast(_ node: GossipNode) -> ControlRequest {
    .ofBytes(
      "broadcast", usage: DirectWords.broadcastUsage,
      valueLength: { words in
        try node.checkedLength(DirectWords(broadcast: words))
      },
      isLong: true,
      answer: { call, answer in
        let words = try DirectWords(broadcast: call.words)
        let order: MessageOrder = words.order ?? .fifo
        try await reporting {
          guard let time = words.time else {
            if words.isUrgent {
              do {
                try await node.broadcast(urgent: call.value, topic: words.topic)
              } catch BroadcastError.tooLarge(let limit) {
                throw ControlFailure(
                  "an urgent message is limited to \(limit) bytes: send this one without --urgent")
              }
            } else {
              try await node.broadcast(call.value, topic: words.topic, order: order)
            }
            return try await answer.postEnd { _ in }
          }
          try await count(call.value, order: order, for: time, node, answer)
        }
      })
  }

  /// Broadcasts, and reports how many members have received the message, until all have or the timeout
  /// expires.
  private static func count(
    _ payload: [UInt8], order: MessageOrder, for time: Duration, _ node: GossipNode, _ answer: ControlAnswer
  ) async throws {
    let broadcast = try await CountedBroadcast.send(payload, order: order, by: node, within: time)
    let receivers = await node.members.all.filter { $0.isLiving && $0.run != node.identity }
    let others = receivers.count
    var last = others > 0 ? await follow(broadcast.counts, until: others, for: time, answer) : 0
    let missing = last < others ? try await node.members(receivers, without: broadcast.sequence) : []
    // Receipts may be lost with the members that forwarded them, so members were also asked directly.
    last = max(last, others - missing.count)
    try await answer.postEnd { object in
      object.field("count", last)
      object.field("members", others)
      if !missing.isEmpty { object.field("missing", list: missing.map(\.label)) }
    }
  }

  /// Sends each update of a count until it is complete or the timeout expires; returns the last count.
  private static func follow(
    _ counts: AsyncStream<Int>, until others: Int, for time: Duration, _ answer: ControlAnswer
  ) async -> Int {
    await withTaskGroup { group in
      group.addTask {
        var last = 0
        for await count in counts {
          last = count
          try? await answer.post { writer in
            writer.object { object in
              object.field("event", "receipts")
              object.field("count", count)
              object.field("members", others)
            }
          }
          // The count may briefly be too high while members change the neighbour they report to.
          if count == others { break }
        }
        return last
      }
      group.addTask {
        try? await Task.sleep(for: time)
        return -1
      }
      var last = 0
      for await result in group {
        last = max(last, result)
        group.cancelAll()
      }
      return last
    }
  }

  static func ask(_ node: GossipNode) -> ControlRequest {
    .ofBytes(
      "ask", usage: DirectWords.askUsage,
      valueLength: { words in try node.checkedLength(DirectWords(ask: words)) },
      isLong: true,
      answer: { call, answer in
        let words = try DirectWords(ask: call.words)
        var audience = Audience.all
        if let tag = words.tag { audience = await self.audience(tag, of: node) }
        if !words.members.isEmpty {
          var ids: [StableID] = []
          for name in words.members { ids.append(try await livingMember(name, of: node).id) }
          audience = .members(ids)
        }
        try await reporting {
          let answers = try await node.ask(call.value, of: audience, within: words.time ?? .seconds(5))
          var count = 0
          for await reply in answers {
            count += 1
            let member = await node.members.member(reply.sender)
            try await answer.send { writer in
              writer.object { object in
                if let member { MemberReport.names(of: member, &object) }
                object.field("member", reply.run.description)
                reply.payload.withUnsafeBytes { object.field("payload", payload: $0) }
                if reply.isTruncated { object.field("truncated", true) }
              }
            }
          }
          try await end(answers, count: count, node, answer)
        }
      })
  }

  /// Sends the last line of `ask`. Failures are in this line, since clients of 0.9.0 take every other line for a reply.
  private static func end(_ answers: MemberAnswers, count: Int, _ node: GossipNode, _ answer: ControlAnswer)
    async throws
  {
    let reasons: [StableID: String] = answers.failures
    var (missing, failures): ([String], [String: String]) = ([], [:])
    for id in answers.unanswered {
      let label: String = await node.members.label(of: id)
      missing.append(label)
      if let reason = reasons[id] { failures[label] = reason }
    }
    try await answer.send { [missing, failures] writer in
      writer.object { object in
        object.field("end", true)
        object.field("answers", count)
        object.field("expected", answers.expected)
        if !missing.isEmpty { object.field("missing", list: missing.sorted()) }
        if !failures.isEmpty { object.field("failures", failures) }
      }
    }
  }

  /// Returns the members with a tag. Its value may be a shell pattern; matching members are then asked
  /// individually.
  private static func audience(_ tag: (key: String, value: String), of node: GossipNode) async -> Audience {
    guard tag.value.contains(where: { "*?[".contains($0) }) else {
      return .tagged(key: tag.key, value: tag.value)
    }
    let meant = await node.members.with(tag: tag.key).filter { member in
      member.run != node.identity && ShellPattern.isLike(tag.value, member.tags[tag.key] ?? "")
    }
    return .members(meant.map(\.id))
  }

  /// Returns the living member with a name or an address.
  private static func livingMember(_ name: String, of node: GossipNode) async throws -> Member {
    guard let member = await node.members.member(named: name), member.isLiving else {
      throw ControlFailure(
        "no living member is called \(quoted(name)), or is at that address: `grapevine members` lists them")
    }
    return member
  }

  /// Replaces errors by texts for people.
  private nonisolated(nonsending) static func reporting(
    _ body: nonisolated(nonsending) () async throws -> Void
  ) async throws {
    do {
      try await body()
    } catch let error as DirectError {
      throw ControlFailure(text(of: error), reason: error == .notConnected ? "notReady" : nil)
    } catch let error as DirectFailure {
      throw ControlFailure(error.description)
    } catch let error as BroadcastError {
      throw ControlFailure(text(of: error), reason: error == .notConnected ? "notReady" : nil)
    }
  }

  private static func text(of error: BroadcastError) -> String {
    switch error {
    case .notConnected: text(of: DirectError.notConnected)
    case .wouldBlock: "the agent has no memory for it now: try again later"
    default: error.description
    }
  }

  private static func text(of error: DirectError) -> String {
    switch error {
    case .notConnected: "the agent is not a member of a cluster, or is leaving it"
    case .disabled: "the agent keeps no list of members"
    case .unknownMember: "the receiver is not a living member"
    default: error.description
    }
  }
}

extension MemberReport {
  /// Writes the name and address of a member.
  static func names(of member: Member, _ object: inout JSONWriter) {
    if let name = member.name { object.field("name", name) }
    object.field("address", member.endpoint.text)
  }
}
