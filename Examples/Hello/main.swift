// Two members in one process: the second gets a message and a setting from the first.

import Grapevine

let first = try await GossipNode(.init(bind: "127.0.0.1:0"))
try await first.join()  // without an address, it founds a cluster
try await first.tuples.publish("colour", "green")
let second = try await GossipNode(.init(bind: "127.0.0.1:0"))
try await second.join(["127.0.0.1:\(first.localEndpoint.port)"])  // any member will do

try await first.broadcast("hello")
if let message = await second.messages.first(where: { _ in true }) { print(message.text) }
if await second.waitUntilReady() { print(await second.tuples.text("colour") ?? "none") }
for node in [first, second] { await node.leave() }
