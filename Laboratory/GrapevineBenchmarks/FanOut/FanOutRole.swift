// One process of a fan-out through Grapevine, with default settings. `floor/fanout.c` is the same for other systems.

import Grapevine
import GrapevineCore
import GrapevineTransport

/// The shape of a fan-out.
struct FanOut {
  /// The processes that each message reaches.
  var receivers: Int
  var size: Int
  /// The processes that send, and the messages of each.
  var senders: Int
  var count: Int

  var deliveries: Int { receivers * senders * count }
  /// The arguments of a process.
  func words(for index: Int) -> [String] { [index, senders, count, size].map(String.init) }
}

struct FanOutRole {
  private let index, senders, count, size: Int

  init?(_ words: ArraySlice<String>) {
    let numbers = words.compactMap { Int($0) }
    guard numbers.count == 4, numbers[3] >= 8 else { return nil }
    (index, senders, count, size) = (numbers[0], numbers[1], numbers[2], numbers[3])
  }

  private var expected: Int { (senders - (index < senders ? 1 : 0)) * count }

  /// Joins through the first address on its input, sends after the next line, and ends with its input.
  func play() async throws {
    let node = try await GossipNode(.init(bind: "127.0.0.1:0"))
    if index == 0 { try await node.join() }
    System.print("listening \(node.localEndpoint.text)")
    let contact = readLine()?.split(separator: " ").first.map(String.init) ?? ""
    if index > 0 { try await node.join(contact) }
    let receiving = Task(executorPreference: node.executor) { await receive(at: node) }
    System.print("ready")
    guard readLine() != nil else { return }
    if index < senders { try await withTaskExecutorPreference(node.executor) { try await send(from: node) } }
    System.print(await receiving.value)
    while readLine() != nil { System.print("counters \(await node.statistics)") }
  }

  private func send(from node: GossipNode) async throws {
    var payload = [UInt8](repeating: 0, count: size)
    for number in 0..<count {
      payload.withUnsafeMutableBytes { $0.storeBytes(of: UInt64(number), as: UInt64.self) }
      try await node.broadcast(payload)
    }
  }

  private func receive(at node: GossipNode) async -> String {
    var (messages, sum) = (node.messages.makeAsyncIterator(), 0)
    for _ in 0..<expected {
      guard let message = await messages.next() else { break }
      sum &+= message.payload.withUnsafeBytes { $0.loadUnaligned(as: Int.self) }
    }
    return "done \(MonotonicClock.now().nanoseconds) intact \(sum == expected * (count - 1) / 2 ? 1 : 0)"
  }
}
