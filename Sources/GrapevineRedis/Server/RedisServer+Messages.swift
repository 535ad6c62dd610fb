// Messages from publishers to the node, and from both to subscribers.

import GrapevineBacklog
import GrapevineCore
import GrapevineTransport

/// The message that waits for the node, and the publishers behind it.
struct Publishing {
  fileprivate var message: (client: RedisClient, topic: [UInt8], payload: [UInt8])?
  fileprivate var queue: FrontQueue<RedisClient> = FrontQueue()
  /// The audiences of the message that is being delivered; kept for its memory.
  fileprivate var found: [Subscribers] = []

  var isWaiting: Bool { message != nil }
}

extension RedisServer {
  /// The length from which all subscribers share one copy of a message. Chosen here: a copy for each costs more than a system call.
  private static let sharedLength: Int = 32 << 10

  /// Publishes a request's message, and returns false when it must wait behind another one.
  ///
  /// Subscribers here get it once the node has accepted it, so they see the order that other agents see.
  func publish(_ request: Request, _ kind: SubscriptionKind, of client: RedisClient) -> Bool {
    if let fault = fault(ofPublishing: request, kind) {
      refuse(client, fault)
      return true
    }
    guard !publishing.isWaiting else {
      client.phase = .publishing
      publishing.queue.append(client)
      return false
    }
    ChannelTopics.withBroadcast(of: request[2], in: request[1], kind) { payload, topic in
      if host.tryPublishing(payload, topic: topic) {
        return confirm((request[1], kind, request[2]), to: client)
      }
      let (topic, payload): ([UInt8], [UInt8]) = (Array(topic), Array(payload))
      publishing.message = (client, topic, payload)
      // The host may have passed on a loss, which closes a publisher that also subscribes.
      if client.isOpen { client.phase = .publishing }
      clients.charge(bytes: payload.count)
      host.publish(payload, topic: topic)
    }
    return true
  }

  /// Returns the error for a message that is too long together with its channel's name.
  func fault(ofPublishing request: Request, _ kind: SubscriptionKind) -> String? {
    request[2].count + ChannelTopics.overhead(of: request[1], kind) > rules.message
      ? Self.tooLong(limit: rules.message) : nil
  }

  /// Answers the publisher whose message has waited, and gives the others their turns.
  ///
  /// - Parameter fault: Why the node has refused the message; nil when it has accepted it.
  func didPublish(fault: String?) {
    guard let (client, topic, payload) = publishing.message.take() else { return }
    clients.charge(bytes: -payload.count)
    if let fault {
      refuse(client, "ERR the message was not sent: \(fault)")
    } else {
      topic.withUnsafeBytes { topic in
        payload.withUnsafeBytes {
          if let message = ChannelTopics.unwrap($0, topic: topic) { confirm(message, to: client) }
        }
      }
    }
    publishing.queue.append(client)
    while !publishing.isWaiting, let next = publishing.queue.popFirst() { resume(next, from: .publishing) }
  }

  private func confirm(_ message: ChannelTopics.Unwrapped, to client: RedisClient) {
    counted.published += 1
    let count: Int = deliver(message, sentBy: .never)
    answer(client) { $0.integer(count) }
  }

  /// Sends a broadcast to those who had subscribed when it was sent.
  ///
  /// - Parameter sentBy: The latest time at which it can have been sent.
  func deliver(_ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer, sentBy: Instant) {
    guard let message = ChannelTopics.unwrap(payload, topic: topic) else {
      counted.messagesInvalid += 1
      return
    }
    _ = deliver(message, sentBy: sentBy)
  }

  /// Sends a broadcast only if that takes no more than some work, and returns whether it did.
  ///
  /// A subscriber that is behind may have to be closed, which costs more.
  func deliver(
    _ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer, sentBy: Instant, within limit: Int
  ) -> Bool {
    guard payload.count / 1_024 < limit, let message = ChannelTopics.unwrap(payload, topic: topic) else {
      return false
    }
    defer { publishing.found.removeAll(keepingCapacity: true) }
    let search: Int = 1 + table.find(message.name, message.kind, into: &publishing.found, within: limit)
    let cost: Int = publishing.found.reduce(search) {
      $0 + $1.members.count * (1 + (payload.count + $1.name.count) / 1_024)
    }
    guard cost <= limit,
      publishing.found.allSatisfy({
        $0.members.allSatisfy { !$0.client.isBehind && $0.client.unread < ClientOutput.blockBytes }
      })
    else { return false }
    work += search
    var shared: SharedRecords?
    for audience in publishing.found { _ = deliver(message, nil, &shared, to: audience, sentBy: sentBy) }
    return true
  }

  /// Returns the number of subscribers.
  private func deliver(_ message: ChannelTopics.Unwrapped, sentBy: Instant) -> Int {
    let (channel, kind, payload): (UnsafeRawBufferPointer, SubscriptionKind, UnsafeRawBufferPointer) = message
    let isLong: Bool = payload.count >= Self.sharedLength
    var shared: SharedRecords?
    guard isLong || table.hasPatterns else {
      work += 1
      return table.audience(channel, kind).map { deliver(message, nil, &shared, to: $0, sentBy: sentBy) } ?? 0
    }
    work += 1 + table.find(channel, kind, into: &publishing.found)
    guard !publishing.found.isEmpty else { return 0 }
    defer { publishing.found.removeAll(keepingCapacity: true) }
    let block: OutputBlock? = isLong ? clients.makeBlock(payload) : nil
    guard !isLong || block != nil else {
      close(
        publishing.found, sentBy: sentBy, in: channel,
        because: "has \(payload.count) bytes, too many for --memory")
      return 0
    }
    return publishing.found.reduce(0) { $0 + deliver(message, block, &shared, to: $1, sentBy: sentBy) }
  }

  /// Returns the number of an audience's subscribers that get a message.
  ///
  /// - Parameters:
  ///   - block: The shared payload of a long message.
  ///   - shared: The copy of a short one, which the first subscriber that is behind makes.
  private func deliver(
    _ message: ChannelTopics.Unwrapped, _ block: OutputBlock?, _ shared: inout SharedRecords?,
    to audience: Subscribers, sentBy: Instant
  ) -> Int {
    let (channel, _, payload): (UnsafeRawBufferPointer, SubscriptionKind, UnsafeRawBufferPointer) = message
    var (count, head, version3): (Int, Int, Bool?) = (0, 0, nil)
    let isLate: Bool = CatchUp.isLate(sentBy: sentBy, now: now)
    for member in audience.members
    where member.since <= sentBy && clients.admitsOutput(member.client, now: now) {
      if exchange(&version3, with: member.client.isVersion3) != member.client.isVersion3 {
        head = write(
          payload, isLong: block != nil, channel: channel, audience, isVersion3: member.client.isVersion3)
      }
      member.client.catchUp.didQueue(
        reply.bytes.count + (block == nil ? 0 : payload.count + 2), isLate: isLate)
      if block != nil || !member.client.isBehind || !append(&shared, head: head, to: member.client) {
        append(block, to: member.client)
      }
      count += 1
    }
    work += count * (1 + min(payload.count, Self.sharedLength) / 1_024)
    counted.delivered += count
    return count
  }

  /// Writes a message into `reply`; a long one only up to its payload. Returns the number of bytes before its channel.
  private func write(
    _ payload: UnsafeRawBufferPointer, isLong: Bool, channel: UnsafeRawBufferPointer, _ audience: Subscribers,
    isVersion3: Bool
  ) -> Int {
    reply.begin(isVersion3: isVersion3)
    reply.beginMessage(audience.kind)
    if audience.kind == .pattern { reply.bulk(audience.name) }
    let head: Int = reply.bytes.count
    reply.bulk(channel)
    if isLong { reply.beginBulk(payload.count) } else { reply.bulk(payload) }
    return head
  }

  /// Appends the message in `reply`, and the payload of a long one.
  private func append(_ block: OutputBlock?, to client: RedisClient) {
    let output: ClientOutput = client.messages
    output.append(reply.bytes)
    if let block {
      output.append(block)
      withUnsafeBytes(of: (13 as UInt8, 10 as UInt8), output.append)
    }
    clients.didAppend(to: client)
  }

  /// Appends the message in `reply` as a shared copy, and returns whether that was possible.
  private func append(_ shared: inout SharedRecords?, head: Int, to client: RedisClient) -> Bool {
    guard client.messages.mayShare,
      let record = shared ?? clients.share(UnsafeRawBufferPointer(rebasing: reply.bytes[head...]))
    else { return false }
    shared = record
    client.messages.append(
      head: UnsafeRawBufferPointer(rebasing: reply.bytes[..<head]), record, length: reply.bytes.count)
    clients.didAppend(to: client)
    return true
  }

  /// Closes the subscribers that may have missed messages.
  ///
  /// - Parameters:
  ///   - topic: The topic of those; nil when it is not known.
  ///   - sentBy: The latest time at which those can have been sent.
  func didLose(topic: UnsafeRawBufferPointer? = nil, sentBy: Instant) {
    if let topic {
      let audiences: [Subscribers] = table.possibleAudiences(ofTopic: topic)
      work += 1 + audiences.count
      return close(audiences, sentBy: sentBy, in: topic, because: "is lost, or too late for its order")
    }
    work += clients.count
    let subscribers: [RedisClient] = clients.values.filter {
      $0.subscriptions.count > 0 && $0.subscriptions.since <= sentBy
    }
    close(
      subscribers,
      because:
        "this agent has missed messages. The gap in its log names their sender and the remedy"
    )
  }

  /// Closes those of some audiences that had subscribed when a message was sent.
  private func close(
    _ audiences: [Subscribers], sentBy: Instant, in channel: UnsafeRawBufferPointer, because cause: String
  ) {
    close(
      audiences.flatMap(\.members).filter { $0.since <= sentBy }.map(\.client),
      because: "a message of '\(String(decoding: channel.prefix(255), as: UTF8.self))' \(cause)")
  }

  private func close(_ subscribers: [RedisClient], because cause: String) {
    var count: Int = 0
    for client in subscribers where client.isOpen {
      clients.send(client)
      clients.close(client)
      count += 1
    }
    guard count > 0 else { return }
    (counted.losses, counted.closedForLoss) = (counted.losses + 1, counted.closedForLoss + count)
    host.report(
      "\(count) Redis subscriber\(count == 1 ? " was" : "s were") closed, as a sign of loss: \(cause)")
  }
}
