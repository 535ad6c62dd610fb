// Two members in one process: the second receives a message and a key-value pair from the first.

import Grapevine

let first = try await GossipNode(.init(bind: "127.0.0.1:0"))
try await first.join()  // without an address, this starts a new cluster
try await first.tuples.publish("colour", "green")  // `tuples` is the replicated key-value map

let second = try await GossipNode(.init(bind: "127.0.0.1:0"))
try await second.join(first.localEndpoint.text)  // any member can be the seed
await second.waitUntilReady()  // until the map has arrived

try await first.broadcast("hello")
for await message in second.messages.prefix(1) { print(message.text) }
print(await second.tuples.text("colour") ?? "none")

await first.leave()
await second.leave()
