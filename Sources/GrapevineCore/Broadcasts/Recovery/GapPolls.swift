// Before a member reports a gap, it polls its neighbours about the missing numbers.
//
//   LOWEST?   as REQUEST
//   LOWEST    origin(8)  lacked(v)  count(v)
//
// A digest offers only the messages between its sender's last gap and its floor. A poll also finds the messages before a gap, those
// behind a hole, and those that a neighbour is still fetching.

extension MessageKind {
  static let lowestWanted: UInt8 = 0x25
  static let lowest: UInt8 = 0x26
}

/// A neighbour's answer to a poll.
struct PollAnswer: Equatable {
  var origin: UInt64
  /// The neighbour neither keeps nor expects any of the polled messages up to this number.
  var lacked: UInt64
  /// The messages in a row that it keeps after that number.
  var count: UInt64 = 0

  static var lengthLimit: Int { 1 + 8 + 10 + 10 }

  /// Whether the neighbour keeps a message.
  func offers(_ sequence: UInt64) -> Bool { sequence > lacked && sequence &- lacked <= count }

  /// Whether the neighbour has said that it does not keep a polled message, although it may expect it.
  func lacks(_ sequence: UInt64) -> Bool { sequence <= lacked || sequence == lacked &+ 1 && count == 0 }

  func write(to writer: inout Writer) {
    writer.write(MessageKind.lowest)
    writer.write(origin)
    writer.writeVariable(lacked)
    writer.writeVariable(count)
  }
}

extension PollAnswer {
  init(from cursor: inout Cursor) throws(DecodeError) {
    origin = try cursor.read(UInt64.self)
    lacked = try cursor.readVariable(in: 0...UInt64.max / 2)
    count = try cursor.readVariable(in: 0...UInt64.max / 2)
  }
}

/// The answers to this node's polls, and the questions and answers that wait for a frame.
struct GapPolls {
  enum Message {
    case question(origin: UInt64)
    case answer(PollAnswer)
  }

  /// A neighbour's latest answer, and when it arrived.
  typealias Received = (answer: PollAnswer, at: Instant)

  /// By the index of the stream, and then by link.
  private var answers: [Int: [Int: Received]] = [:]
  private var outbox: [Int: [Message]] = [:]
  /// The links with messages to send.
  private(set) var pending: SlotSet = []

  /// The messages that wait for one link at most; polls are repeated. Chosen here: as many as `FloorAnswers` holds.
  private static var limit: Int { 4_096 }

  func received(for place: Int, on slot: Int) -> Received? { answers.isEmpty ? nil : answers[place]?[slot] }

  /// Queues a question about a stream, and accepts answers from now on.
  mutating func ask(_ slot: Int, about origin: UInt64, at place: Int) {
    if answers[place] == nil { answers[place] = [:] }
    send(.question(origin: origin), on: slot)
  }

  mutating func send(_ message: Message, on slot: Int) {
    guard outbox[slot]?.count ?? 0 < Self.limit else { return }
    outbox[slot, default: []].append(message)
    pending.insert(slot)
  }

  /// Removes and returns a message for a link.
  mutating func take(for slot: Int) -> Message? {
    guard pending.contains(slot), let message = outbox[slot]?.popLast() else { return nil }
    if outbox[slot]?.isEmpty == true { (outbox[slot], pending) = (nil, pending - SlotSet(slot)) }
    return message
  }

  /// Records an answer, and returns whether the stream has a poll.
  mutating func record(_ answer: PollAnswer, for place: Int, from slot: Int, now: Instant) -> Bool {
    guard answers[place] != nil else { return false }
    answers[place]?[slot] = (answer, now)
    return true
  }

  /// Forgets the answers about a stream.
  @inline(__always)
  mutating func end(_ place: Int) { if !answers.isEmpty { answers[place] = nil } }

  mutating func linkDown(_ slot: Int) {
    (outbox[slot], pending) = (nil, pending - SlotSet(slot))
    for index in answers.values.indices { answers.values[index][slot] = nil }
  }
}
