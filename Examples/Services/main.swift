// Service discovery without a server: each program says where its service is, and knows where all others are.
//
// Usage: swift run Services NAME ADDRESS [ADDRESS OF A MEMBER]...

import Foundation
import Grapevine

let arguments = CommandLine.arguments.dropFirst()
let node = try await GossipNode(.init(bind: "127.0.0.1:0"))
do {
  try await node.join(Array(arguments.dropFirst(2)))
} catch {
  print("Cannot join: \(error)")
  exit(1)
}
print("Others join with: swift run Services NAME ADDRESS 127.0.0.1:\(node.localEndpoint.port)")

let services = await node.tuples.watch(.prefix("service/"))
Task.detached {
  for await news in services {
    switch news {
    case .present(let tuple): print("\(tuple.name) is up")
    case .upToDate: break
    case .changed(let change) where change.isPresent: print("\(change.key) is up")
    case .changed(let change): print("\(change.key) is gone")
    }
  }
}

// An ephemeral tuple vanishes when this program leaves, and some seconds after it crashes. Each instance has a key of its own.
if let name = arguments.first, let address = arguments.dropFirst().first {
  try await node.tuples.publish("service/\(name)/\(address)", address, lifetime: .ephemeral)
}
_ = readLine()  // until return is pressed
await node.leave()
