// To be fuzzed: the server for Redis clients. Its replies must not depend on how the bytes are cut, and it must release all memory.

import GrapevineCore

@testable import GrapevineRedis

/// Connections that keep what they get, and a cluster that accepts everything.
private final class Recorder: RedisHost {
  var output: [UInt8] = []
  var counting: [CountRounds.Result] = []

  func write(_ bytes: UnsafeRawBufferPointer, to client: Int) -> Int? {
    output += bytes
    return bytes.count
  }

  func watch(_ client: Int, reading: Bool, writing: Bool) {}
  func bufferedBytes(of client: Int) -> Int { 0 }
  func close(_ client: Int, discards: Bool) {}
  func publish(_ payload: [UInt8], topic: [UInt8]) {}
  func countSubscribers(of topics: [[UInt8]], ticket: Int) {
    counting.append(CountRounds.Result(ticket: ticket, subscribers: topics.map { _ in 0 }))
  }

  func report(_ text: String) {}

  func tryPublishing(_ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer) -> Bool {
    precondition((1...255).contains(topic.count), "a topic has a wrong length")
    return true
  }
}

/// A new server for each input.
final class RedisTarget: FuzzTarget {
  /// What the lowest bits of a word's first byte stand for, so that short inputs reach all commands.
  private static let words: [String] = [
    "publish", "spublish", "subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe",
    "sunsubscribe",
    "ping", "echo", "hello", "auth", "select", "quit", "reset", "multi", "exec", "discard", "pubsub",
    "channels",
    "numsub", "shardnumsub", "numpat", "client", "setname", "getname", "default", "secret", "3", "a", "*",
    "[a-",
  ]

  init(number: Int) {}

  var isWorn: Bool { false }

  func take(_ input: UnsafeRawBufferPointer) {
    guard let mode = input.first else { return }
    let bytes: [UInt8] = mode & 1 == 0 ? Array(input.dropFirst()) : Self.commands(input.dropFirst())
    let rules: RedisRules = RedisRules(
      memory: 1 << 20, message: 300, password: mode & 2 == 0 ? nil : "secret")
    // Hash tables list in any order, so the replies are compared as sets of bytes.
    let (whole, cut): ([UInt8], [UInt8]) = (
      Self.replies(to: bytes, inPiecesOf: 1_024, rules),
      Self.replies(to: bytes, inPiecesOf: 1 + Int(mode >> 2), rules)
    )
    precondition(whole.sorted() == cut.sorted(), "the replies depend on the pieces")
  }

  /// Makes a command of each line, and a word of each byte below 128. Other bytes lengthen a word.
  private static func commands(_ input: Slice<UnsafeRawBufferPointer>) -> [UInt8] {
    var writer: ReplyWriter = ReplyWriter()
    for line in input.split(separator: 10) {
      var command: [[UInt8]] = []
      for byte in line {
        if byte < 128 || command.isEmpty {
          command.append(Array(words[Int(byte) % words.count].utf8))
        } else {
          command[command.count - 1].append(byte & 127)
        }
      }
      writer.array(command.count)
      for word in command { writer.bulk(word) }
    }
    return Array(writer.bytes)
  }

  private static func replies(to bytes: [UInt8], inPiecesOf size: Int, _ rules: RedisRules) -> [UInt8] {
    let host: Recorder = Recorder()
    let server: RedisServer = RedisServer(rules, host: host)
    guard let client = server.connect(peer: "") else { preconditionFailure("a client was refused") }
    for start in stride(from: 0, to: bytes.count, by: size) {
      bytes[start..<min(start + size, bytes.count)].withUnsafeBytes { server.receive($0, from: client) }
      repeat {
        while let result = host.counting.popLast() { server.didCount(result) }
        server.advance()
      } while !host.counting.isEmpty || server.nextDeadline == Instant()
    }
    server.closeAll()
    precondition(server.counters.memoryBytes == 0 && server.counters.subscriptions == 0, "memory is left")
    return withExtendedLifetime(server) { host.output }
  }
}
