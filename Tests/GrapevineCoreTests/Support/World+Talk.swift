// Light traffic of several senders, and its delays.

@testable import GrapevineCore

extension World {
  /// The default log, with a list of members and tuples.
  static var listed: Configuration {
    var configuration = Configuration()
    (configuration.membership, configuration.tuples) = (tuples.membership, tuples.tuples)
    return configuration
  }

  /// Lets members send in turn, each after the last message has arrived, and returns the longest delay in milliseconds.
  @discardableResult
  func talk(_ count: Int, among members: [Member], pause: UInt64 = 20) throws -> UInt64 {
    try (0..<count).map { try delay(from: members[$0 % members.count], to: members, pause: pause) }.max() ?? 0
  }

  /// Broadcasts a message, and returns the milliseconds until the others have it.
  @discardableResult
  func delay(from sender: Member, to members: [Member], length: Int = 0, pause: UInt64 = 20) throws -> UInt64
  {
    let (start, sequence) = (now, try offer(length: length, from: sender))
    settle(sender)
    _ = run(5_000) {
      members.allSatisfy { member in
        member === sender
          || member.deliveries.suffix(20).contains { $0.origin == sender.id.value && $0.sequence == sequence }
      }
    }
    defer { run(pause) }
    return now.since(start) / Self.millisecond
  }

  /// Hands a message to a node without a step.
  @discardableResult
  func offer(length: Int, from sender: Member) throws -> UInt64 {
    let now = now
    return try [UInt8](repeating: 1, count: length).withUnsafeBytes {
      try sender.node.broadcast(
        anyLength: $0, topic: UnsafeRawBufferPointer(start: nil, count: 0), order: .unordered,
        level: .reliable,
        isTagged: false, now: now, into: &sender.effects)
    }
  }

  /// Returns the sum of a counter over all members.
  func total(_ counter: KeyPath<Counters, UInt64>) -> UInt64 {
    members.reduce(0) { $0 + $1.counters[keyPath: counter] }
  }
}
