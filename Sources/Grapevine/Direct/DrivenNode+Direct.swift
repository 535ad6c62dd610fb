// Direct messages, questions and receipts for programs that own their loop.

import GrapevineCore
import GrapevineTransport

extension DrivenNode {
  /// Queues bytes for one member; the next `send()` sends them straight to its address. A message that is
  /// longer than a datagram is sent by later calls, as the member requests it. If the member is this node,
  /// the next `tick()` delivers the message.
  ///
  /// - Returns: The message's number; `onOutcome` reports its outcome with it.
  /// - Throws: `DirectError`, and nothing changed; with `wouldBlock`, receive and send before retrying.
  public func send(_ payload: [UInt8], to member: StableID, isTagged: Bool = false) throws(DirectError)
    -> UInt64
  {
    try command { node, now throws(DirectError) in
      try payload.withRawBytes { bytes throws(DirectError) in
        try node.send(bytes, to: member, isTagged: isTagged, now: now)
      }
    }
  }

  /// Sends a question to members; `onDirect` receives their answers. Only `.members` can include
  /// this node. A member whose handler fails sends nothing.
  ///
  /// - Throws: `DirectError`, and nothing changed; with `wouldBlock`, receive and send before retrying.
  public func ask(
    _ payload: [UInt8], of audience: Audience = .all, within time: Duration, isTagged: Bool = false
  ) throws(DirectError) -> AskedQuestion {
    try command { node, now throws(DirectError) in
      try payload.withRawBytes { bytes throws(DirectError) in
        try node.ask(bytes, audience, isTagged: isTagged, lifetime: time, now: now)
      }
    }
  }

  /// Answers a question, once.
  ///
  /// - Parameters:
  ///   - question: `DirectBuffer.Record.call` of the question.
  ///   - payload: The answer.
  ///   - isTagged: Whether it begins with the tag of a typed message.
  /// - Returns: A number with which `onOutcome` reports whether the answer arrived.
  /// - Throws: `DirectError`, and nothing changed; with `wouldBlock`, receive and send before retrying.
  @discardableResult
  public func answer(_ question: UInt64, with payload: [UInt8], isTagged: Bool = false) throws(DirectError)
    -> UInt64
  {
    try command { node, now throws(DirectError) in
      try payload.withRawBytes { bytes throws(DirectError) in
        try node.answer(question, with: bytes, isTagged: isTagged, now: now)
      }
    }
  }

  /// Counts the members that have a message; `onOutcome` reports each change.
  ///
  /// - Parameters:
  ///   - sequence: The number that `broadcast` returned.
  ///   - time: How long to count.
  /// - Returns: The number that these outcomes carry.
  /// - Throws: `DirectError`, and nothing changed; with `wouldBlock`, receive and send before retrying.
  public func requestReceipts(for sequence: UInt64, within time: Duration) throws(DirectError) -> UInt64 {
    try command { node, now throws(DirectError) in
      try node.requestReceipts(for: sequence, lifetime: time, now: now)
    }
  }
}
