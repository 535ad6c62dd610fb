// The manual's loops in one program, which prints what they see. Arguments: NAME ADDRESS DIRECTORY CONTACT...

import Dispatch
import Foundation
import Grapevine

func say(_ words: String...) {
  FileHandle.standardOutput.write(Data((words.joined(separator: " ") + "\n").utf8))
}

func say(_ door: String, _ delivery: GossipNode.Delivery) {
  switch delivery {
  case .loss(let loss): say(door, "loss", "\(loss.reason)", "\(loss)")
  case .message(let message):
    guard door != "plain" || message.topic == nil else { return }
    say(
      door, "message", String(message.text.prefix { $0 != " " }),
      message.isHistory ? "history" : message.mayBeRepeated ? "repeated" : "new")
  }
}

@main
enum Reader {
  static func main() async throws {
    let (signals, signalled) = AsyncStream.makeStream(of: Void.self)
    signal(SIGTERM, SIG_IGN)
    let source = DispatchSource.makeSignalSource(signal: SIGTERM)
    source.setEventHandler { @Sendable in signalled.yield() }
    source.activate()
    defer { source.cancel() }

    let words = Array(CommandLine.arguments.dropFirst())
    var configuration = GossipNode.Configuration(
      bind: words[1], name: words[0], dataDirectory: words[2].isEmpty ? nil : words[2],
      contacts: Array(words[3...]),
      joinTimeout: .seconds(600),
      logger: { say("log", $0.metadata["kind"] ?? $0.metadata["event"] ?? "-", $0.message) })
    configuration.isInsecure = true
    let node = try await GossipNode(configuration)
    // Docs/in-a-swift-server.md and Docs/coming-from-redis.md.
    let (plain, news) = (node.deliveries(), try await node.deliveries(topic: "news"))
    try await withThrowingDiscardingTaskGroup { group in
      group.addTask { try await node.run { for await _ in signals { break } } }
      group.addTask { for await delivery in plain { say("plain", delivery) } }
      group.addTask { for await delivery in news { say("news", delivery) } }
      // A program that first warms up, against the manual's advice.
      group.addTask {
        guard await node.waitUntilReady() else { return }
        for door in ["plain", "news"] { say(door, "placed") }
        try await Task.sleep(for: .milliseconds(500))
        let late = try await node.subscription("late")
        say("late", "placed")
        for await message in late { say("late", .message(message)) }
      }
      // Docs/tuples.md.
      group.addTask {
        for await news in await node.tuples.watch(.prefix("k-")) {
          switch news {
          case .present(let tuple): say("tuple", "\(tuple.name)", tuple.text ?? "")
          case .changed(let change):
            say("tuple", "\(change.key)", change.isPresent ? change.tuple.text ?? "" : "")
          case .upToDate: break
          }
        }
      }
    }
  }
}
