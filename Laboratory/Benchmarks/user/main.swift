// The program of Scripts/user-package: one member sends to another of the same process, over loopback.

import Grapevine

let count: Int = 100_000
let sender = try await GossipNode(.init(bind: "127.0.0.1:0"))
try await sender.join()
let receiver = try await GossipNode(.init(bind: "127.0.0.1:0"))
try await receiver.join(["127.0.0.1:\(sender.localEndpoint.port)"])

for length in [64, 1_024] {
  let start: ContinuousClock.Instant = .now
  let sending: Task<Void, any Error> = Task {
    for _ in 0..<count { try await sender.broadcast([UInt8](repeating: 1, count: length)) }
  }
  var received: Int = 0
  for await _ in receiver.messages {
    received += 1
    if received == count { break }
  }
  try await sending.value
  print(
    "messages of \(length) bytes: \(Int(Double(received) / (start.duration(to: .now) / .seconds(1)))) a second"
  )
}
for node in [sender, receiver] { await node.leave() }
