// The commands that change, list and count subscriptions.

extension RedisServer {
  /// Subscribes to all names of a request, or to none.
  func subscribe(_ request: Request, _ kind: SubscriptionKind, _ client: RedisClient) {
    guard !reach.isDown else { return closeCutOff(client) }
    var cost: Int = 0
    for index in 1..<request.count {
      if kind == .pattern, let fault = ChannelTopics.fault(ofPattern: request[index]) {
        return refuse(client, fault)
      }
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
    checkFill()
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
    if let fault = pattern.flatMap({ ChannelTopics.fault(ofPattern: $0.bytes) }) {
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

  /// Counts the subscribers of channels at all agents. Outside of a transaction, the client can publish meanwhile.
  func countSubscribers(_ request: Request, _ kind: SubscriptionKind, for client: RedisClient) {
    guard request.count - 2 <= RedisRules.countedChannels else {
      return refuse(client, "ERR a command counts at most \(RedisRules.countedChannels) channels")
    }
    let names: [UnsafeRawBufferPointer] = (2..<request.count).map { request[$0] }
    guard !names.isEmpty else { return answer(client) { $0.array(0) } }
    counting.last += 1
    counting.clients[counting.last] = client.id
    client.counts.append(
      PendingCounts.Count(
        ticket: counting.last, names: names.map { Array($0) },
        subscribers: names.map { Self.count(table.audience($0, kind)) }, following: clients.makeOutput()))
    if client.isExecuting { client.phase = .counting }
    host.countSubscribers(of: names.map { ChannelTopics.topic(of: $0, kind) }, ticket: counting.last)
  }

  /// Answers a count with the subscribers that other agents have, and those here.
  func didCount(_ result: CountRounds.Result) {
    guard let client = counting.clients.removeValue(forKey: result.ticket).flatMap({ clients[$0] }) else {
      return
    }
    if result.isRemembered { counted.countsRemembered += 1 }
    if result.isIncomplete {
      counted.countsIncomplete += 1
      host.report("\(client.label) may get too few subscribers counted: not all agents have answered in time")
    }
    client.counts.answer(result.ticket, with: result.subscribers)
    while let count = client.counts.popAnswered() {
      reply.begin(isVersion3: client.isVersion3)
      reply.array(2 * count.names.count)
      for (name, subscribers) in zip(count.names, count.subscribers) {
        reply.bulk(name)
        reply.integer(subscribers)
      }
      client.output.append(reply.bytes)
      client.output.take(from: count.following)
    }
    reply.release()
    clients.charge(client)
    clients.didAppend(to: client)
    if client.counts.isEmpty { resume(client, from: .counting) }
  }

  /// Returns the subscribers of a topic at this agent, without those of patterns.
  func subscriberCount(of topic: UnsafeRawBufferPointer) -> Int {
    table.audiences(ofTopic: topic).reduce(0) { $0 + Self.count($1) }
  }

  private static func count(_ audience: Subscribers?) -> Int {
    audience?.members.count { $0.client.isOpen } ?? 0
  }
}
