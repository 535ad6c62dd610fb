// Budgets, absences and deploys in the small world.

import Testing

@testable import GrapevineCore

extension Configuration {
  /// The same with a budget for absent members.
  func keeping(_ bytes: Int?) -> Configuration {
    var configuration = self
    configuration.keptBytes = bytes
    return configuration
  }
}

/// What a run leaves for the next one.
struct EndedRun {
  var number: Int
  var configuration: Configuration
  var taken: TakenMessages
  var log: [UInt8]?
}

extension World {
  /// Drops all datagrams from and to a member.
  func isolate(_ member: Member) {
    isLost = { $0.source == member.endpoint || $0.destination == member.endpoint }
  }

  /// Broadcasts numbered messages whose lengths take turns, one in each interval, and returns their payloads.
  @discardableResult
  func send(
    _ count: Int, of lengths: [Int], from member: Member, every milliseconds: UInt64 = 1, topic: String = "",
    order: MessageOrder = .unordered
  ) throws -> Set<[UInt8]> {
    var payloads: Set<[UInt8]> = []
    for index in 0..<count {
      let name = Array("\(member.id.value)/\(member.counters.broadcasts) ".utf8)
      let payload =
        name
        + [UInt8](
          repeating: UInt8(truncatingIfNeeded: index),
          count: max(0, lengths[index % lengths.count] - name.count))
      try broadcast(bytes: payload, from: member, topic: topic, order: order)
      payloads.insert(payload)
      run(milliseconds)
      sent.removeAll()
    }
    return payloads
  }

  /// Ends a member in order.
  func end(_ member: Member) throws -> EndedRun {
    leave(member)
    try #require(run(90_000) { member.node.lifecycle == .disconnected })
    crash(member)
    var log: [UInt8] = []
    let isSaved = member.node.saveLog(run: 1, now: now) { bytes in
      log += bytes
      return true
    }
    #expect(isSaved && member.notHandedOver == 0)
    return EndedRun(
      number: Int((member.endpoint.ipv4 ?? 0) & 0xff), configuration: member.node.configuration,
      taken: member.node.takenMessages(without: []), log: log)
  }

  /// Starts the next run at the address of an ended one, and waits until it has joined.
  ///
  /// - Parameter hasData: Whether it knows what the ended run has left.
  func resume(
    _ ended: EndedRun, hasData: Bool = true, knowing known: MemberSnapshot? = nil, at contact: Member
  ) throws -> Member {
    let member = try add(ended.number, id: UInt64(1_000 + members.count), configuration: ended.configuration)
    if let known { member.node.recall(known) }
    if hasData { member.node.recall(ended.taken, memberFor: .max, killedFor: nil, now: now) }
    if hasData, let log = ended.log { #expect(member.restore(log, now: now) == .restored) }
    join(member, [contact.endpoint])
    try #require(run(20_000) { member.node.lifecycle == .connected })
    return member
  }
}

extension Member {
  var payloads: Set<[UInt8]> { Set(deliveries.map(\.payload)) }

  func restore(_ log: [UInt8], run: UInt64? = 1, age: LogAge = LogAge(), now: Instant) -> LogRecovery {
    var rest = log[...]
    func read(into bytes: UnsafeMutableRawBufferPointer) -> Bool {
      guard rest.count >= bytes.count else { return false }
      rest.prefix(bytes.count).withUnsafeBytes { bytes.copyMemory(from: $0) }
      rest = rest.dropFirst(bytes.count)
      return true
    }
    return node.restoreLog(run: run, age: age, from: read, now: now)
  }
}
