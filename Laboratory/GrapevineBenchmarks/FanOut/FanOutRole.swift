// One process of a fan-out through Grapevine, with default settings. `floor/fanout` has the same for other systems.

import Grapevine
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// The shape of a fan-out.
struct FanOut {
  /// How fast messages are sent: at once, one each millisecond, or one after each answer.
  enum Pace: String { case flood, steady, ask }

  /// How a program sends and reads.
  enum Style: String {
    /// Bytes without a topic, with tasks on the node's executor or in Swift's pool.
    case executor, bare
    /// In a topic and in order, or `answerQuestions`: with a loop in Swift's pool, or a handler on the node's thread.
    case topic, inline
    /// A `GossipMessage` of two integers and bytes.
    case typed
  }

  /// The processes that each message reaches.
  var receivers: Int
  var size: Int
  /// The processes that send, and the messages of each. An answer counts as a message of the second process.
  var senders: Int
  var count: Int
  var pace: Pace = .flood
  var style: Style = .executor
  /// The least length, where lengths are mixed; `size` is then the greatest.
  var shortest: Int?
  /// Whether Grapevine may use the long frames of one host. Without them, it sends as it does on a network.
  var usesLongFrames: Bool = true

  var deliveries: Int { receivers * senders * count }
  /// The arguments of a process.
  func words(for index: Int) -> [String] {
    [pace.rawValue] + [index, receivers + 1, senders, count, shortest ?? size, size].map(String.init)
  }
}

private struct Sample: GossipMessage {
  var number: Int
  var time: Int
  var rest: [UInt8]
}

/// The messages that a process has received.
private struct Tally {
  var count: Int = 0
  var sum: Int = 0
  var delays: [Int] = []

  static var now: Int { Int(MonotonicClock.now().nanoseconds) }

  @inline(__always)
  mutating func take(number: Int, time: Int) {
    (count, sum) = (count + 1, sum &+ number)
    if time != 0 { delays.append(Self.now - time) }
  }

  @inline(__always)
  mutating func take(_ bytes: UnsafeRawBufferPointer) {
    take(
      number: bytes.loadUnaligned(as: Int.self), time: bytes.loadUnaligned(fromByteOffset: 8, as: Int.self))
  }
}

/// The tally of a handler.
private final class SharedTally: Sendable {
  let tally: Mutex<Tally> = Mutex(Tally())
}

struct FanOutRole {
  private let index: Int
  private let shape: FanOut

  /// Reads the words of a shape, then `short` for short frames, and then a style.
  init?(_ words: ArraySlice<String>) {
    let numbers: [Int] = words.compactMap { Int($0) }
    guard numbers.count == 6, numbers[4] >= 16, let pace = words.first.flatMap(FanOut.Pace.init),
      let style = words.last.flatMap(FanOut.Style.init)
    else { return nil }
    index = numbers[0]
    shape = FanOut(
      receivers: numbers[1] - 1, size: numbers[5], senders: numbers[2], count: numbers[3], pace: pace,
      style: style, shortest: numbers[4], usesLongFrames: !words.contains("short"))
  }

  private var expected: Int { (shape.senders - (index < shape.senders ? 1 : 0)) * shape.count }
  private var topic: String { shape.style == .topic || shape.style == .inline ? "c0" : "" }

  /// Joins through the first address on its input, sends after the next line, and ends with its input.
  func play() async throws {
    var configuration: GossipNode.Configuration = .init(bind: "127.0.0.1:0", name: "\(index)")
    configuration.usesLongFrames = shape.usesLongFrames
    let node: GossipNode = try await GossipNode(configuration)
    if index == 0 { try await node.join() }
    System.print("listening \(node.localEndpoint.text)")
    let contact: String = readLine()?.split(separator: " ").first.map(String.init) ?? ""
    if index > 0 { try await node.join(contact) }
    // A paced sender sleeps, which the node's thread must not.
    let isOnNode: Bool = shape.style == .executor || shape.style == .inline && shape.pace == .ask
    let executor: (any TaskExecutor)? = isOnNode ? node.executor : nil
    let receiving: Task<Tally, any Error> = Task(executorPreference: executor) { try await receive(at: node) }
    System.print("ready")
    guard readLine() != nil else { return }
    let answers: Tally? = try await withTaskExecutorPreference(executor) { try await send(from: node) }
    let received: Tally = try await receiving.value
    let (tally, end): (Tally, Int) = (answers ?? received, Tally.now)
    let median: Int = tally.delays.sorted().dropFirst(tally.delays.count / 2).first ?? 0
    System.print(
      "done \(end) intact \(tally.sum == expected * (shape.count - 1) / 2 ? 1 : 0) median \(median)")
    while readLine() != nil { System.print("counters \(await node.statistics)") }
  }

  /// Returns the answers, if this process asks.
  private func send(from node: GossipNode) async throws -> Tally? {
    guard index < (shape.pace == .ask ? 1 : shape.senders) else { return nil }
    var payloads: [[UInt8]] = ((shape.shortest ?? shape.size)...shape.size).map {
      [UInt8](repeating: 0, count: $0)
    }
    var answers: Tally = Tally()
    let (rest, start, topic): ([UInt8], Int, String) = (Array(payloads[0].dropFirst(16)), Tally.now, topic)
    for number in 0..<shape.count {
      if shape.pace == .steady {
        System.sleep(nanoseconds: UInt64(max(0, start + number * 1_000_000 - Tally.now)))
      }
      let time: Int = shape.pace == .flood ? 0 : Tally.now
      // The same lengths as in `fanout.c`.
      let choice: Int = (number * 2_654_435_761) >> 12 % payloads.count
      payloads[choice].withUnsafeMutableBytes { $0.storeBytes(of: (number, time), as: (Int, Int).self) }
      let payload: [UInt8] = payloads[choice]
      if shape.pace == .ask {
        for await answer in try await node.ask(payload, of: .member(Self.answerer)) {
          answer.payload.withUnsafeBytes { answers.take($0) }
        }
      } else if shape.style == .typed {
        try await node.broadcast(Sample(number: number, time: time, rest: rest))
      } else {
        try await node.broadcast(payload, topic: topic, order: topic.isEmpty ? .unordered : .fifo)
      }
    }
    return shape.pace == .ask ? answers : nil
  }

  private static let answerer: StableID = StableID(name: "1")

  private func receive(at node: GossipNode) async throws -> Tally {
    var (tally, expected): (Tally, Int) = (Tally(), expected)
    guard expected > 0, shape.pace != .ask || index > 0 else { return tally }
    switch (shape.pace, shape.style) {
    case (.ask, _), (_, .inline): return await handle(at: node)
    case (_, .topic):
      for await message in try await node.subscription(topic) {
        message.payload.withUnsafeBytes { tally.take($0) }
        if tally.count == expected { break }
      }
    case (_, .typed):
      for await message in node.messages(of: Sample.self) {
        tally.take(number: message.value.number, time: message.value.time)
        if tally.count == expected { break }
      }
    case (_, .bare), (_, .executor):
      for await message in node.messages {
        message.payload.withUnsafeBytes { tally.take($0) }
        if tally.count == expected { break }
      }
    }
    return tally
  }

  /// Receives with a handler, which stays until the process ends.
  private func handle(at node: GossipNode) async -> Tally {
    let (shared, expected): (SharedTally, Int) = (SharedTally(), expected)
    return await withCheckedContinuation { done in
      @Sendable func take(_ bytes: UnsafeRawBufferPointer) {
        shared.tally.withLock { tally in
          tally.take(bytes)
          if tally.count == expected { done.resume(returning: tally) }
        }
      }
      @Sendable func echo(_ question: MemberQuestion) -> [UInt8] {
        question.payload.withUnsafeBytes(take)
        return question.payload
      }
      Task {
        switch (shape.pace, shape.style) {
        case (.ask, .inline): await node.answerQuestionsInline(echo)
        case (.ask, _): await node.answerQuestions(echo)
        default: try await node.handleMessagesInline(topic: topic) { $0.payload.withUnsafeBytes(take) }
        }
      }
    }
  }
}
