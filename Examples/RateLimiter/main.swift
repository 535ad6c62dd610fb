// Admits three requests a minute for each client, on all members together. Each line of input is a client's name.
//
// Usage: swift run RateLimiter [ADDRESS OF A MEMBER]...

import Grapevine

let node: GossipNode = try await GossipNode(.init(bind: "127.0.0.1:0"))
try await node.join(Array(CommandLine.arguments.dropFirst()))
print("Others join with: swift run RateLimiter \(node.localEndpoint)")

let limiter: Limiter = Limiter(node: node, limit: 3, windowSeconds: 60)
while let client = readLine() {
  do { print(try await limiter.admit(client) ? "admitted" : "rejected") } catch { print(error) }
}
await node.leave()
