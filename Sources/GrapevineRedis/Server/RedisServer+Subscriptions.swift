// The commands that change, list and count subscriptions.

extension RedisServer {
  /// Subscribes to all names of a request, or to none.
  func subscribe(_ request: Request, _ kind: SubscriptionKind, _ client: RedisClient) {
    var cost: Int = 0
    for index in 1..<request.count {
      if let fault = ChannelTopics.fault(of: request[index], kind) { return refuse(client, fault) }
      cost += table.cost(of: request[index], kind, for: client)
    }
    clients.subscriptionBytes = table.bytes
    guard cost == 0 || clients.tableBytes + cost <= rules.tables else {
      host.report("\(client.label) has a subscription refused: there are \(table.count). Raise --memory")
      return refuse(
        client, "OOM clients and subscriptions have at most \(rules.tables) bytes here (--memory)")
    }
    for index in 1..<request.count where client.isOpen {
      table.add(client, to: request[index], kind, now: now)
      confirm("subscribe", request[index], kind, to: client)
    }
    clients.subscriptionBytes = table.bytes
  }

  /// Ends the subscriptions that a request names; without names, all of their kind.
  func unsubscribe(_ request: Request, _ kind: SubscriptionKind, _ client: RedisClient) {
    for index in 1..<request.count {
      if let audience = table.audience(request[index], kind) { table.remove(client, from: audience) }
      confirm("unsubscribe", request[index], kind, to: client)
    }
    guard request.count == 1 else { return }
    let all: [Subscribers] = client.subscriptions.audiences(kind)
    if all.isEmpty { confirm("unsubscribe", nil, kind, to: client) }
    for audience in all {
      table.remove(client, from: audience)
      audience.name.withUnsafeBytes { confirm("unsubscribe", $0, kind, to: client) }
    }
  }

  private func confirm(
    _ verb: String, _ name: UnsafeRawBufferPointer?, _ kind: SubscriptionKind, to client: RedisClient
  ) {
    answer(client) { reply in
      reply.push(3)
      reply.bulk(kind.letter + verb)
      if let name { reply.bulk(name) } else { reply.null() }
      reply.integer(client.subscriptions.count(beside: kind))
    }
  }

  /// Lists the channels that have a subscriber at this agent.
  func listChannels(_ request: Request, _ kind: SubscriptionKind, for client: RedisClient) {
    let pattern: GlobPattern? = request.count == 3 ? GlobPattern(bytes: request[2]) : nil
    if let fault = pattern.flatMap({ ChannelTopics.fault(of: $0.bytes, .pattern) }) {
      return refuse(client, fault)
    }
    work += table.all(kind).count
    let found: [Subscribers] = table.all(kind).filter { audience in
      audience.name.withUnsafeBytes { pattern?.matches($0) ?? true }
    }
    answer(client) { reply in
      reply.array(found.count)
      for audience in found { reply.bulk(audience.name) }
    }
  }

  /// Counts the subscribers of channels at all agents.
  func countSubscribers(_ request: Request, _ kind: SubscriptionKind, for client: RedisClient) {
    guard request.count - 2 <= RedisRules.countedChannels else {
      return refuse(client, "ERR a command counts at most \(RedisRules.countedChannels) channels")
    }
    let names: [UnsafeRawBufferPointer] = (2..<request.count).map { request[$0] }
    if let fault = names.lazy.compactMap({ ChannelTopics.fault(of: $0, kind) }).first {
      return refuse(client, fault)
    }
    guard !names.isEmpty else { return answer(client) { $0.array(0) } }
    (client.phase, client.counted) = (.counting, (kind, names.map { Array($0) }))
    host.countSubscribers(
      of: names.map { ChannelTopics.withTopic(of: $0, kind) { Array($0) } }, for: client.id)
  }

  /// Answers a client with the subscribers that other agents have, and those here.
  ///
  /// - Parameter isComplete: Whether all agents have answered.
  func didCount(_ others: [Int], isComplete: Bool, for id: Int) {
    guard let client = clients[id], client.phase == .counting else { return }
    if !isComplete {
      counted.countsIncomplete += 1
      host.report("\(client.label) may get too few subscribers counted: not all agents have answered in time")
    }
    let (kind, names): (SubscriptionKind, [[UInt8]]) = (
      client.counted.kind, exchange(&client.counted.names, with: [])
    )
    let own: [Int] = names.map { $0.withUnsafeBytes { subscriberCount($0, kind) } }
    answer(client) { reply in
      reply.array(2 * names.count)
      for (name, (here, there)) in zip(names, zip(own, others)) {
        reply.bulk(name)
        reply.integer(here + there)
      }
    }
    resume(client, from: .counting)
  }

  /// Returns the subscribers of a topic at this agent, without those of patterns.
  func subscriberCount(of topic: UnsafeRawBufferPointer) -> Int {
    let (name, kind): (UnsafeRawBufferPointer, SubscriptionKind) = ChannelTopics.channel(of: topic)
    return subscriberCount(name, kind)
  }

  private func subscriberCount(_ name: UnsafeRawBufferPointer, _ kind: SubscriptionKind) -> Int {
    table.audience(name, kind)?.members.count { $0.client.isOpen } ?? 0
  }
}
